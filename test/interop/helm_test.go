//go:build interop

package interop

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// helmArgs returns the arguments of a Helm command on the chart with the example values.
func helmArgs(command string, flags ...string) []string {
	return append([]string{command, "../../deploy/helm/notifier", "--kube-version=1.30.0", "--values=../../deploy/helm/example.yaml"}, flags...)
}

func commandOutput(t *testing.T, name string, args ...string) string {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", cmd, err, out, &stderr)
	}
	return string(out)
}

func renderChart(t *testing.T, flags ...string) objects {
	t.Helper()
	out := commandOutput(t, installedPath(t, "helm"), append(helmArgs("template", flags...), "--name-template=notifier", "--namespace=default")...)
	release := objects{}
	for decoder := yaml.NewDecoder(strings.NewReader(out)); ; {
		var m manifest
		if err := decoder.Decode(&m); errors.Is(err, io.EOF) {
			return release
		} else if err != nil {
			t.Fatal(err)
		}
		release[m.Kind+"/"+m.Metadata.Name] = m
	}
}

func TestHelm_RenderedServerDelivers(t *testing.T) {
	t.Parallel()
	const postgres = "--set=mode=postgres,postgres.secret=stores"
	for name, c := range map[string]struct {
		workload string
		flags    []string
		jobSteps int
		role     string
	}{
		"sqlite":          {"StatefulSet/notifier", nil, 0, ""},
		"postgres":        {"Deployment/notifier", []string{postgres}, 1, ""},
		"restricted role": {"Deployment/notifier", []string{postgres, "--set=postgres.ownerSecret=owner"}, 2, "node"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			flags := append(c.flags, "--set=config.channels.webhook.out.allow_private=true", "--set-json=config.tenants.default.events={}",
				"--set=config.api_keys[0].scopes={send,events}", "--set=relays.outbox.secret=relay,restored=monday")
			commandOutput(t, installedPath(t, "helm"), append(helmArgs("lint", flags...), "--strict")...)
			release := renderChart(t, flags...)
			hash := func(key string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(key))) }
			secrets := map[string]map[string]string{"notifier": {"orders.sha256": hash("old"), "webhook.secret": "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"}}
			if c.jobSteps > 0 {
				runMigrationJob(t, release, secrets, c.jobSteps, c.role)
			}
			if out, err := runCheckHook(t, nil, release, secrets); err != nil {
				t.Fatalf("the check hook: %v\n%s", err, out)
			}

			spec := release[c.workload].Spec.Template.Spec
			server, pod := spec.Containers[0], localPod{t, secrets, t.TempDir(), t.TempDir()}
			if left := spec.GracePeriod - server.Lifecycle.PreStop.Sleep.Seconds; left < 45 {
				t.Errorf("the server has %d s to drain, want 45", left)
			}
			pod.mountVolume(release, spec)
			line, err := startProgram(t, pod.data, "env", pod.envArgs(server)...).ReadString('\n')
			if err != nil {
				t.Fatalf("the server did not start: %v", err)
			}
			base := strings.TrimPrefix(strings.TrimSpace(line), "listening on ")
			if server.Liveness.TCP.Port != "admin" {
				t.Errorf("got the liveness probe %+v, want a connection to the admin port, which overload cannot fail", server.Liveness)
			}
			for _, p := range []probe{server.Startup, server.Readiness} {
				if got := requestStatusWithAPIKey(t, "", "GET", base+p.HTTP.Path, ""); got != http.StatusOK {
					t.Errorf("probe %q: got %d, want 200", p.HTTP.Path, got)
				}
			}

			var ready struct{ Degraded []string }
			if requestJSON(t, "GET", base+"/readyz", "", "", &ready); !slices.Contains(ready.Degraded, "ledger_rewound") {
				t.Errorf("got %v, want the value restored to pause claim_first", ready.Degraded)
			}
			if c.jobSteps == 0 {
				backup := container{Args: []string{"backup", "-config", "/etc/notifier/notifier.yaml", "-"}}
				if !strings.HasPrefix(commandOutput(t, "env", pod.envArgs(backup)...), "SQLite format 3") {
					t.Error("the manual's backup command did not print a ledger")
				}
			}

			var received atomic.Value
			receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				body, _ := io.ReadAll(r.Body)
				received.Store(string(body))
			}))
			defer receiver.Close()
			deliver := func(key, want string) {
				t.Helper()
				body := helloRequest(key, fmt.Sprintf(`{"webhook": [{"url": %q}]}`, receiver.URL))
				if got := requestStatusWithAPIKey(t, key, "POST", base+"/v1/notifications", body); got != http.StatusAccepted {
					t.Fatalf("send: got %d, want 202", got)
				}
				testkit.Eventually(t, "the webhook contains "+want, func() bool { return strings.Contains(fmt.Sprint(received.Load()), want) })
			}
			deliver("old", "Hello, ")
			runRelay(t, release, base, "old", fmt.Sprintf(`{"key": "relayed", "type": "hello", "recipient": "u_1", "data": {"name": "outbox"},
				"to": {"webhook": [{"url": %q}]}}`, receiver.URL))
			testkit.Eventually(t, "the relayed webhook arrives", func() bool { return strings.Contains(fmt.Sprint(received.Load()), "Hello, outbox") })

			upgraded := renderChart(t, append(flags, `--set=files.templates/hello/webhook\.yaml=body: {text: Welcome}`)...)
			if diff := cmp.Diff(release[c.workload], upgraded[c.workload]); diff != "" {
				t.Errorf("editing a template replaces the pods:\n%s", diff)
			}
			secrets["notifier"]["orders.sha256"] = hash("new")
			pod.mountVolume(upgraded, spec)
			testkit.Eventually(t, "the new API key reads the event feed", func() bool { return requestStatusWithAPIKey(t, "new", "GET", base+"/v1/events", "") == http.StatusOK })
			deliver("new", "Welcome")

			if stores := secrets["stores"]; stores != nil {
				stores["redis-url"] = strings.Replace(stores["redis-url"], "://", "://unknown:password@", 1)
				pod.mountVolume(upgraded, spec)
				testkit.Eventually(t, "the server tries the Secret's new login", func() bool {
					requestJSON(t, "GET", base+"/readyz", "", "", &ready)
					return slices.Contains(ready.Degraded, "reload_failed")
				})
			}
		})
	}
}

// runMigrationJob creates Postgres and Redis stores, adds their URLs to secrets and runs the chart's migration job
// twice, as an installation and an upgrade do. If role is set, the nodes connect as that Postgres role.
func runMigrationJob(t *testing.T, release objects, secrets map[string]map[string]string, wantSteps int, role string) {
	t.Helper()
	owner := servertest.SharedPostgres(t).Database(t)
	node, err := url.Parse(owner)
	if err != nil {
		t.Fatal(err)
	}
	if role != "" {
		node.User = url.User(role)
	}
	secrets["owner"] = map[string]string{"ledger-url": owner}
	secrets["stores"] = map[string]string{"ledger-url": node.String(), "redis-url": servertest.NewRedis(t).URL()}

	spec := release["Job/notifier-migrate"].Spec.Template.Spec
	steps := slices.Concat(spec.InitContainers, spec.Containers)
	if len(steps) != wantSteps {
		t.Fatalf("the job has %d steps, want %d", len(steps), wantSteps)
	}
	pod := localPod{t, secrets, t.TempDir(), t.TempDir()}
	pod.mountVolume(release, spec)
	for _, step := range slices.Repeat(steps, 2) {
		commandOutput(t, "env", pod.envArgs(step)...)
	}
	if role != "" {
		commandOutput(t, "env", "NODE_PASSWORD=test", "psql", "-v", "ON_ERROR_STOP=1", "-f", "../../deploy/node.sql", owner)
	}
}

// runRelay starts the relay "outbox" on a new outbox table that contains message. server replaces the Service's URL.
func runRelay(t *testing.T, release objects, server, apiKey, message string) {
	t.Helper()
	source := servertest.SharedPostgres(t).Database(t)
	commandOutput(t, "psql", "-v", "ON_ERROR_STOP=1", "-c", commandOutput(t, testkit.Binary(t), "relay", "-schema"),
		"-c", "INSERT INTO notifier_outbox (message) VALUES ('"+message+"')", source)
	spec := release["Deployment/notifier-relay-outbox"].Spec.Template.Spec
	pod := localPod{t, map[string]map[string]string{"relay": {"source-url": source, "api-key": apiKey}}, t.TempDir(), t.TempDir()}
	pod.mountVolume(release, spec)
	args := pod.envArgs(spec.Containers[0], "http://notifier:8080", server, "0.0.0.0:9090", "127.0.0.1:0")
	if !slices.Contains(args, server) || !slices.Contains(args, "127.0.0.1:0") {
		t.Fatalf("got %q, want the relay to use the Service and to listen on port 9090", args)
	}
	line, err := startProgram(t, pod.data, "env", args...).ReadString('\n')
	if err != nil {
		t.Fatalf("the relay did not start: %v", err)
	}
	probe := strings.TrimPrefix(strings.TrimSpace(line), "listening on ") + spec.Containers[0].Readiness.HTTP.Path
	testkit.Eventually(t, "the relay is ready", func() bool { return requestStatusWithAPIKey(t, "", "GET", probe, "") == http.StatusOK })
}

func requestStatusWithAPIKey(t *testing.T, key, method, url, body string) int {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	if key != "" {
		req.Header.Set("Authorization", "Bearer "+key)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	return resp.StatusCode
}

func TestHelm_ProbesFollowTLS(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]string{
		"mode=sqlite":                  "HTTP",
		"config.tls.cert_file=tls.crt": "HTTPS",
		"config.tls.cert_file=tls.crt,config.tls.client_ca_file=ca.crt": "",
	} {
		server := renderChart(t, "--set="+values)["StatefulSet/notifier"].Spec.Template.Spec.Containers[0]
		if got := server.Readiness.HTTP.Scheme; got != want {
			t.Errorf("%s: got the scheme %q, want %q", values, got, want)
		}
	}
}

func TestHelm_InvalidValues(t *testing.T) {
	t.Parallel()
	for flag, want := range map[string]string{
		"--set-json=config.api_keys=[]":                                 "config.api_keys is required",
		"--set=config.api_keys=null":                                    "api_keys",
		"--set=config.listen.http=:80":                                  "config.listen is set by the chart",
		"--set=image.tag=":                                              "image.tag is required",
		"--set=mode=mysql":                                              "sqlite",
		"--set=replicas=2":                                              "replicas",
		"--set=files=null":                                              "files is required",
		"--set=files.polices/hello=text":                                "polices/hello",
		"--set=mode=postgres":                                           "postgres.secret is required",
		"--set=postgres.secret=stores":                                  "requires mode: postgres",
		"--set=postgres.ownersecret=owner":                              "ownersecret",
		"--set=relays.outbox.replicas=2":                                "secret",
		"--set=ingress.enabled=true":                                    "ingress.host is required",
		"--set=serviceMonitor.enabled=true":                             "serviceMonitor.secret is required",
		`--set=podLabels.app\.kubernetes\.io/name=x`:                    "set by the chart",
		"--set=relays.outbox.secret=a,config.tls.client_ca_file=ca.crt": "relays.outbox.server is required",
		`--set-json=existingConfigMaps=[{"name": "a", "items": [{"key": "k", "path": "policies/hello.yaml"}]}]`: "used twice",
		`--set-json=existingConfigMaps=[{"name": "a", "items": [{"key": "k", "path": "notifier.yaml"}]}]`:       "notifier.yaml",
		"--set=restored=20260101":                             "restored",
		"--set=ingress.enabled=true,ingress.host=api.example": "set ingress.tlsSecret, or ingress.externalTLS",
	} {
		out, err := exec.CommandContext(t.Context(), installedPath(t, "helm"), helmArgs("template", flag)...).CombinedOutput()
		if err == nil || !strings.Contains(string(out), want) {
			t.Errorf("%s: got %v, %s; want an error with %q", flag, err, out, want)
		}
	}
}

func TestHelm_ExternalTLSNeedsNoSecret(t *testing.T) {
	t.Parallel()
	release := renderChart(t, "--set=ingress.enabled=true,ingress.host=api.example,ingress.externalTLS=true")
	if rules := release["Ingress/notifier"].Spec.Rules; len(rules) != 1 {
		t.Errorf("got the rules %v, want one", rules)
	}
}

func TestHelm_OnlyAnInstallationCreatesTheLedger(t *testing.T) {
	t.Parallel()
	for flags, want := range map[string]bool{
		"":                                      true,
		"--is-upgrade":                          false,
		"--is-upgrade --set=sqlite.create=null": false, // the values of an earlier chart
		"--is-upgrade --set=sqlite.create=true": true,
	} {
		args := renderChart(t, strings.Fields(flags)...)["StatefulSet/notifier"].Spec.Template.Spec.Containers[0].Args
		if got := slices.Contains(args, "-migrate"); got != want {
			t.Errorf("%q: got the arguments %q, want -migrate: %t", flags, args, want)
		}
	}
	release := renderChart(t, "--set=mode=postgres,postgres.secret=stores")
	if args := release["Deployment/notifier"].Spec.Template.Spec.Containers[0].Args; slices.Contains(args, "-migrate") {
		t.Errorf("got the arguments %q, want only the job to migrate Postgres", args)
	}
}
