package features

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/procfs"

	"github.com/notifier/notifier/client"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// Small requests that render to large messages are all stored, after client retries, and the node's memory stays
// below 400 MB.
func TestAccept_LargeContent(t *testing.T) {
	t.Parallel()
	for _, ledger := range e2e.LedgersToTest() {
		t.Run(ledger, func(t *testing.T) {
			node := startReportNode(t, ledger)
			api, err := client.New(client.Config{URL: node.URL(), Retry: func(_ error, elapsed time.Duration) bool { return elapsed < 10*time.Minute }})
			if err != nil {
				t.Fatal(err)
			}
			var team client.To
			for i := range 30 {
				team.Email = append(team.Email, client.Email{Address: fmt.Sprintf("r%d@example.com", i)})
			}
			sendAt := time.Now().Add(time.Hour)
			messages, recipients := make([]client.Message, e2e.ByScale(30, 300)), make([]client.Recipient, e2e.ByScale(20, 300))
			for i := range messages {
				messages[i] = client.Message{Key: fmt.Sprint("report-", i), Type: "report", Recipient: fmt.Sprint("team_", i), To: team, SendAt: sendAt}
			}
			for i := range recipients {
				recipients[i] = client.Recipient{ID: fmt.Sprint("team_", i), To: team}
			}
			// The single sends are large because of their template, not their addresses.
			var calls sync.WaitGroup
			for i := range e2e.ByScale(10, 1000) {
				calls.Go(func() {
					m := client.Message{Key: fmt.Sprint("single-", i), Type: "archive", Recipient: "u_1", To: client.To{Email: team.Email[:1]}, SendAt: sendAt}
					if _, err := api.Send(t.Context(), m); err != nil {
						t.Errorf("single send: %v", err)
					}
				})
			}
			calls.Go(func() {
				if _, err := api.SendBatch(t.Context(), messages); err != nil {
					t.Errorf("batch: %v", err)
				}
			})
			if _, _, err := api.SendFanout(t.Context(), client.Fanout{Key: "weekly", Type: "report", SendAt: sendAt}, recipients); err != nil {
				t.Errorf("fan-out: %v", err)
			}
			calls.Wait()
			process, err := procfs.NewProc(node.Cmd.Process.Pid)
			if err != nil {
				t.Fatal(err)
			}
			usage, err := process.NewStatus()
			if t.Logf("peak memory: %d MB", usage.VmHWM/1e6); err != nil || usage.VmHWM > 400e6 {
				t.Errorf("want at most 400 MB (error: %v)", err)
			}
		})
	}
}

// startReportNode starts a node with the email types "report" (80 KB) and "archive" (800 KB).
func startReportNode(t *testing.T, ledger string) *e2e.Server {
	const policy = "order: claim_first\nchannels: [{channel: email}]\n"
	dir := e2e.WriteInstallation(t, e2e.StartProviders(t), 0, map[string]string{"report": policy, "archive": policy})
	text := strings.Repeat("figures ", 1000)
	testkit.WriteFiles(t, dir, map[string]string{
		"templates/report/email.yaml":  "subject: Report\ntext: |\n" + strings.Repeat("  "+text+"\n", 10),
		"templates/archive/email.yaml": "subject: Archive\ntext: |\n" + strings.Repeat("  "+text+"\n", 100),
	})
	productionGC := []string{"GOGC=", "GOMEMLIMIT="}
	if ledger == "postgres" {
		database := e2e.LedgerDatabase(t)
		return e2e.NewCluster(t, testkit.Binary(t), dir, 1, database, database, servertest.NewRedis(t).URL(), productionGC...).Nodes[0]
	}
	node := e2e.NewServer(t, testkit.Binary(t), dir, productionGC...)
	node.Start()
	return node
}
