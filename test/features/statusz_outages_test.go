package features

import (
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/storage/tally"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// emailSite is a statusSite on Postgres whose emails last three days, so that no expiry can reveal an outage.
type emailSite struct {
	*statusSite
	sim      *simulate.Server
	receipts *e2e.SendGridWebhook
}

func newEmailSite(t *testing.T) *emailSite {
	sim := e2e.StartProviders(t)
	longLived := strings.Replace(e2e.FailoverPolicy(notifier.OrderSendFirst, "email"), "expires_after: 1h", "expires_after: 72h", 1)
	dir := e2e.WriteInstallation(t, sim, 0, map[string]string{
		"welcome": longLived,
		"shipped": longLived,
		"invoice": strings.Replace(longLived, "template: note", "template: invoice", 1),
	})
	testkit.WriteFiles(t, dir, map[string]string{
		"templates/invoice/email.yaml": "from: billing@pay.example.com\nsubject: Invoice\ntext: \"{{.text}}\"\n",
	})
	receipts := e2e.AddSendGridWebhook(t, dir)
	database := e2e.LedgerDatabase(t)
	storeEarlierSuccesses(t, database, "shipped")
	nodes := e2e.NewCluster(t, testkit.Binary(t), dir, 2, database, database, servertest.SharedRedis(t).URL()).Nodes
	site := &statusSite{t: t, providers: e2e.ProviderPair{Backup: sim}, sender: nodes[0], watched: nodes[1]}
	site.awaitOK()
	return &emailSite{statusSite: site, sim: sim, receipts: receipts}
}

// storeEarlierSuccesses records that 100 emails of a type were sent three hours ago.
func storeEarlierSuccesses(t *testing.T, database, typ string) {
	t.Helper()
	l, err := postgres.Open(t.Context(), database)
	e2e.RequireNoError(t, err)
	defer l.Close()
	sent := ledger.Tally{From: time.Now().Add(-3 * time.Hour), Type: typ, Channel: notifier.ChannelEmail, Metric: tally.OK, Count: 100}
	counts := []ledger.TenantTally{{Tenant: tally.AllTenants, Tally: sent}}
	e2e.RequireNoError(t, l.AddTallies(t.Context(), "earlier-node", 1, counts))
}

func (s *emailSite) checkDailyQuota() {
	s.sim.SetFaults([]simulate.Fault{{Channel: "email", Kind: simulate.FaultStatus, Status: 550, Reason: "5.4.5 Daily sending quota exceeded"}})
	ids := s.send(12, "welcome", "email")
	s.awaitProblem(s.sender, "Deliveries are waiting for email.main, which has stopped sending; last response: 550 5.4.5")
	s.wantArrived(0)

	s.sim.SetFaults(nil)
	s.wantLastStates(ids, notifier.StateSent)
	s.awaitOK()
	s.wantArrived(len(ids))
}

func (s *emailSite) checkRefusedSender() {
	refusal := simulate.Fault{Channel: "email", Kind: simulate.FaultReply, Stage: simulate.StageRcpt,
		Status: 553, Reason: "5.7.1 Sender address rejected: not owned by user"}
	var faults []simulate.Fault
	var invoices []string
	for range 10 {
		s.people++
		invoice := e2e.MessageTo(s.sim, "invoice", "email", s.people)
		refusal.Address = invoice.Address() // a fault cannot select by sender
		faults = append(faults, refusal)
		s.sim.SetFaults(faults)
		invoices = append(invoices, s.sender.MustSend(invoice, false))
		s.wantLastStates(s.send(1, "welcome", "email"), notifier.StateSent)
	}
	s.awaitProblemOnBothNodes("invoice is failing on email: 10 delayed deliveries, usually with the reason bad_credentials")
	s.wantArrived(s.people - len(invoices))

	s.sim.SetFaults(nil)
	s.wantLastStates(invoices, notifier.StateSent)
	s.wantLastStates(s.send(20, "invoice", "email"), notifier.StateSent) // enough even in the minute of the refusals
	s.awaitOK()
	s.wantArrived(s.people)
}

// checkBounces has too few bounces to outweigh the type's successes of earlier that day.
func (s *emailSite) checkBounces() {
	ids := s.send(20, "shipped", "email")
	bounces := e2e.SendGridEvents("bounce", s.sender.AwaitFinished(ids)...)
	for i := range bounces {
		bounces[i].Status = "5.7.26" // the sender's domain failed authentication
	}
	e2e.RequireNoError(s.t, s.receipts.Post(s.watched, bounces))
	s.wantLastStates(ids, notifier.StateRejected)
	s.awaitProblemOnBothNodes("shipped is failing on email: 20 failures, usually with the reason refused")

	s.wantLastStates(s.send(60, "shipped", "email"), notifier.StateSent) // enough even in the minute of the bounces
	s.awaitOK()
}

func (s *emailSite) awaitProblemOnBothNodes(problem string) {
	s.t.Helper()
	s.awaitProblem(s.sender, problem)
	s.awaitProblem(s.watched, problem)
}

// wantArrived checks how many emails the provider has accepted in all.
func (s *emailSite) wantArrived(want int) {
	s.t.Helper()
	if got := len(s.sim.Inbox()); got != want {
		s.t.Errorf("%d emails arrived, want %d", got, want)
	}
}
