package crash

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// An acknowledged stop survives a fault. It blocks both queued and new messages on every node, and nobody else's.
func TestNodes_StopsSurviveFaults(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	for name, fault := range map[string]func(*stopTrial){
		"node killed":      (*stopTrial).killFirstNode,
		"Postgres crashed": (*stopTrial).crashPostgres,
		"Redis flushed":    (*stopTrial).flushRedis,
	} {
		t.Run(name, func(t *testing.T) {
			s := newStopTrial(t)
			for i, n := range s.Nodes[1].AwaitFinished(s.sendToAll(s.Nodes[1], "before")) {
				s.people[i].first = n
			}
			pauses := s.queueBehindPauses()
			for _, p := range s.people {
				if p.stop != nil {
					p.stop(p)
				}
			}

			fault(s)

			for _, id := range pauses {
				s.resume(id)
			}
			s.AwaitPauses(t, 0)
			for i, node := range s.Nodes {
				s.sendToAll(node, fmt.Sprint("after-", i))
			}
			s.AwaitAllFinished()
			s.checkProviderLog()
			s.CheckLedger()
		})
	}
}

// stopTrial is two nodes with private stores. The first node receives every stop.
type stopTrial struct {
	*e2e.Cluster
	t         *testing.T
	sim       *simulate.Server
	postgres  *servertest.Postgres
	redis     *servertest.Redis
	events    *e2e.SendGridWebhook
	publicURL string
	types     []string
	people    []*stopRecipient
}

// stopRecipient gets one type of message on one channel.
type stopRecipient struct {
	number             int
	name, typ, channel string
	// stop returns once the stop is acknowledged. It is nil for a recipient who stays subscribed.
	stop func(*stopRecipient)
	// first is the message that was sent before the stop.
	first notifier.Notification
	// deliveries holds the delivery ID of each accepted message.
	deliveries []string
}

func newStopTrial(t *testing.T) *stopTrial {
	t.Helper()
	discardReceipts := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(discardReceipts.Close)
	s := &stopTrial{
		t:         t,
		sim:       e2e.StartProviders(t),
		postgres:  servertest.NewPostgres(t),
		redis:     servertest.NewRedis(t),
		publicURL: discardReceipts.URL,
		types:     []string{"claim_first", "send_first"},
	}
	// The short lease recovers a paused delivery that the fault finds leased.
	const policy = `
channels: [{channel: email, template: note, send_timeout: 1m}, {channel: sms, template: note, send_timeout: 1m}]
data: {text: {required: true}}
unsubscribe: true
expires_after: 1h
lease: 20s
`
	policies := map[string]string{}
	for _, typ := range s.types {
		policies[typ] = "order: " + typ + policy
		s.addRecipients(typ)
	}
	dir := e2e.WriteInstallation(t, s.sim, 0, policies)
	e2e.AddSMS(t, dir, s.sim)
	s.events = e2e.AddSendGridWebhook(t, dir)
	e2e.ReplaceInConfig(t, dir, "channels:\n", "public_url: "+s.publicURL+"\nchannels:\n")
	database := s.postgres.Database(t)
	s.Cluster = e2e.NewCluster(t, testkit.Binary(t), dir, 2, database, database, s.redis.URL())
	return s
}

func (s *stopTrial) addRecipients(typ string) {
	for _, p := range []*stopRecipient{
		{name: "STOP", channel: "sms", stop: s.replyStop},
		{name: "link", channel: "email", stop: s.followLink},
		{name: "complaint", channel: "email", stop: s.complain},
		{name: "API", channel: "email", stop: s.suppress},
		{name: "SMS subscriber", channel: "sms"},
		{name: "email subscriber", channel: "email"},
	} {
		p.number = len(s.people)
		p.typ = typ
		s.people = append(s.people, p)
	}
}

func (s *stopTrial) sendToAll(node *e2e.Server, round string) (ids []string) {
	s.t.Helper()
	for _, p := range s.people {
		m := e2e.MessageTo(s.sim, p.typ, p.channel, p.number)
		m.Key += "/" + round
		id, err := notifier.ParseID(node.MustSend(m, false))
		s.RequireNoError(err)
		ids = append(ids, id.String())
		p.deliveries = append(p.deliveries, notifier.DeliveryID{Notification: id}.String())
	}
	return ids
}

// queueBehindPauses leaves a message waiting for each recipient, and returns the IDs of the pauses.
func (s *stopTrial) queueBehindPauses() (pauses []string) {
	s.t.Helper()
	for _, typ := range s.types {
		pauses = append(pauses, s.PauseType(s.t, typ))
	}
	s.AwaitPauses(s.t, len(pauses))
	for _, id := range s.sendToAll(s.Nodes[0], "queued") {
		testkit.Eventually(s.t, id+" is paused", func() bool {
			n, ok := s.Nodes[0].GetNotification(id)
			return ok && n.Deliveries[0].Reason == notifier.ReasonPaused
		})
	}
	return pauses
}

func (s *stopTrial) replyStop(p *stopRecipient) {
	e2e.SMSCustomers{T: s.t, Sim: s.sim}.ReplyThrough(s.publicURL, s.Nodes[0], p.number, "STOP", "")
}

func (s *stopTrial) followLink(p *stopRecipient) {
	path := strings.TrimPrefix(s.requestsTo(p)[0].Unsubscribe, s.publicURL)
	s.mustPost(path, "application/x-www-form-urlencoded", "List-Unsubscribe=One-Click")
}

func (s *stopTrial) complain(p *stopRecipient) {
	s.RequireNoError(s.events.Post(s.Nodes[0], e2e.SendGridEvents("spamreport", p.first)))
}

func (s *stopTrial) suppress(p *stopRecipient) {
	s.mustPost("/v1/suppressions", "application/json", fmt.Sprintf(`{"recipient": %q}`, p.first.Recipient))
}

func (s *stopTrial) mustPost(path, contentType, body string) {
	s.t.Helper()
	res, err := testkit.Client.Post(s.Nodes[0].URL()+path, contentType, strings.NewReader(body))
	s.RequireNoError(err)
	defer res.Body.Close()
	if res.StatusCode/100 != 2 {
		s.t.Fatalf("POST %s: got %s", path, res.Status)
	}
}

func (s *stopTrial) killFirstNode() {
	s.Nodes[0].Kill()
	s.Nodes[0].Start()
}

func (s *stopTrial) crashPostgres() {
	s.RequireNoError(s.postgres.Immediate())
	s.RequireNoError(s.postgres.Restart())
}

func (s *stopTrial) flushRedis() {
	s.RequireNoError(s.redis.Flush())
}

// resume ends a pause. It retries, because the node may still be reconnecting to Postgres.
func (s *stopTrial) resume(id string) {
	s.t.Helper()
	testkit.Eventually(s.t, "the pause has ended", func() bool {
		res, err := s.Nodes[1].RequestJSON(http.MethodDelete, "/v1/pauses/"+id, "", &struct{}{})
		return err == nil && res.StatusCode == http.StatusOK
	})
}

func (s *stopTrial) requestsTo(p *stopRecipient) []simulate.Entry {
	return e2e.EffectsOf(s.sim, map[string]bool{e2e.AddressOf(s.sim, p.channel, p.number): true})
}

// checkProviderLog checks that the recipients who stopped got only their first message, and the others every message.
func (s *stopTrial) checkProviderLog() {
	s.t.Helper()
	for _, p := range s.people {
		want := p.deliveries
		if p.stop != nil {
			want = want[:1]
		}
		var got []string
		for _, e := range s.requestsTo(p) {
			got = append(got, e.Delivery)
		}
		if diff := cmp.Diff(want, got, cmpopts.SortSlices(strings.Compare)); diff != "" {
			s.t.Errorf("%s, %s: the provider's log differs (-want +got):\n%s", p.name, p.typ, diff)
		}
	}
}
