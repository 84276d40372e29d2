package crash

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

const forcedFailover = "failover: {to: backup, force: true}"

// startBorrowing starts a server that sends through the backup until it is killed at point, and through the primary
// after its restart. A crash then separates two providers that cannot deduplicate each other's messages.
func startBorrowing(t *testing.T, dir, point string) *e2e.Server {
	t.Helper()
	s := e2e.NewServer(t, testkit.Binary(t, "faultpoint"), dir,
		"NOTIFIER_FAULT="+point, "NOTIFIER_FAULT_KEY=victim", "NOTIFIER_FAULT_ONCE="+filepath.Join(dir, "struck"))
	s.Start()
	e2e.ReplaceInConfig(t, dir, forcedFailover, "failover: {to: backup}") // takes effect at the restart
	return s
}

// Each row of the crash matrix has the same result when its attempt is borrowed by a backup account. Acceptance
// precedes the choice of an account, so it has no rows here. The table also records which account made each attempt,
// and how many messages each provider delivered.
func TestCrashMatrix_Failover(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	cells := slices.DeleteFunc(slices.Clone(crashMatrix), func(c crashCell) bool { return c.none != "" || c.step == "accept" })
	providers := e2e.StartProviderPair(t)
	var faults []simulate.Fault
	for i, c := range cells {
		for _, channel := range []string{"email", "sms"} {
			address := e2e.AddressOf(providers.Backup, channel, i)
			switch {
			case c.fault == replyLost:
				faults = append(faults, simulate.Fault{Address: address, Kind: simulate.FaultDropReply, Times: 1})
			case c.step == "advance":
				faults = append(faults, simulate.Fault{Address: address, Kind: simulate.FaultDeadToken})
			}
		}
	}
	providers.Backup.SetFaults(faults)
	rows := make([]string, len(cells))
	t.Run("cell", func(t *testing.T) {
		for i, c := range cells {
			// SMTP rejects an invalid address before the message, which leaves nothing in the provider's log.
			channel := "sms"
			if i%2 == 0 && c.step != "advance" {
				channel = "email"
			}
			t.Run(fmt.Sprintf("%s/%s/%s/%s", c.order, c.step, strings.ReplaceAll(c.fault, " ", "_"), channel), func(t *testing.T) {
				t.Parallel()
				rows[i] = c.runBorrowed(t, providers, channel, i)
			})
		}
	})
	compareTable(t, "testdata/crash_failover.txt",
		"order step fault → effects, state; possible effects; attempts; their accounts; effects by provider\n"+strings.Join(rows, "\n")+"\n")
}

// runBorrowed injects the cell's fault into a borrowed attempt, and returns the observed row.
func (c *crashCell) runBorrowed(t *testing.T, providers e2e.ProviderPair, channel string, n int) string {
	m := e2e.MessageTo(providers.Backup, "note", channel, n)
	m.Key = "victim-1"
	// As in chaosPolicy, the cap detects a send that is counted once for each account.
	limit := 1
	if c.order == notifier.OrderSendFirst {
		limit = 3
	}
	policy := e2e.FailoverPolicy(c.order, channel) + fmt.Sprintf("caps: [{name: hourly, per: [recipient], limit: %d, window: 1h}]\n", limit)
	switch c.step {
	case "admit":
		m.Entity, m.Version = "order-1", 1
	case "route", "advance":
		giveUpAfter := map[string]string{"route": "10m", "advance": "10s"}[c.step]
		policy = e2e.QuickRetries + fmt.Sprintf("order: %s\nlease: 2m\nroute: first\nchannels:\n"+
			"  - {channel: %s, template: note, give_up_after: %s, send_timeout: 1m}\n"+
			"  - {channel: apns, template: note, send_timeout: 1m}\n", c.order, channel, giveUpAfter)
		maps.Copy(m.To, e2e.AddressesFor(providers.Backup, "apns", n))
	}
	s := startBorrowing(t, providers.WriteInstallation(t, channel, forcedFailover, map[string]string{"note": policy}), c.faultPoint())
	notes := s.AwaitFinished([]string{s.MustSend(m, c.faultPoint() != "")})
	primary, backup := providers.CheckBothLogs(s, m.Addresses(), notes)
	got := c.observedRow(slices.Concat(primary, backup), notes)
	if got.String() != c.String() {
		t.Errorf("the result differs from the matrix:\n got %s\nwant %s", got, c)
	}
	var accounts []string
	for _, d := range notes[0].Deliveries {
		for _, a := range d.Attempts {
			accounts = append(accounts, a.Account)
		}
	}
	backup = slices.DeleteFunc(backup, func(e simulate.Entry) bool { return e.Channel != channel })
	return fmt.Sprintf("%s; %s; backup %d, main %d", got, strings.Join(accounts, ", "), e2e.CountEffects(backup), e2e.CountEffects(primary))
}

// killDuringBorrowedCall sends an SMS through the backup, and kills the server before it records the response.
func killDuringBorrowedCall(t *testing.T, providers e2e.ProviderPair, dir string, n int) (s *e2e.Server, id string) {
	t.Helper()
	s = startBorrowing(t, dir, "call.after")
	m := e2e.MessageTo(providers.Backup, "note", "sms", n)
	m.Key = "victim-1"
	return s, s.MustSend(m, true)
}

// Only the backup has the message, so a lookup at the primary would leave claim_first unknown and make send_first
// send a duplicate.
func TestCrash_LookupUsesTheBackup(t *testing.T) {
	t.Parallel()
	providers := e2e.StartProviderPair(t)
	for i, order := range e2e.BothOrders {
		t.Run(string(order), func(t *testing.T) {
			t.Parallel()
			dir := providers.WriteInstallation(t, "sms", forcedFailover, map[string]string{"note": e2e.FailoverPolicy(order, "sms") + "unknown: lookup\n"})
			s, id := killDuringBorrowedCall(t, providers, dir, i)
			s.AwaitDeliveryState(id, notifier.StateSent)
			number := map[string]bool{e2e.AddressOf(providers.Backup, "sms", i): true}
			if primary, backup := e2e.EffectsOf(providers.Primary, number), e2e.EffectsOf(providers.Backup, number); len(primary) != 0 || len(backup) != 1 {
				t.Errorf("the primary got %d requests and the backup %d, want 0 and 1", len(primary), len(backup))
			}
		})
	}
}

// The backup's status callbacks, signed with its own token, arrive after the restart and settle the delivery.
func TestCrash_ReceiptUsesTheBackup(t *testing.T) {
	t.Parallel()
	providers := e2e.StartProviderPair(t)
	for i, order := range e2e.BothOrders {
		t.Run(string(order), func(t *testing.T) {
			t.Parallel()
			// The front end holds the backup's callbacks while the server is down, and drops the primary's.
			callbacks := make(chan *http.Request, 16)
			front := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				if body, err := io.ReadAll(r.Body); err == nil && r.URL.Path == "/v1/receipts/sms."+e2e.BackupAccount {
					held := r.Clone(t.Context())
					held.RequestURI, held.Body = "", io.NopCloser(bytes.NewReader(body))
					callbacks <- held
				}
			}))
			t.Cleanup(front.Close)
			dir := providers.WriteInstallation(t, "sms", forcedFailover, map[string]string{"note": e2e.FailoverPolicy(order, "sms")})
			e2e.ReplaceInConfig(t, dir, "channels:\n", "public_url: "+front.URL+"\nchannels:\n")
			s, id := killDuringBorrowedCall(t, providers, dir, i)
			testkit.Eventually(t, "the backup's receipt marks the SMS as delivered", func() bool {
				for len(callbacks) > 0 {
					r := <-callbacks
					r.URL.Scheme, r.URL.Host = "http", strings.TrimPrefix(s.URL(), "http://")
					res, err := testkit.Client.Do(r)
					if err != nil {
						t.Fatal(err)
					}
					if res.Body.Close(); res.StatusCode/100 != 2 {
						t.Fatalf("the backup's callback got %s", res.Status)
					}
				}
				n, ok := s.GetNotification(id)
				return ok && n.State == notifier.StateDelivered
			})
			number := map[string]bool{e2e.AddressOf(providers.Backup, "sms", i): true}
			if primary := e2e.EffectsOf(providers.Primary, number); order == notifier.OrderClaimFirst && len(primary) > 0 {
				t.Errorf("the primary got %d requests, want none", len(primary))
			}
		})
	}
}
