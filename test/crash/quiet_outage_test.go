package crash

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// These durations are a hundredth of the real ones.
const (
	quietProbe = 100 * time.Millisecond
	// quietMinute is the time between two messages of an account.
	quietMinute = 600 * time.Millisecond
)

// quietAccount is an account, and a failure of its provider that has an unknown outcome. It has a type of the same name.
type quietAccount struct {
	name, channel string
	maxUnknown    int // the channel's default
	failure       simulate.Fault
}

var quietAccounts = []quietAccount{
	{"api", "email", 3, simulate.Fault{Kind: simulate.FaultStatus, Status: http.StatusServiceUnavailable}},
	{"smtp", "email", 3, simulate.Fault{Kind: simulate.FaultCloseAfterDot}},
	{"twilio", "sms", 3, simulate.Fault{Kind: simulate.FaultStatus, Status: http.StatusServiceUnavailable}},
	{"apple", "apns", 5, simulate.Fault{Kind: simulate.FaultStatus, Status: http.StatusInternalServerError, Reason: "InternalServerError"}},
	// After a 500 or 503, FCM requires a delay of ten seconds, which no policy can shorten.
	{"firebase", "fcm", 5, simulate.Fault{Kind: simulate.FaultRSTStream, Code: "INTERNAL_ERROR"}},
}

// quietOutage is an outage of all providers, during which each account has little traffic.
type quietOutage struct {
	name     string
	messages int // per account, during the outage
	nodes    int
	restart  bool
	// capped is the limit of a frequency cap, which is then lower than max_unknown. It is 0 for none.
	capped int
	// hangsFor, if set, is the send timeout, and the providers hang instead of failing at once.
	hangsFor time.Duration
	// idleFor, if set, is retry.max, and no message follows the outage.
	idleFor time.Duration
}

// An outage does not use up the attempts of send_first messages, and causes no more copies than their limits allow.
func TestQuietOutage(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	for _, o := range []quietOutage{
		{name: "timeouts", messages: 2, nodes: 1, hangsFor: 4 * time.Second},
		{name: "single message", messages: 1, nodes: 1, idleFor: 25 * time.Second},
		{name: "long", messages: 30, nodes: 1},
		{name: "restart", messages: 8, nodes: 1, restart: true},
		{name: "three nodes", messages: 8, nodes: 3},
		{name: "cap", messages: 8, nodes: 1, capped: 3},
	} {
		t.Run(o.name+"/postgres", func(t *testing.T) {
			t.Parallel()
			r := &quietRun{quietOutage: o, t: t, sim: e2e.StartProviders(t)}
			database := e2e.LedgerDatabase(t)
			c := e2e.NewCluster(t, testkit.Binary(t), r.install(), o.nodes, database, database, servertest.SharedRedis(t).URL())
			r.servers = c.Nodes
			r.run()
			c.CheckLedger()
		})
		if o.nodes > 1 {
			continue
		}
		t.Run(o.name+"/sqlite", func(t *testing.T) {
			t.Parallel()
			r := &quietRun{quietOutage: o, t: t, sim: e2e.StartProviders(t)}
			s := e2e.NewServer(t, testkit.Binary(t), r.install())
			s.Start()
			r.servers = []*e2e.Server{s}
			r.run()
		})
	}
}

type quietRun struct {
	quietOutage
	t       *testing.T
	sim     *simulate.Server
	servers []*e2e.Server
	rounds  int
	sent    []quietMessage
}

type quietMessage struct {
	id, account, address string
	// limit is the number of copies that the policy allows.
	limit int
}

// install writes an installation with the accounts in quietAccounts, and returns its directory.
func (r *quietRun) install() (dir string) {
	policies := map[string]string{}
	for _, a := range quietAccounts {
		policies[a.name] = r.policy(a)
	}
	dir = e2e.WriteInstallation(r.t, r.sim, 0, policies)
	f := r.sim.Files()
	common := fmt.Sprintf("allow_private: true, breaker: {probe: %s}", quietProbe)
	testkit.WriteFiles(r.t, dir, map[string]string{
		"templates/note/sms.yaml": "text: \"{{.text}}\"\n",
		e2e.ConfigName: fmt.Sprintf("listen: {http: \"${%s}\"}\nledger: sqlite:notifier.db\nchannels:\n  email:\n", e2e.ListenVariable) +
			fmt.Sprintf("    api: {provider: postmark, api_key: %q, from: shop@example.com, endpoint: %q, %s}\n", f.SMTPPassword, r.sim.HTTPURL(), common) +
			fmt.Sprintf("    smtp: {smtp: \"smtp://%s:%s@%s\", tls: starttls, ca_file: %q, from: shop@example.com, %s}\n",
				f.SMTPUser, f.SMTPPassword, r.sim.SMTPAddr(), f.CAFile, common) +
			fmt.Sprintf("  sms:\n    twilio: {provider: twilio, account_sid: %q, auth_token: %q, from: %q, endpoint: %q, %s}\n",
				f.TwilioAccountSID, f.TwilioAuthToken, f.TwilioFrom, r.sim.HTTPURL(), common) +
			fmt.Sprintf("  apns:\n    apple: {key_file: %q, key_id: %q, team_id: %q, topic: %q, environment: production, endpoint: %q, ca_file: %q, %s}\n",
				f.APNsKeyFile, f.APNsKeyID, f.APNsTeamID, f.APNsTopic, r.sim.APNsURL(), f.CAFile, common) +
			fmt.Sprintf("  fcm:\n    firebase: {credentials_file: %q, endpoint: %q, ca_file: %q, %s}\n", f.FCMCredentialsFile, r.sim.FCMURL(), f.CAFile, common),
	})
	return dir
}

// policy returns the policy of an account's type. Unless the run must wait for retry.max, that keeps its default of an
// hour, so that no outage outlasts it on a busy machine.
func (r *quietRun) policy(a quietAccount) string {
	policy := "order: send_first\ndata: {text: {required: true}}\nexpires_after: 24h\n" +
		fmt.Sprintf("channels: [{channel: %s, account: %s, template: note, send_timeout: %s}]\n", a.channel, a.name, cmp.Or(r.hangsFor, time.Minute))
	retry := fmt.Sprintf("initial: 50ms, factor: 2, max: %s", cmp.Or(r.idleFor, time.Hour))
	if r.capped > 0 {
		retry += ", max_unknown: 8"
		policy += fmt.Sprintf("caps: [{name: hourly, per: [recipient], limit: %d, window: 1h}]\n", r.capped)
	}
	return policy + "retry: {" + retry + "}\n"
}

func (r *quietRun) run() {
	r.startOutage()
	for range r.messages {
		r.sendRound()
	}
	testkit.Eventually(r.t, "each message has at most one attempt left", func() bool {
		requests := r.requestsByAddress()
		return !slices.ContainsFunc(r.sent, func(m quietMessage) bool { return len(requests[m.address]) < m.limit-1 })
	})
	if r.restart {
		r.servers[0].Stop()
		r.servers[0].Start()
	}
	// The outage goes on for long enough that a last retry would be made, and fail, if it did not wait.
	time.Sleep(r.hangsFor + 5*quietMinute)
	r.sim.SetFaults(nil)

	duringOutage := slices.Clone(r.sent)
	testkit.Eventually(r.t, "the messages of the outage have finished", func() bool {
		if r.idleFor == 0 {
			r.sendRound()
		}
		return !slices.ContainsFunc(duringOutage, r.isPending)
	})
	testkit.Eventually(r.t, "all messages have finished", func() bool { return !slices.ContainsFunc(r.sent, r.isPending) })
	r.checkArrivals()
}

// startOutage makes every send fail without reaching its recipient. The faults match a type, so live checks still pass.
func (r *quietRun) startOutage() {
	var faults []simulate.Fault
	for _, a := range quietAccounts {
		f := a.failure
		if r.hangsFor > 0 {
			f = simulate.Fault{Kind: simulate.FaultHang}
		}
		f.Channel = a.channel
		f.Type = a.name
		f.Effect = new(false)
		faults = append(faults, f)
	}
	r.sim.SetFaults(faults)
}

// sendRound sends a message to a new recipient of each account through the next node, and lets a minute pass.
func (r *quietRun) sendRound() {
	node := r.servers[r.rounds%len(r.servers)]
	r.rounds++
	for _, a := range quietAccounts {
		m := e2e.MessageTo(r.sim, a.name, a.channel, len(r.sent))
		id := node.MustSend(m, false)
		r.sent = append(r.sent, quietMessage{id: id, account: a.name, address: m.Address(), limit: cmp.Or(r.capped, a.maxUnknown)})
	}
	time.Sleep(quietMinute)
}

func (r *quietRun) isPending(m quietMessage) bool {
	n, ok := r.servers[0].GetNotification(m.id)
	return !ok || n.State == notifier.StatePending
}

func (r *quietRun) requestsByAddress() map[string][]simulate.Entry {
	requests := map[string][]simulate.Entry{}
	for _, e := range r.sim.Effects() {
		requests[e.Address] = append(requests[e.Address], e)
	}
	return requests
}

// checkArrivals checks the providers' log. Each request counts as a copy, because a real provider might have delivered it.
func (r *quietRun) checkArrivals() {
	requests := r.requestsByAddress()
	for _, m := range r.sent {
		entries := requests[m.address]
		if arrived := e2e.CountEffects(entries); arrived == 0 || len(entries) > m.limit {
			n, _ := r.servers[0].GetNotification(m.id)
			r.t.Errorf("%s: %d of %d requests reached %s, want at least 1 of at most %d\n%+v", m.account, arrived, len(entries), m.address, m.limit, n.Deliveries)
		}
	}
}
