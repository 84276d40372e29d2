package crash

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/url"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// shortReceiptWait is the give_up_after of the type "short". That of "long" outlasts the test, so only a receipt ends its wait.
const shortReceiptWait = 2 * time.Second

// smsFate is a message type, and the last status that the provider reports for its SMS.
type smsFate struct{ typ, status string }

var smsFates = []smsFate{
	{"long", "delivered"}, {"long", "undelivered 30003"},
	{"short", "delivered"}, {"short", "undelivered 30003"}, {"short", "sent"}, {"short", "none"},
}

// Three nodes send codes by SMS, with email as the fallback. Each round kills the node that is sending it, while earlier
// rounds wait for their receipts. At the end, all nodes are killed at once.
func TestNodes_AwaitReceiptUnderKills(t *testing.T) {
	t.Parallel()
	rounds, perRound := e2e.SampleOrAll(3, 24), 2*len(smsFates)
	sim := e2e.StartProviders(t)
	c, callbacks := startReceiptCluster(t, sim, rounds+1)

	messages := make([]e2e.Message, rounds*perRound)
	var faults []simulate.Fault
	for i := range messages {
		fate := smsFates[i%len(smsFates)]
		messages[i] = e2e.MessageTo(sim, fate.typ, "sms", i)
		maps.Copy(messages[i].To, e2e.AddressesFor(sim, "email", i))
		faults = append(faults, simulate.Fault{Channel: "sms", Address: e2e.AddressOf(sim, "sms", i), Kind: simulate.FaultReceipt, Reason: fate.status})
	}
	sim.SetFaults(faults)

	posted := make([]time.Time, rounds)
	for round := range rounds {
		node := c.Nodes[round%len(c.Nodes)]
		posted[round] = time.Now()
		node.MustSendBatch(messages[round*perRound:][:perRound])
		time.Sleep(rand.N(40 * time.Millisecond))
		node.Kill()
		node.Start()
	}
	c.EachNode((*e2e.Server).Kill)
	c.EachNode((*e2e.Server).Start)
	c.AwaitAllFinished()

	var fallbacks, extraCopies int
	for i := range messages {
		fate, number := smsFates[i%len(smsFates)], e2e.AddressOf(sim, "sms", i)
		texts := e2e.EffectsOf(sim, map[string]bool{number: true})
		emails := e2e.EffectsOf(sim, map[string]bool{e2e.AddressOf(sim, "email", i): true})
		earliestDeadline := posted[i/perRound].Add(shortReceiptWait)
		confirmed := callbacks.confirmedAt(number)
		var problem string
		switch fellBack := e2e.CountEffects(emails) > 0; {
		case !fellBack && (fate.status != "delivered" || e2e.CountEffects(texts) == 0):
			problem = "no email followed an unconfirmed SMS"
		case !fellBack:
		case fate.status == "delivered" && (fate.typ == "long" || !confirmed.IsZero() && confirmed.Before(earliestDeadline)):
			problem = "the email was sent despite a timely receipt"
		case fate.status != "undelivered 30003" && emails[0].Time.Before(earliestDeadline):
			problem = "the email did not wait for the receipt"
		}
		if problem != "" {
			t.Errorf("message %d %v: %s: got the SMS %+v and the emails %+v", i, fate, problem, texts, emails)
		}
		fallbacks += min(len(emails), 1)
		extraCopies += max(len(texts)-1, 0) + max(len(emails)-1, 0)
	}
	kills := rounds + len(c.Nodes)
	t.Logf("%d codes, %d kills, %d fallbacks, %d extra copies", len(messages), kills, fallbacks, extraCopies)
	if limit := kills * 2 * receiptClusterInFlight; extraCopies > limit {
		t.Errorf("got %d extra copies, but the kills can have interrupted only %d requests", extraCopies, limit)
	}
	c.CheckLedger()
}

// receiptClusterInFlight is the max_in_flight of the SMS and email accounts, which limits what one kill can duplicate.
const receiptClusterInFlight = 2

// startReceiptCluster starts three nodes that get Twilio's callbacks through a balancer. kills is how often one delivery
// can be interrupted.
func startReceiptCluster(t *testing.T, sim *simulate.Server, kills int) (*e2e.Cluster, *callbackBalancer) {
	policy := func(wait time.Duration) string {
		return e2e.OutlastKills(e2e.QuickRetries, kills) + fmt.Sprintf("order: send_first\nlease: 3s\nroute: first\nchannels:\n"+
			"  - {channel: sms, template: note, give_up_after: %s, await_receipt: true}\n"+
			"  - {channel: email, template: note, send_timeout: 1m}\n", wait)
	}
	dir := e2e.WriteInstallation(t, sim, receiptClusterInFlight, map[string]string{"short": policy(shortReceiptWait), "long": policy(20 * time.Minute)})
	e2e.AddSMS(t, dir, sim)
	e2e.ReplaceInConfig(t, dir, "{provider: twilio,", fmt.Sprintf("{provider: twilio, max_in_flight: %d,", receiptClusterInFlight))
	b := &callbackBalancer{t: t, confirmed: map[string]time.Time{}}
	public := httptest.NewUnstartedServer(b)
	t.Cleanup(public.Close)
	e2e.ReplaceInConfig(t, dir, "channels:\n", "public_url: http://"+public.Listener.Addr().String()+"\nchannels:\n")
	database := e2e.LedgerDatabase(t)
	c := e2e.NewCluster(t, testkit.Binary(t), dir, 3, database, database, servertest.SharedRedis(t).URL())
	b.nodes = c.Nodes
	public.Start()
	return c, b
}

// callbackBalancer passes each callback to random nodes until one acknowledges it.
type callbackBalancer struct {
	t     *testing.T
	nodes []*e2e.Server

	mu sync.Mutex
	// confirmed holds when the first "delivered" callback for each number was acknowledged.
	confirmed map[string]time.Time
}

func (b *callbackBalancer) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return // the provider is shutting down
	}
	for !b.forward(r, body) {
		select {
		case <-b.t.Context().Done():
			return
		case <-time.After(10 * time.Millisecond):
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if form, _ := url.ParseQuery(string(body)); form.Get("MessageStatus") == "delivered" && b.confirmed[form.Get("To")].IsZero() {
		b.confirmed[form.Get("To")] = time.Now()
	}
}

// forward reports whether a node has acknowledged the callback.
func (b *callbackBalancer) forward(r *http.Request, body []byte) bool {
	base := b.nodes[rand.N(len(b.nodes))].URL()
	req, err := http.NewRequestWithContext(b.t.Context(), r.Method, base+r.URL.RequestURI(), bytes.NewReader(body))
	if base == "" || err != nil {
		return false
	}
	req.Header = r.Header.Clone()
	res, err := testkit.Client.Do(req)
	if err != nil {
		return false
	}
	defer res.Body.Close()
	return res.StatusCode/100 == 2
}

func (b *callbackBalancer) confirmedAt(number string) time.Time {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.confirmed[number]
}
