//go:build interop

package kubernetes

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
)

const (
	root     = "../.."
	chart    = root + "/deploy/helm/notifier"
	postgres = "--set=mode=postgres,postgres.secret=stores"
	// extras enables the optional objects, except the ServiceMonitors, which need the Prometheus Operator.
	extras = "--set=relays.outbox.secret=relay,ingress.enabled=true,ingress.host=api.example,ingress.adminHost=admin.example,ingress.tlsSecret=tls"

	serverPods = "--selector=app.kubernetes.io/name=notifier"
	serverArgs = "{.spec.template.spec.containers[0].args}"
	// restoredArgs are the server's arguments with the value restored=monday.
	restoredArgs = `["serve","-config","/etc/notifier/notifier.yaml","-restored-token","monday"]`
)

func TestChart(t *testing.T) {
	c, previous := startCluster(t), checkOutPreviousRelease(t)
	for name, test := range map[string]func(*release){
		"enforcement":       testEnforcement,
		"sqlite":            func(r *release) { testSQLite(r, root) },
		"postgres":          func(r *release) { testPostgres(r, root) },
		"previous sqlite":   func(r *release) { testSQLite(r, previous) },
		"as with Helm 3":    func(r *release) { testSQLite(r, previous, "--server-side=false") },
		"previous postgres": func(r *release) { testPostgres(r, previous) },
		"Helm 3 postgres":   func(r *release) { testPostgres(r, previous, "--server-side=false") },
		"removed values":    func(r *release) { testRemovedValues(r, previous) },
		"restore commands":  testRestoreCommands,
		"volume size":       testVolumeSize,
		"anti-affinity":     testAntiAffinity,
		"scaling":           testScaling,
		"outage":            testOutage,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(c.newRelease(t))
		})
	}
}

// checkOutPreviousRelease returns a directory with deploy/ as of the last release.
func checkOutPreviousRelease(t *testing.T) string {
	dir := t.TempDir()
	cmd := exec.Command("bash", "-o", "pipefail", "-c", `git archive "${NOTIFIER_PREVIOUS_RELEASE:?run make kubernetes}" deploy | tar -x -C "$0"`, dir)
	cmd.Dir = root
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("check out the previous release: %v\n%s", err, out)
	}
	return dir
}

// The other tests would prove nothing if the namespace accepted any pod.
func testEnforcement(r *release) {
	if _, err := r.try("", "kubectl", "run", "plain", "--image=none", "--dry-run=server"); err == nil || !strings.Contains(err.Error(), "violates PodSecurity") {
		r.t.Errorf("got %v, want a pod without a security context to be rejected", err)
	}
}

// testSQLite installs the chart of the source tree from, upgrades it, and follows the manual's restore procedure.
func testSQLite(r *release, from string, flags ...string) {
	const server = "statefulset/notifier"
	r.install(from+"/deploy/helm/notifier", append(flags, extras)...)
	if out := r.upgrade("--set-string=image.tag=2"); !strings.Contains(out, "Restore a backup only if") {
		r.t.Errorf("the upgrade does not warn about rollbacks:\n%s", out)
	}
	r.check(server, "{.status.readyReplicas}", "1")
	r.checkPodTemplates("Deployment/notifier-relay-outbox", "Job/notifier-check", "StatefulSet/notifier")

	r.run("kubectl", "scale", server, "--replicas=0")
	r.run("kubectl", "wait", "--for=delete", "pod/notifier-0")
	r.run("kubectl", "apply", "--filename="+root+"/deploy/helm/volume-pod.yaml")
	r.run("kubectl", "wait", "--for=condition=Ready", "pod/notifier-volume") // it is scheduled only if its claim exists
	r.run("kubectl", "delete", "pod/notifier-volume")
	r.upgrade("--set-string=restored=monday")
	r.check(server, "{.spec.replicas}", "0")
	r.run("kubectl", "scale", server, "--replicas=1")
	r.upgrade()
	r.check(server, "{.status.readyReplicas}", "1")
	r.check(server, serverArgs, restoredArgs)
	r.run("helm", "rollback", "notifier", "1", "--wait")
}

// testPostgres installs the chart of the source tree from with a restricted role, upgrades it and rolls it back.
func testPostgres(r *release, from string, flags ...string) {
	const server = "deployment/notifier"
	r.install(from+"/deploy/helm/notifier", append(flags, postgres, extras, "--set=postgres.ownerSecret=owner")...)
	if from != root {
		r.checkStopsNodes(server, flags)
	}
	r.upgrade("--set-string=image.tag=2,restored=monday")
	r.check(server, "{.status.updatedReplicas} {.spec.strategy.rollingUpdate.maxUnavailable}{.spec.template.spec.initContainers}", "3 0")
	r.check(server, serverArgs, restoredArgs)
	r.checkPodTemplates("Deployment/notifier", "Deployment/notifier-relay-outbox", "Job/notifier-check", "Job/notifier-migrate")
	roles, err := os.ReadFile(filepath.Join(root, "deploy", "roles.sql"))
	if err != nil {
		r.t.Fatal(err)
	}
	if r.objects()["ConfigMap/notifier-migrate"].Data["roles.sql"] != string(roles) {
		r.t.Error("the migration job does not apply the current deploy/roles.sql")
	}
	r.run("helm", "rollback", "notifier", "1", "--wait")
}

// checkStopsNodes upgrades from a release that cannot run on the new schema. No job may migrate while its pods run.
func (r *release) checkStopsNodes(server string, flags []string) {
	r.upgrade(append(flags, "--set-string=image.tag=stopped")...)
	r.check(server, "{.status.readyReplicas} {.spec.strategy.type} {.spec.template.spec.initContainers[0].args[0]}", "3 Recreate migrate")
	r.check(server, "{.spec.template.spec.initContainers[0].env[0].valueFrom.secretKeyRef.name}", "owner")
	r.checkPodTemplates("Deployment/notifier", "Deployment/notifier-relay-outbox", "Job/notifier-check")
}

// The values that Helm stored with the chart of 0.21.0 include postgres.finishUpgrade and postgres.rolesSQL, even if the
// operator never set them. --reuse-values passes them to every later chart, which must ignore them.
func testRemovedValues(r *release, previous string) {
	r.install(previous+"/deploy/helm/notifier", postgres, "--set=postgres.ownerSecret=owner", "--set-string=postgres.finishUpgrade=2,postgres.rolesSQL=outdated")
	mounted := r.get("{.spec.template.spec.volumes[*].projected.sources[*].configMap.items[*].key}", "deployment/notifier")
	r.upgrade("--set-string=image.tag=2")
	if hooks := r.run("helm", "get", "hooks", "notifier"); strings.Contains(hooks, "-finish") || strings.Contains(hooks, "outdated") {
		r.t.Errorf("the jobs use a removed value:\n%s", hooks)
	}
	// A pod of the previous chart must be able to restart until the rollout replaces it.
	data := r.objects()["ConfigMap/notifier"].Data
	for key := range strings.SplitSeq(mounted, " ") {
		if data[key] == "" {
			r.t.Errorf("the ConfigMap lacks the key %q, which the previous chart's pods mount", key)
		}
	}
	r.upgrade("--set-string=image.tag=3")
	r.check("deployment/notifier", "{.status.updatedReplicas}", "3")
}

func testVolumeSize(r *release) {
	r.install(chart, "--set=sqlite.size=1.5Gi") // stored as 1536Mi
	r.upgrade()
	r.rejectUpgrade("sqlite.storageClass cannot change", "--set=sqlite.storageClass=other")
	r.rejectUpgrade("cannot shrink: set it to 1536Mi", "--set=sqlite.size=1G")
	message := r.rejectUpgrade("first run kubectl patch", "--set=sqlite.size=20Gi")
	if out, err := r.command("sh", "-c", regexp.MustCompile(`kubectl patch .*`).FindString(message)).CombinedOutput(); err != nil {
		r.t.Fatalf("the suggested command: %v\n%s", err, out)
	}
	r.upgrade("--set=sqlite.size=20Gi")
	r.upgrade()
	r.check("pvc/data-notifier-0", "{.spec.resources.requests.storage}", "20Gi")
}

// Every node has a server and a relay. The server's rule selects a label that the jobs also have.
func testAntiAffinity(r *release) {
	rule := func(value, selector string) string {
		return fmt.Sprintf(`--set-json=%s={"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [
			{"topologyKey": "kubernetes.io/hostname", "labelSelector": %s}]}}`, value, selector)
	}
	r.install(chart, postgres, fmt.Sprintf("--set=podLabels.team=core,postgres.replicas=%d,relays.outbox.secret=relay,relays.outbox.replicas=%[1]d", nodeCount),
		rule("affinity", `{"matchLabels": {"team": "core"}, "matchExpressions": [{"key": "app.kubernetes.io/component", "operator": "DoesNotExist"}]}`),
		rule("relays.outbox.affinity", `{"matchLabels": {"app.kubernetes.io/name": "notifier-relay"}}`))
	r.upgrade("--set-string=image.tag=2")
	for _, name := range []string{"deployment/notifier", "deployment/notifier-relay-outbox"} {
		r.run("kubectl", "rollout", "status", name, "--timeout=2m")
	}
	if nodes := strings.Fields(r.get("{.items[*].spec.nodeName}", "pods", serverPods)); len(slices.Compact(slices.Sorted(slices.Values(nodes)))) != nodeCount {
		r.t.Errorf("got servers on %v, want one on each node", nodes)
	}
	for flag, want := range map[string]string{"--set=postgres.replicas=1": "0", "--set=postgres.maxUnavailable=0": "0", "--set=postgres.maxUnavailable=2": "2"} {
		if out := r.upgrade(flag, "--dry-run=server"); !strings.Contains(out, "maxSurge: 1\n      maxUnavailable: "+want) {
			r.t.Errorf("%s: want maxUnavailable %s", flag, want)
		}
	}
}

func testScaling(r *release) {
	const server = "deployment/notifier"
	r.install(chart, postgres, "--set=skipCheck=true")
	r.run("kubectl", "scale", server, "--replicas=2")
	r.upgrade("--force-conflicts")
	r.check(server, "{.spec.replicas}", "3")
	r.run("kubectl", "scale", server, "--replicas=4")
	r.upgrade("--set=postgres.replicas=null")
	r.upgrade("--set-string=image.tag=2")
	r.check(server, "{.spec.replicas}", "4")
}

// During a database outage, nodes can be drained, and an unfinished job does not outlive the release for good.
func testOutage(r *release) {
	r.install(chart, postgres)
	r.outages.Store(r.namespace, true)
	testkit.Eventually(r.t, "no pod is ready", func() bool { return r.get("{.status.currentHealthy}", "pdb/notifier") == "0" })
	for _, pod := range strings.Fields(r.get("{.items[*].metadata.name}", "pods", serverPods)) {
		if _, err := r.request(http.MethodPost, "/api/v1/namespaces/"+r.namespace+"/pods/"+pod+"/eviction",
			fmt.Sprintf(`{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": %q}}`, pod)); err != nil {
			r.t.Error(err)
		}
	}

	if _, err := r.try("", "helm", upgradeArgs("--timeout=10s")...); err == nil {
		r.t.Fatal("the upgrade succeeded although its check did not end")
	}
	r.run("helm", "uninstall", "notifier")
	r.check("job/notifier-check", "{.spec.activeDeadlineSeconds} {.spec.ttlSecondsAfterFinished}", "900 3600")
	r.run("kubectl", "patch", "job/notifier-check", `--patch={"spec": {"activeDeadlineSeconds": 1, "ttlSecondsAfterFinished": 0}}`)
	testkit.Eventually(r.t, "nothing is left", func() bool { return r.get("{.items[*].metadata.name}", "jobs,pods,configmaps") == "" })
}
