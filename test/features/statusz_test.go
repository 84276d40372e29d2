package features

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/engine/status"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// statusSite is an installation whose /statusz a test watches.
type statusSite struct {
	t         *testing.T
	providers e2e.ProviderPair
	// sender accepts the messages. With Postgres, watched is another node.
	sender, watched *e2e.Server
	people          int
}

// /statusz reports messages that do not arrive, and nothing else, with the shipped limits.
func TestStatusz(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	for _, ledger := range []string{"sqlite", "postgres"} {
		t.Run(ledger, func(t *testing.T) {
			t.Parallel()
			s := newStatusSite(t, ledger == "postgres")
			s.checkHarmlessFailures()
			s.checkRefusedContent()
			s.checkRevokedKey()
			s.checkExpiringPushes()
		})
	}
	t.Run("email outages", func(t *testing.T) {
		t.Parallel()
		s := newEmailSite(t)
		s.checkDailyQuota() // first, because a recent send would excuse the throttling for two minutes
		s.checkRefusedSender()
		s.checkBounces()
	})
}

func newStatusSite(t *testing.T, shared bool) *statusSite {
	s := &statusSite{t: t, providers: e2e.StartProviderPair(t)}
	shortLived := func(channel, settings string) string {
		return strings.Replace(e2e.FailoverPolicy(notifier.OrderSendFirst, channel), "expires_after: 1h", "expires_after: 5s", 1) + settings
	}
	dir := s.providers.WriteInstallation(t, "sms", "failover: {to: backup}", map[string]string{
		"reset":  e2e.FailoverPolicy(notifier.OrderSendFirst, "email"),
		"push":   e2e.FailoverPolicy(notifier.OrderSendFirst, "apns"),
		"code":   e2e.FailoverPolicy(notifier.OrderSendFirst, "sms"),
		"routed": e2e.RoutePolicy(notifier.OrderSendFirst, "email", time.Minute, time.Minute),
		"nudge":  shortLived("apns", ""),
		"news":   shortLived("email", ""),
		"hook":   shortLived("webhook", ""),
		"capped": shortLived("email", "caps: [{name: hourly, per: [recipient], limit: 1, window: 1h, then: defer}]\n"),
	})
	if shared {
		database := e2e.LedgerDatabase(t)
		nodes := e2e.NewCluster(t, testkit.Binary(t), dir, 2, database, database, servertest.SharedRedis(t).URL()).Nodes
		s.sender, s.watched = nodes[0], nodes[1]
		return s
	}
	s.sender = e2e.NewServer(t, testkit.Binary(t), dir)
	s.sender.Start()
	s.watched = s.sender
	return s
}

// send sends n messages of a type, each to a new person with an address on every given channel.
func (s *statusSite) send(n int, typ string, channels ...string) (ids []string) {
	for range n {
		s.people++
		m := e2e.MessageTo(s.providers.Backup, typ, channels[0], s.people)
		for _, channel := range channels[1:] {
			m.To[channel] = e2e.AddressesFor(s.providers.Backup, channel, s.people)[channel]
		}
		ids = append(ids, s.sender.MustSend(m, false))
	}
	return ids
}

// wantLastStates checks the state of each notification's last delivery.
func (s *statusSite) wantLastStates(ids []string, want notifier.State) {
	s.t.Helper()
	for _, n := range s.sender.AwaitFinished(ids) {
		if got := n.Deliveries[len(n.Deliveries)-1].State; got != want {
			s.t.Errorf("%s %s is %s, want %s", n.Type, n.ID, got, want)
		}
	}
}

func (s *statusSite) checkHarmlessFailures() {
	const many = 12 // more than any score's limit
	sim := s.providers.Backup
	sim.SetFaults([]simulate.Fault{{Channel: "apns", Kind: simulate.FaultDeadToken}})
	s.providers.Primary.SetFaults(e2e.SMSOutage())
	cli := e2e.NewCLI(s.t, nil)
	cli.MustRun("pause", "-type", "news", "-why", "a test", "-server", s.sender.URL())
	cli.MustRun("pause", "-channel", "webhook", "-why", "a test", "-server", s.sender.URL())
	time.Sleep(3 * time.Second) // until the pauses have reached the other node

	arriving := slices.Concat(s.send(many, "routed", "apns", "email"), s.send(many, "code", "sms"))
	expiring := slices.Concat(s.send(many, "news", "email"), s.send(many, "hook", "webhook"))
	for i := range many + 1 {
		s.people++
		m := e2e.MessageTo(sim, "capped", "email", s.people)
		m.Recipient = "one-person"
		if id := s.sender.MustSend(m, false); i == 0 {
			s.wantLastStates([]string{id}, notifier.StateSent)
		} else {
			expiring = append(expiring, id)
		}
	}
	s.wantLastStates(arriving, notifier.StateSent)
	s.wantLastStates(expiring, notifier.StateExpired)
	// The counts are stored, and then checked, within an interval each. The failover continues meanwhile.
	for range 4 * status.Interval / time.Second {
		for _, node := range []*e2e.Server{s.sender, s.watched} {
			if code, body := node.ReadStatus(""); code != http.StatusOK || body != "ok\n" {
				s.t.Fatalf("got %d %q, want 200 and ok", code, body)
			}
		}
		s.wantLastStates(s.send(1, "code", "sms"), notifier.StateSent)
		time.Sleep(time.Second)
	}
	sim.SetFaults(nil)
}

func (s *statusSite) checkRefusedContent() {
	const problem = "reset is failing on email: 6 failures, usually with the reason refused"
	sim := s.providers.Backup
	sim.SetFaults([]simulate.Fault{{Channel: "email", Kind: simulate.FaultReply, Stage: simulate.StageDot, Status: 554, Reason: "5.7.1 Message refused by local policy"}})
	s.wantLastStates(s.send(6, "reset", "email"), notifier.StateRejected)
	s.awaitProblem(s.watched, problem)
	s.watched.Kill()
	s.watched.Start()
	s.awaitProblem(s.watched, problem)
	if got := s.watched.SumMetricWithLabel("notifier_type_failing", `type="reset"`); got != 1 {
		s.t.Errorf("notifier_type_failing is %v, want 1", got)
	}
	sim.SetFaults(nil)
	s.wantLastStates(s.send(20, "reset", "email"), notifier.StateSent) // enough even in the minute of the refusals
	s.awaitOK()
}

func (s *statusSite) checkRevokedKey() {
	sim := s.providers.Backup
	sim.SetFaults([]simulate.Fault{{Channel: "apns", Kind: simulate.FaultStatus, Status: http.StatusForbidden, Reason: "InvalidProviderToken"}})
	ids := s.send(1, "push", "apns")
	const problem = "Deliveries are waiting for apns.shop, which has stopped sending; last response: 403 InvalidProviderToken"
	s.awaitProblem(s.sender, problem)
	sim.SetFaults(nil)
	s.wantLastStates(ids, notifier.StateSent)
	s.awaitOK()
}

func (s *statusSite) checkExpiringPushes() {
	sim := s.providers.Backup
	s.wantLastStates(s.send(10, "push", "apns"), notifier.StateSent) // closes the circuit breakers
	sim.SetFaults([]simulate.Fault{{Channel: "apns", Kind: simulate.FaultStatus, Status: http.StatusTooManyRequests, Reason: "TooManyRequests"}})
	s.wantLastStates(s.send(4, "nudge", "apns"), notifier.StateExpired)
	s.awaitProblem(s.watched, "nudge is failing on apns: 4 failures, usually with the reason too_late")
	logged := regexp.MustCompile(`delivery expired.*type\W+nudge`)
	if !logged.MatchString(s.sender.ReadLog() + s.watched.ReadLog()) {
		s.t.Error("the log does not report the expired pushes")
	}
	sim.SetFaults(nil)
	s.wantLastStates(s.send(1, "push", "apns"), notifier.StateSent)
	s.wantLastStates(s.send(20, "nudge", "apns"), notifier.StateSent)
	s.awaitOK()
}

func (s *statusSite) awaitProblem(node *e2e.Server, problem string) {
	s.t.Helper()
	var code int
	var body string
	reported := testkit.Within(testkit.Timeout, func() bool {
		code, body = node.ReadStatus("")
		return code == http.StatusFailedDependency && strings.Contains(body, problem)
	})
	if !reported {
		s.t.Fatalf("got %d %q, want 424 and %q", code, body, problem)
	}
	node.ReadPage("/readyz")
}

func (s *statusSite) awaitOK() {
	s.t.Helper()
	for _, node := range []*e2e.Server{s.sender, s.watched} {
		var code int
		var body string
		recovered := testkit.Within(testkit.Timeout, func() bool {
			code, body = node.ReadStatus("")
			return code == http.StatusOK
		})
		if !recovered {
			s.t.Fatalf("got %d %q, want 200", code, body)
		}
	}
}
