//go:build interop

package kubernetes

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/notifier/notifier/internal/testkit"
)

// release is the Helm release "notifier" in a namespace of its own, under the restricted Pod Security level.
type release struct {
	*cluster
	t         *testing.T
	namespace string
}

// newRelease creates a test's namespace, and an expandable volume for it.
func (c *cluster) newRelease(t *testing.T) *release {
	r := &release{c, t, strings.ToLower(strings.NewReplacer("/", "-", "_", "-").Replace(t.Name()))}
	r.create(fmt.Sprintf(`
{apiVersion: v1, kind: Namespace, metadata: {name: %s, labels: {pod-security.kubernetes.io/enforce: restricted}}}
---
{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: %[1]s}, provisioner: kubernetes.io/no-provisioner, allowVolumeExpansion: true}
---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: %[1]s}, spec: {storageClassName: %[1]s, capacity: {storage: 10Gi},
  accessModes: [ReadWriteOnce], csi: {driver: test, volumeHandle: %[1]s}}}`[1:], r.namespace))
	testkit.Eventually(t, "the service account exists", func() bool {
		_, err := c.request(http.MethodGet, "/api/v1/namespaces/"+r.namespace+"/serviceaccounts/default", "")
		return err == nil
	})
	return r
}

// try runs helm or kubectl in the namespace and returns its standard output. An error includes its standard error.
func (r *release) try(stdin, name string, args ...string) (string, error) {
	var stderr strings.Builder
	cmd := r.command(name, append([]string{"--namespace=" + r.namespace}, args...)...)
	cmd.Stdin, cmd.Stderr = strings.NewReader(stdin), &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", cmd, err, &stderr)
	}
	return string(out), err
}

func (r *release) run(name string, args ...string) string {
	r.t.Helper()
	out, err := r.try("", name, args...)
	if err != nil {
		r.t.Fatal(err)
	}
	return out
}

func (r *release) create(manifests string, flags ...string) {
	r.t.Helper()
	if _, err := r.try("---\n"+manifests, "kubectl", append([]string{"create", "--filename=-"}, flags...)...); err != nil {
		r.t.Fatal(err)
	}
}

// install installs a chart with the example values, and waits for its hooks and pods.
func (r *release) install(chart string, flags ...string) {
	r.t.Helper()
	r.run("helm", append([]string{"install", "notifier", chart, "--wait", "--timeout=2m", "--values=" + chart + "/../example.yaml",
		"--set=sqlite.storageClass=" + r.namespace}, flags...)...)
}

func upgradeArgs(flags ...string) []string {
	return append([]string{"upgrade", "notifier", chart, "--reuse-values", "--wait", "--timeout=2m"}, flags...)
}

// upgrade upgrades to the current chart, and waits for its hooks and pods. It returns Helm's output.
func (r *release) upgrade(flags ...string) string {
	r.t.Helper()
	return r.run("helm", upgradeArgs(flags...)...)
}

// rejectUpgrade checks that an upgrade fails with a message before it changes anything, and returns the message.
func (r *release) rejectUpgrade(want string, flags ...string) string {
	r.t.Helper()
	before := r.run("helm", "history", "notifier")
	_, err := r.try("", "helm", upgradeArgs(flags...)...)
	if err == nil || !strings.Contains(err.Error(), want) {
		r.t.Fatalf("got %v, want an error with %q", err, want)
	}
	if after := r.run("helm", "history", "notifier"); after != before {
		r.t.Errorf("%s started an upgrade:\n%s", flags, after)
	}
	return err.Error()
}

// get returns the value at a JSONPath of the objects that args name.
func (r *release) get(path string, args ...string) string {
	r.t.Helper()
	return r.run("kubectl", append([]string{"get", "--output=jsonpath=" + path}, args...)...)
}

func (r *release) check(object, path, want string) {
	r.t.Helper()
	if got := r.get(path, object); got != want {
		r.t.Errorf("%s of %s: got %q, want %q", path, object, got, want)
	}
}

// object is a rendered manifest. Spec.Template is nil unless it creates pods.
type object struct {
	Kind     string
	Metadata struct{ Name string }
	Data     map[string]string
	Spec     struct{ Template map[string]map[string]any }
}

// objects returns the release's objects and hooks by "Kind/name".
func (r *release) objects() map[string]object {
	r.t.Helper()
	all := map[string]object{}
	for decoder := yaml.NewDecoder(strings.NewReader(r.run("helm", "get", "manifest", "notifier") + r.run("helm", "get", "hooks", "notifier"))); ; {
		var o object
		if err := decoder.Decode(&o); errors.Is(err, io.EOF) {
			return all
		} else if err != nil {
			r.t.Fatal(err)
		}
		all[o.Kind+"/"+o.Metadata.Name] = o
	}
}

// checkPodTemplates submits every pod template as a Pod, because only a Pod is rejected for violating the
// Pod Security level. want lists the objects that have one.
func (r *release) checkPodTemplates(want ...string) {
	r.t.Helper()
	var got []string
	for name, o := range r.objects() {
		template := o.Spec.Template
		if template == nil {
			continue
		}
		got = append(got, name)
		template["metadata"]["name"] = "dry-run"
		if o.Kind == "StatefulSet" { // the controller adds this volume
			volumes, _ := template["spec"]["volumes"].([]any)
			template["spec"]["volumes"] = append(volumes, map[string]any{"name": "data", "persistentVolumeClaim": map[string]string{"claimName": "data"}})
		}
		pod, err := yaml.Marshal(map[string]any{"apiVersion": "v1", "kind": "Pod", "metadata": template["metadata"], "spec": template["spec"]})
		if err != nil {
			r.t.Fatal(err)
		}
		r.create(string(pod), "--dry-run=server")
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		r.t.Errorf("got the pod templates of %v, want %v", got, want)
	}
}
