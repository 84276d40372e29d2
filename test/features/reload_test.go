package features

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// bearerTransport adds an API key to each request.
type bearerTransport string

func (key bearerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("Authorization", "Bearer "+string(key))
	return testkit.Client.Transport.RoundTrip(r)
}

func clientWithKey(key string) *http.Client {
	return &http.Client{Transport: bearerTransport(key), Timeout: testkit.Client.Timeout}
}

// freshPolicy is the policy of a type that is added while the server runs.
const freshPolicy = "order: send_first\nexpires_after: 1h\nchannels: [{channel: webhook}]\ndata: {text: {required: true}}\ncaps: [{name: few, per: [recipient], limit: 100, window: 24h}]\n"

func startReloadServer(t *testing.T) (*e2e.Server, *simulate.Server) {
	t.Helper()
	sim := e2e.StartProviders(t)
	s := newReloadServer(t, sim)
	s.Start()
	return s, sim
}

// newReloadServer returns an unstarted server with the type "note", and the API keys "stays" and "goes".
func newReloadServer(t *testing.T, sim *simulate.Server) *e2e.Server {
	t.Helper()
	s := e2e.NewServer(t, testkit.Binary(t), e2e.WriteInstallation(t, sim, 0, map[string]string{"note": e2e.QuickPolicy(notifier.OrderClaimFirst, 0)}))
	key := func(name string) string {
		return fmt.Sprintf("  - {name: %s, tenant: shop, scopes: [send, read, operate], sha256: %s}\n", name, testkit.HashKey(name))
	}
	s.ReplaceInFile(t, e2e.ConfigName, "\nledger:", "\napi_keys:\n"+key("stays")+key("goes")+"ledger:")
	s.Client = clientWithKey("stays")
	return s
}

// A reload activates a new type without failing any request.
func TestReload_UnderLoad(t *testing.T) {
	t.Parallel()
	s, sim := startReloadServer(t)
	done := make(chan struct{})
	var load sync.WaitGroup
	for i := range 2 {
		load.Go(func() {
			for n := 0; ; n++ {
				select {
				case <-done:
					return
				default:
				}
				key := fmt.Sprintf("load-%d-%d", i, n)
				if _, _, err := s.Post(e2e.Message{Key: key, Type: "note", Recipient: key, To: e2e.AddressesFor(sim, "webhook", 1), Data: map[string]string{"text": "x"}}); err != nil {
					t.Errorf("while the server reloads: %v", err)
				}
			}
		})
	}
	m := e2e.Message{Key: "new", Type: "fresh", Recipient: "u", To: e2e.AddressesFor(sim, "webhook", 2), Data: map[string]string{"text": "x"}}
	if _, _, err := s.Post(m); err == nil || !strings.Contains(err.Error(), "unknown_type") {
		t.Errorf("before: got %v, want unknown_type", err)
	}
	testkit.WriteFiles(t, s.Dir, map[string]string{"policies/fresh.yaml": freshPolicy, "templates/fresh/webhook.yaml": "body: {text: \"{{.text}}\"}\n"})
	if log := s.Reload(t); !strings.Contains(log, `"added":["fresh"]`) || strings.Contains(log, "restart") {
		t.Errorf("got log %s, want the new type and nothing that waits", log)
	}
	if _, status, err := s.Post(m); status != http.StatusAccepted {
		t.Errorf("afterwards: got %d, %v, want it accepted with the same key", status, err)
	}
	close(done)
	load.Wait()
	awaitEffect(t, sim, m)
}

func awaitEffect(t *testing.T, sim *simulate.Server, m e2e.Message) {
	t.Helper()
	testkit.Eventually(t, m.Key+" arrives", func() bool {
		for _, e := range sim.Effects() {
			if e.Address == m.Address() {
				return true
			}
		}
		return false
	})
}

// A reload with any error is rejected, except for its API keys. Each error is logged with its location, and the
// previous configuration stays active.
func TestReload_RejectsErrors(t *testing.T) {
	t.Parallel()
	s, sim := startReloadServer(t)
	note := func(key string) error {
		_, _, err := s.Post(e2e.Message{Key: key, Type: "note", Recipient: "u", To: e2e.AddressesFor(sim, "webhook", 1), Data: map[string]string{"text": "x"}})
		return err
	}
	const template = "templates/fresh/webhook.yaml"
	for _, row := range []struct {
		name  string
		files map[string]string
		want  []string
	}{
		{"in a policy and a template", map[string]string{"policies/fresh.yaml": "order: both\n" + freshPolicy[strings.Index(freshPolicy, "expires"):], template: "\nbodi: 1\n"},
			[]string{"policies/fresh.yaml:1", template + ":2"}},
		{"a renamed account, which takes a restart", map[string]string{"policies/fresh.yaml": strings.Replace(freshPolicy, "{channel: webhook}", "{channel: webhook, account: second}", 1), template: "body: {}\n"},
			[]string{"policies/fresh.yaml:3", "a restart is required to apply the changes to channels.webhook.out, channels.webhook.second"}},
		{"a configuration without accounts", map[string]string{e2e.ConfigName: "channels: {}\n"}, []string{"policies/note.yaml:"}},
	} {
		if strings.Contains(row.name, "renamed") {
			s.ReplaceInFile(t, "policies/note.yaml", "channel: webhook", "channel: webhook, account: second")
			s.ReplaceInFile(t, e2e.ConfigName, " out:", " second:")
		}
		testkit.WriteFiles(t, s.Dir, row.files)
		log := s.Reload(t)
		for _, want := range append(row.want, "reload failed") {
			if !strings.Contains(log, want) {
				t.Errorf("%s: got log %s, want %q", row.name, log, want)
			}
		}
		if err := note(row.name); err != nil {
			t.Errorf("%s: %v, want the old policy to go on", row.name, err)
		}
	}
}

// After a reload, a removed API key is rejected, and accepted notifications of a removed type are
// still sent. Settings that cannot be reloaded wait for a restart.
func TestReload_RemovedKeysAndTypes(t *testing.T) {
	t.Parallel()
	s, sim := startReloadServer(t)
	m := e2e.Message{Key: "kept", Type: "note", Recipient: "u", To: e2e.AddressesFor(sim, "webhook", 7), Data: map[string]string{"text": "x"}}
	cli := e2e.NewCLI(t, map[string]string{"NOTIFIER_SERVER": s.URL(), "NOTIFIER_API_KEY": "stays"})
	pause := regexp.MustCompile(notifier.PausePrefix + `\w+`).FindString(cli.MustRun("pause", "-type", "note"))
	if _, _, err := s.Post(m); err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(filepath.Join(s.Dir, "templates", "note")); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(filepath.Join(s.Dir, "policies", "note.yaml")); err != nil {
		t.Fatal(err)
	}
	testkit.WriteFiles(t, s.Dir, map[string]string{"policies/fresh.yaml": freshPolicy, "templates/fresh/webhook.yaml": "body: {text: \"{{.text}}\"}\n"})
	s.ReplaceInFile(t, e2e.ConfigName, "name: goes", "name: comes")
	s.ReplaceInFile(t, e2e.ConfigName, testkit.HashKey("goes"), testkit.HashKey("comes"))
	s.ReplaceInFile(t, e2e.ConfigName, "\nledger:", "\nlog: {level: debug}\nledger:")
	if log := s.Reload(t); !strings.Contains(log, `"removed":["note"]`) || !strings.Contains(log, `"fields":["log.level"]`) {
		t.Errorf("got log %s, want the type that is gone and what waits for a restart", log)
	}
	again := m
	again.Key = "another"
	if _, _, err := s.Post(again); err == nil || !strings.Contains(err.Error(), "unknown_type") {
		t.Errorf("of a type that is gone: got %v, want unknown_type", err)
	}
	if _, status, err := s.Post(m); status != http.StatusOK {
		t.Errorf("replay: got %d, %v, want 200", status, err)
	}
	for key, want := range map[string]string{"goes": "401", "comes": "unknown_type"} {
		s.Client = clientWithKey(key)
		if _, _, err := s.Post(again); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("with the key that %s: got %v, want %s", key, err, want)
		}
	}
	cli.MustRun("resume", pause)
	awaitEffect(t, sim, m)
}

// wantReloadState checks that the node is ready, and whether it reports a degraded component and a metric's sample.
func wantReloadState(t *testing.T, s *e2e.Server, when, component, sample string, want bool) {
	t.Helper()
	for path, marker := range map[string]string{"/readyz": `"` + component + `"`, "/metrics": "\n" + sample + "\n"} {
		res, err := s.Client.Get(s.URL() + path)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(res.Body)
		_ = res.Body.Close()
		if got := strings.Contains(string(body), marker); err != nil || res.StatusCode != http.StatusOK || got != want {
			t.Errorf("%s: %s: got %s, %s=%t, %v; want 200, %t", when, path, res.Status, component, got, err, want)
		}
	}
}

// A change that a reload cannot apply shows in /readyz and the metrics until it is reverted.
func TestReload_RestartRequiredIsReported(t *testing.T) {
	t.Parallel()
	s, _ := startReloadServer(t)
	reload := func(when string, want bool) {
		t.Helper()
		s.Reload(t)
		wantReloadState(t, s, when, "restart_required", "notifier_config_restart_required 1", want)
	}
	const change = "\nretention: {content: 48h}"
	reload("without changes", false)
	s.ReplaceInFile(t, e2e.ConfigName, "\nledger:", change+"\nledger:")
	reload("after the change", true)
	reload("after another reload", true)
	s.ReplaceInFile(t, e2e.ConfigName, change, "")
	reload("after reverting", false)
}

// A failed reload shows in /readyz and the metrics until a reload succeeds.
func TestReload_FailureIsReported(t *testing.T) {
	t.Parallel()
	s, _ := startReloadServer(t)
	wantFailed := func(when string, want bool) {
		t.Helper()
		wantReloadState(t, s, when, "reload_failed", "notifier_config_last_reload_successful 0", want)
	}
	renameAndReload := func(from, to string) {
		t.Helper()
		if err := os.Rename(from, to); err != nil {
			t.Fatal(err)
		}
		s.Reload(t)
	}
	wantFailed("at startup", false)
	for _, name := range []string{e2e.ConfigName, "templates"} {
		path := filepath.Join(s.Dir, name)
		renameAndReload(path, path+"-moved")
		wantFailed("without "+name, true)
		renameAndReload(path+"-moved", path)
		wantFailed("after restoring "+name, false)
	}
}
