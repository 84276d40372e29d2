package features

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

func TestReconcile_SettlesOnlyWhatArrived(t *testing.T) {
	t.Parallel()
	bin, sim := testkit.Binary(t), e2e.StartProviders(t)
	sim.SetFaults([]simulate.Fault{
		{Address: e2e.AddressOf(sim, "email", 0), Kind: simulate.FaultDropReply},
		{Address: e2e.AddressOf(sim, "email", 1), Kind: simulate.FaultDropReply, Effect: new(false)},
	})
	s := e2e.NewServer(t, bin, e2e.WriteInstallation(t, sim, 0, map[string]string{"note": e2e.QuickPolicy(notifier.OrderClaimFirst, 0)}))
	s.Start()
	ids := []string{s.MustSend(e2e.MessageTo(sim, "note", "email", 0), false), s.MustSend(e2e.MessageTo(sim, "note", "email", 1), false)}
	s.AwaitFinished(ids)
	for _, run := range []struct {
		flag     string
		resolved int
	}{{"-exclusive", 0}, {"-settle", 1}, {"-settle", 0}} {
		report, exit := e2e.RunReconcile(t, bin, s.URL(), "-slack", "0s", "-provider-log", e2e.ProviderLogPath(sim), run.flag)
		if !exit.Success() || report.Log.Resolved != run.resolved {
			t.Errorf("%s: got %s and %d resolved, want success and %d", run.flag, exit, report.Log.Resolved, run.resolved)
		}
	}
	if got := s.AwaitFinished(ids); got[0].State != notifier.StateSent || got[1].State != notifier.StateUnknown {
		t.Errorf("got %s and %s, want sent and unknown", got[0].State, got[1].State)
	}
}

func TestReconcile_DailyExample(t *testing.T) {
	t.Parallel()
	bin, alerts := testkit.Binary(t), make(chan string, 10)
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		alerts <- string(body)
	}))
	defer receiver.Close()
	ledger := newPlantedLedger(t, 100)
	run := func(args ...string) int {
		cmd := exec.CommandContext(t.Context(), e2e.RepoPath("examples", "reconcile", "daily.sh"), args...)
		cmd.Env = []string{"PATH=" + filepath.Dir(bin) + ":" + os.Getenv("PATH"), "NOTIFIER_SERVER=" + ledger.url, "ALERT_URL=" + receiver.URL}
		out, err := cmd.CombinedOutput()
		t.Logf("daily.sh: %v\n%s", err, out)
		return cmd.ProcessState.ExitCode()
	}
	if code := run("-stuck-after", "48h"); code != 0 || len(alerts) != 0 {
		t.Fatalf("without violations: got exit code %d and %d alerts", code, len(alerts))
	}
	if code := run(); code != 3 || len(alerts) != 1 {
		t.Fatalf("with a stuck delivery: got exit code %d and %d alerts", code, len(alerts))
	}
	if alert, id := <-alerts, ledger.notification(plantStuck).Deliveries[0].ID; !strings.Contains(alert, id.String()) {
		t.Errorf("the alert does not name %s:\n%s", id, alert)
	}
}
