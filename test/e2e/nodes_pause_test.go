package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// A pause applies on every node, survives a kill of all nodes, and affects no other type. With the measure
// tag, it must also apply within two seconds and add no latency.
func TestNodes_PauseOfOneType(t *testing.T) {
	requireFullRun(t)
	parallelUnlessMeasured(t)
	rounds, calm, every := byScale(1, 5), byScale(time.Second, 10*time.Second), byScale(100*time.Millisecond, 10*time.Millisecond)
	sim := startProviders(t)
	policies := map[string]string{
		"held":  quickPolicy(notifier.OrderClaimFirst, 0),
		"brief": strings.Replace(quickPolicy(notifier.OrderSendFirst, 0), "expires_after: 1h", "expires_after: 2s", 1),
		"open":  quickPolicy(notifier.OrderSendFirst, 0),
	}
	for typ, p := range policies { // take over a killed node's deliveries quickly
		policies[typ] = strings.Replace(p, "lease: 2m", "lease: 4s", 1)
	}
	dir := writeInstallation(t, sim, 0, policies)
	database := ledgerDatabase(t)
	c := newCluster(t, testkit.Binary(t), dir, chaosNodes, database, database, servertest.SharedRedis(t).URL())
	f := newFlood(c, sim, "apns")
	f.start("held", every, 1_000_000)
	f.start("brief", 100*time.Millisecond, 2_000_000)
	f.start("open", every, 3_000_000)

	var free, paused, silent []span
	for round := range rounds {
		<-time.After(byScale(0, 2*time.Second)) // let the startup or the last backlog pass
		began := time.Now()
		<-time.After(calm)
		free = append(free, span{began, time.Now()})
		pauses := []string{c.pauseType(t, "held"), c.pauseType(t, "brief")}
		answered := time.Now()
		c.awaitPauses(t, len(pauses))
		known := time.Now()
		<-time.After(max(calm, 3*time.Second)) // long enough for "brief" to expire
		paused = append(paused, span{answered, time.Now()})
		if round == rounds-1 {
			<-time.After(time.Second) // let the measured requests finish before the kill
			c.eachNode(func(s *server) { s.kill() })
			c.eachNode(func(s *server) { s.start() })
			<-time.After(byScale(time.Second, 3*time.Second))
			f.end(t)
		}
		silent = append(silent, span{byScale(known, answered.Add(2*time.Second)), time.Now()})
		for _, id := range pauses {
			c.resumePause(t, id)
		}
	}
	c.awaitAllFinished()
	entries := sim.Effects()
	checkNothingSentWhilePaused(t, f, entries, silent)
	checkFlood(t, c, f, entries)
	var heldWas, heldIs, openWas, openIs, sentWas, sentIs []time.Duration
	for i := range free {
		heldWas, heldIs = append(heldWas, acceptP99(f.sentDuring("held", free[i]))), append(heldIs, acceptP99(f.sentDuring("held", paused[i])))
		openWas, openIs = append(openWas, acceptP99(f.sentDuring("open", free[i]))), append(openIs, acceptP99(f.sentDuring("open", paused[i])))
		sentWas, sentIs = append(sentWas, p99(providerLatencies(entries, f.sentDuring("open", free[i])))), append(sentIs, p99(providerLatencies(entries, f.sentDuring("open", paused[i]))))
	}
	checkLatencyRatio(t, "acceptance of the paused type, 99th percentile", heldWas, heldIs)
	checkLatencyRatio(t, "acceptance of another type, 99th percentile", openWas, openIs)
	checkLatencyRatio(t, "another type from request to provider, 99th percentile", sentWas, sentIs)
	c.checkLedger()
}

// checkNothingSentWhilePaused checks that no message of a paused type reached the provider during a pause. Without the
// measure tag, it considers only messages submitted after every node had loaded the pause, because an earlier
// request can be slow.
func checkNothingSentWhilePaused(t *testing.T, f *flood, entries []simulate.Entry, silent []span) {
	t.Helper()
	sentAt := map[int]time.Time{}
	for _, s := range f.sent {
		sentAt[s.n] = s.at
	}
	for _, e := range entries {
		for _, s := range silent {
			if typ := messageTypeOfAddress(e.Address); typ != "open" && s.has(e.Time) && (measured || s.has(sentAt[recipientNumberOf(e.Address)])) {
				t.Errorf("a message of %s was sent %s after the pause held", typ, e.Time.Sub(s.from))
			}
		}
	}
}

// messageTypeOfAddress returns the message type that a generated address belongs to.
func messageTypeOfAddress(address string) string {
	return []string{"", "held", "brief", "open"}[recipientNumberOf(address)/1_000_000]
}

// checkFlood checks against the providers' log that every generated message was sent once or expired unsent.
func checkFlood(t *testing.T, c *cluster, f *flood, entries []simulate.Entry) {
	t.Helper()
	var ids []string
	for _, s := range f.sent {
		ids = append(ids, s.id)
	}
	notes := c.readNotifications(ids)
	for _, b := range checkLog(entries, notes) {
		t.Error(b)
	}
	expired := 0
	for i := range notes {
		switch n := &notes[i]; {
		case n.State == notifier.StateExpired && n.Type == "brief":
			expired++
		case n.State != notifier.StateSent:
			t.Errorf("%s: got %s, want sent", n.Key, n.State)
		}
	}
	t.Logf("%d messages, %d of them expired while they were paused", len(notes), expired)
	if expired == 0 {
		t.Error("nothing expired while it was paused")
	}
}

// awaitPauses waits until every node has loaded exactly n pauses.
func (c *cluster) awaitPauses(t *testing.T, n int) {
	t.Helper()
	for _, s := range c.nodes {
		testkit.Eventually(t, fmt.Sprintf("a node knows of %d pauses", n), func() bool { return int(s.metric("notifier_pauses")) == n })
	}
}

// pauseType pauses a type through the first node, and returns the pause's ID.
func (c *cluster) pauseType(t *testing.T, typ string) string {
	t.Helper()
	body, err := json.Marshal(map[string]string{"type": typ, "why": "a test"})
	if err != nil {
		t.Fatal(err)
	}
	res, err := testkit.Client.Post(c.nodes[0].url()+"/v1/pauses", "application/json", bytes.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	var p notifier.Pause
	if err := json.NewDecoder(res.Body).Decode(&p); err != nil || p.ID == "" {
		t.Fatalf("pause: %s, %v", res.Status, err)
	}
	return p.ID
}

// resumePause ends a pause through the last node.
func (c *cluster) resumePause(t *testing.T, id string) {
	t.Helper()
	req, err := http.NewRequest(http.MethodDelete, c.nodes[len(c.nodes)-1].url()+"/v1/pauses/"+id, nil)
	if err != nil {
		t.Fatal(err)
	}
	res, err := testkit.Client.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if res.StatusCode/100 != 2 {
		t.Fatalf("resume: %s", res.Status)
	}
}

func (c *cluster) listPauses(t *testing.T) []notifier.Pause {
	t.Helper()
	res, err := testkit.Client.Get(c.nodes[0].url() + "/v1/pauses")
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	var body struct {
		Pauses []notifier.Pause `json:"pauses"`
	}
	if err := json.NewDecoder(res.Body).Decode(&body); err != nil {
		t.Fatalf("pauses: %s, %v", res.Status, err)
	}
	return body.Pauses
}
