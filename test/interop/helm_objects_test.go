//go:build interop

package interop

import (
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier/internal/testkit"
)

// runCheckHook runs the check job of release as Helm would: of the release's objects, only earlier hooks exist yet.
func runCheckHook(t *testing.T, existing, release objects, secrets map[string]map[string]string) (output string, err error) {
	t.Helper()
	job, cluster := release["Job/notifier-check"], objects{}
	maps.Copy(cluster, existing)
	for name, m := range release {
		if m.Metadata.Annotations["helm.sh/hook"] == "pre-install,pre-upgrade" && hookWeight(t, m) < hookWeight(t, job) {
			if cluster[name] = m; m.Kind == "Job" {
				t.Errorf("%s runs before the check", name)
			}
		}
	}
	pod := localPod{t, secrets, t.TempDir(), t.TempDir()}
	pod.mountVolume(cluster, job.Spec.Template.Spec)
	out, err := exec.CommandContext(t.Context(), "env", pod.envArgs(job.Spec.Template.Spec.Containers[0])...).CombinedOutput()
	return string(out), err
}

func hookWeight(t *testing.T, m manifest) int {
	t.Helper()
	weight, err := strconv.Atoi(m.Metadata.Annotations["helm.sh/hook-weight"])
	if err != nil {
		t.Fatal(err)
	}
	return weight
}

func TestHelm_CheckHookSeesTheNewRelease(t *testing.T) {
	t.Parallel()
	const (
		brokenPolicy = `--set=files.policies/hello\.yaml=order: sometimes`
		ownFiles     = `--set-json=existingConfigMaps=[{"name": "own", "items": [{"key": "p", "path": "policies/own.yaml"}, {"key": "t", "path": "templates/own/webhook.yaml"}]}]`
		useVariable  = "--set=config.channels.webhook.out.lookup_url=${LOOKUP}"
	)
	secrets := map[string]map[string]string{"notifier": {"orders.sha256": testkit.HashKey("key"), "webhook.secret": "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"}}
	for name, c := range map[string]struct {
		before, after []string
		ok            bool
		want          string
	}{
		"bad policy":         {nil, []string{brokenPolicy}, false, "policies/hello.yaml:1"},
		"bad template":       {nil, []string{`--set=files.templates/hello/webhook\.yaml=body: "{{.typo}}"`}, false, "typo"},
		"missing secret":     {nil, []string{"--set=config.api_keys[0].sha256=file:missing"}, false, "missing"},
		"missing variable":   {nil, []string{useVariable}, false, "LOOKUP"},
		"variable":           {nil, []string{useVariable, `--set-json=env=[{"name": "LOOKUP", "value": "https://example.com/{id}"}]`}, true, "1 policy"},
		"fixed policy":       {[]string{brokenPolicy}, nil, true, "1 policy"},
		"existing ConfigMap": {nil, []string{ownFiles}, true, "2 policies"},
		"without files":      {nil, []string{ownFiles, "--set=files=null"}, true, "1 policy"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			existing := renderChart(t, c.before...)
			existing["ConfigMap/own"] = manifest{Data: map[string]string{"p": "order: claim_first\nchannels: [{channel: webhook}]", "t": "body: Hi"}}
			out, err := runCheckHook(t, existing, renderChart(t, c.after...), secrets)
			if (err == nil) != c.ok || !strings.Contains(out, c.want) {
				t.Errorf("got %v, %s; want success %t and %q", err, out, c.ok, c.want)
			}
		})
	}
}

const allFeatures = "--set=mode=postgres,postgres.secret=stores,relays.outbox.secret=relay,ingress.enabled=true,ingress.host=api.example,ingress.tlsSecret=tls," +
	"ingress.adminHost=admin.example,serviceMonitor.enabled=true,serviceMonitor.secret=metrics"

// selectObjects returns the names of the objects whose labels, as returned by labelsOf, match selector.
func selectObjects(release objects, selector map[string]string, labelsOf func(manifest) map[string]string) (names []string) {
	for _, name := range slices.Sorted(maps.Keys(release)) {
		labels := labelsOf(release[name])
		if !slices.ContainsFunc(slices.Collect(maps.Keys(selector)), func(key string) bool { return labels[key] != selector[key] }) {
			names = append(names, name)
		}
	}
	return names
}

func podLabels(m manifest) map[string]string { return m.Spec.Template.Metadata.Labels }

func TestHelm_PodSettingsApplyToEveryPod(t *testing.T) {
	t.Parallel()
	release := renderChart(t, allFeatures, "--set=serviceAccountName=sender,podLabels.team=core,podAnnotations.note=hi",
		`--set-json=affinity={"nodeAffinity": {}},env=[{"name": "TZ", "value": "UTC"}]`)
	for _, name := range []string{"Deployment/notifier", "Deployment/notifier-relay-outbox", "Job/notifier-check", "Job/notifier-migrate"} {
		pod := release[name].Spec.Template
		if pod.Spec.ServiceAccount != "sender" || pod.Metadata.Labels["team"] != "core" || pod.Metadata.Annotations["note"] != "hi" || len(pod.Spec.Affinity) != 1 {
			t.Fatalf("%s lacks a pod setting: %+v", name, pod)
		}
		if env := pod.Spec.Containers[0].Env; (env[len(env)-1].Name == "TZ") == strings.Contains(name, "relay") {
			t.Errorf("%s: got %+v, want env in all pods except the relay", name, env)
		}
		if spread := pod.Spec.Spread; release[name].Kind == "Deployment" &&
			(len(spread) != 1 || !slices.Equal(selectObjects(release, spread[0].Selector.MatchLabels, podLabels), []string{name})) {
			t.Errorf("%s: got %+v, want its own pods spread", name, spread)
		}
	}
}

func TestHelm_TrafficReachesTheRightPods(t *testing.T) {
	t.Parallel()
	commandOutput(t, installedPath(t, "helm"), helmArgs("lint", allFeatures, "--strict")...)
	release := renderChart(t, allFeatures)
	// describe returns the workloads behind a Service's port, and whether they must be ready.
	describe := func(service, port string) string {
		spec := release[service].Spec
		if !slices.Contains(spec.Ports, struct{ Name string }{port}) {
			t.Errorf("%s has no port %q", service, port)
		}
		return strings.Join(selectObjects(release, spec.Selector.Labels, podLabels), ",") + " " + port + " unready:" + strconv.FormatBool(spec.PublishNotReady)
	}
	got := map[string]string{}
	for _, rule := range release["Ingress/notifier"].Spec.Rules {
		service := rule.HTTP.Paths[0].Backend.Service
		got[rule.Host] = describe("Service/"+service.Name, service.Port.Name)
	}
	for _, m := range release {
		for _, e := range m.Spec.Endpoints {
			for _, name := range selectObjects(release, m.Spec.Selector.MatchLabels, func(m manifest) map[string]string { return m.Metadata.Labels }) {
				if release[name].Kind == "Service" {
					got["job "+e.Relabelings[0].Replacement] += describe(name, e.Port)
				}
			}
		}
	}
	want := map[string]string{
		"api.example":                   "Deployment/notifier http unready:false",
		"admin.example":                 "Deployment/notifier admin unready:true",
		"job notifier-default-notifier": "Deployment/notifier admin unready:true",
		"job relay-default-notifier-$1": "Deployment/notifier-relay-outbox metrics unready:true",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// With --reuse-values, Helm keeps the values that it stored at the installation, through any number of upgrades. They lack
// the defaults that later charts added.
func TestHelm_ValuesOfTheFirstChart(t *testing.T) {
	t.Parallel()
	release := renderChart(t, "--set=mode=postgres,postgres.secret=stores,existingConfigMaps=null,skipCheck=null,restored=null,postgres.maxUnavailable=null,relays=null,ingress=null,"+
		"serviceMonitor=null,topologySpreadConstraints=null,serviceAccountName=null,podLabels=null")
	if diff := cmp.Diff(renderChart(t, "--set=mode=postgres,postgres.secret=stores"), release); diff != "" {
		t.Errorf("(-defaults +got):\n%s", diff)
	}
}

func TestHelm_RolesAreCurrent(t *testing.T) {
	t.Parallel()
	want, err := os.ReadFile("../../deploy/roles.sql")
	if err != nil {
		t.Fatal(err)
	}
	release := renderChart(t, "--set=mode=postgres,postgres.secret=stores,postgres.ownerSecret=owner")
	if diff := cmp.Diff(string(want), release["ConfigMap/notifier-migrate"].Data["roles.sql"]); diff != "" {
		t.Errorf("(-deploy/roles.sql +chart):\n%s", diff)
	}
}

func TestHelm_FilesScriptLoadsADirectory(t *testing.T) {
	t.Parallel()
	examples, dir := os.DirFS("../../examples"), filepath.Join(t.TempDir(), "my files, v1.2")
	if err := os.CopyFS(dir, examples); err != nil {
		t.Fatal(err)
	}
	testkit.WriteFiles(t, dir, map[string]string{"policies/.receipt.yaml.swp": "hidden", "templates/.git/HEAD": "hidden"})
	release := renderChart(t, "--set-file="+strings.TrimSpace(commandOutput(t, "../../deploy/helm/files.sh", dir)))
	pod := localPod{t, nil, t.TempDir(), t.TempDir()}
	pod.mountVolume(release, release["StatefulSet/notifier"].Spec.Template.Spec)
	for _, top := range []string{"policies", "templates"} {
		if err := fs.WalkDir(examples, top, func(path string, entry fs.DirEntry, err error) error {
			if err != nil || entry.IsDir() {
				return err
			}
			want, err := fs.ReadFile(examples, path)
			if got, _ := os.ReadFile(filepath.Join(pod.config, path)); string(got) != string(want) {
				t.Errorf("%s: got %q, want %q", path, got, want)
			}
			return err
		}); err != nil {
			t.Fatal(err)
		}
	}
}
