package e2e

import (
	"bytes"
	"encoding/json"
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
	"github.com/notifier/notifier/internal/reconcile"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// runReconcile runs "notifier reconcile -json" against a server.
func runReconcile(t *testing.T, bin, url string, args ...string) (*reconcile.Report, *os.ProcessState) {
	t.Helper()
	var stdout, stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), bin, append([]string{"reconcile", "-json", "-server", url}, args...)...)
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := servertest.Start(cmd); err != nil {
		t.Fatal(err)
	}
	var report reconcile.Report
	if err := cmd.Wait(); json.Unmarshal(stdout.Bytes(), &report) != nil {
		t.Fatalf("reconcile printed no report: %v\n%s", err, &stderr)
	}
	return &report, cmd.ProcessState
}

func providerLogPath(sim *simulate.Server) string {
	return filepath.Join(filepath.Dir(sim.CAFile()), simulate.LogName)
}

func TestReconcile_SettlesOnlyWhatArrived(t *testing.T) {
	t.Parallel()
	bin, sim := testkit.Binary(t), startProviders(t)
	sim.SetFaults([]simulate.Fault{
		{Address: addressOf(sim, "email", 0), Kind: simulate.FaultDropReply},
		{Address: addressOf(sim, "email", 1), Kind: simulate.FaultDropReply, Effect: new(false)},
	})
	s := newServer(t, bin, writeInstallation(t, sim, 0, map[string]string{"note": quickPolicy(notifier.OrderClaimFirst, 0)}))
	s.start()
	ids := []string{s.mustSend(messageTo(sim, "note", "email", 0), false), s.mustSend(messageTo(sim, "note", "email", 1), false)}
	s.awaitFinished(ids)
	for _, run := range []struct {
		flag     string
		resolved int
	}{{"-exclusive", 0}, {"-settle", 1}, {"-settle", 0}} {
		report, exit := runReconcile(t, bin, s.url(), "-slack", "0s", "-provider-log", providerLogPath(sim), run.flag)
		if !exit.Success() || report.Log.Resolved != run.resolved {
			t.Errorf("%s: got %s and %d resolved, want success and %d", run.flag, exit, report.Log.Resolved, run.resolved)
		}
	}
	if got := s.awaitFinished(ids); got[0].State != notifier.StateSent || got[1].State != notifier.StateUnknown {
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
		cmd := exec.CommandContext(t.Context(), repoPath("examples", "reconcile", "daily.sh"), args...)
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
