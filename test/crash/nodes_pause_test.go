package crash

import (
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// A pause applies on every node, survives a kill of all nodes, and affects no other type. With the measure
// tag, it must also apply within two seconds and add no latency.
func TestNodes_PauseOfOneType(t *testing.T) {
	e2e.RequireFullRun(t)
	e2e.ParallelUnlessMeasured(t)
	rounds, calm, every := e2e.ByScale(1, 5), e2e.ByScale(time.Second, 10*time.Second), e2e.ByScale(100*time.Millisecond, 10*time.Millisecond)
	sim := e2e.StartProviders(t)
	policies := map[string]string{
		"held":  e2e.QuickPolicy(notifier.OrderClaimFirst, 0),
		"brief": strings.Replace(e2e.QuickPolicy(notifier.OrderSendFirst, 0), "expires_after: 1h", "expires_after: 2s", 1),
		"open":  e2e.QuickPolicy(notifier.OrderSendFirst, 0),
	}
	for typ, p := range policies { // take over a killed node's deliveries quickly
		policies[typ] = strings.Replace(p, "lease: 2m", "lease: 4s", 1)
	}
	dir := e2e.WriteInstallation(t, sim, 0, policies)
	database := e2e.LedgerDatabase(t)
	c := e2e.NewCluster(t, testkit.Binary(t), dir, chaosNodes, database, database, servertest.SharedRedis(t).URL())
	f := e2e.NewFlood(c, sim, "apns")
	f.Start("held", every, 1_000_000)
	f.Start("brief", 100*time.Millisecond, 2_000_000)
	f.Start("open", every, 3_000_000)

	var free, paused, silent []e2e.Span
	for round := range rounds {
		<-time.After(e2e.ByScale(0, 2*time.Second)) // let the startup or the last backlog pass
		began := time.Now()
		<-time.After(calm)
		free = append(free, e2e.Span{From: began, To: time.Now()})
		pauses := []string{c.PauseType(t, "held"), c.PauseType(t, "brief")}
		answered := time.Now()
		c.AwaitPauses(t, len(pauses))
		known := time.Now()
		<-time.After(max(calm, 3*time.Second)) // long enough for "brief" to expire
		paused = append(paused, e2e.Span{From: answered, To: time.Now()})
		if round == rounds-1 {
			<-time.After(time.Second) // let the measured requests finish before the kill
			c.EachNode(func(s *e2e.Server) { s.Kill() })
			c.EachNode(func(s *e2e.Server) { s.Start() })
			<-time.After(e2e.ByScale(time.Second, 3*time.Second))
			f.End(t)
		}
		silent = append(silent, e2e.Span{From: e2e.ByScale(known, answered.Add(2*time.Second)), To: time.Now()})
		for _, id := range pauses {
			c.ResumePause(t, id)
		}
	}
	c.AwaitAllFinished()
	entries := sim.Effects()
	checkNothingSentWhilePaused(t, f, entries, silent)
	checkFlood(t, c, f, entries)
	var heldWas, heldIs, openWas, openIs, sentWas, sentIs []time.Duration
	for i := range free {
		heldWas, heldIs = append(heldWas, e2e.AcceptP99(f.SentDuring("held", free[i]))), append(heldIs, e2e.AcceptP99(f.SentDuring("held", paused[i])))
		openWas, openIs = append(openWas, e2e.AcceptP99(f.SentDuring("open", free[i]))), append(openIs, e2e.AcceptP99(f.SentDuring("open", paused[i])))
		sentWas, sentIs = append(sentWas, e2e.P99(e2e.ProviderLatencies(entries, f.SentDuring("open", free[i])))), append(sentIs, e2e.P99(e2e.ProviderLatencies(entries, f.SentDuring("open", paused[i]))))
	}
	e2e.CheckLatencyRatio(t, "acceptance of the paused type, 99th percentile", heldWas, heldIs)
	e2e.CheckLatencyRatio(t, "acceptance of another type, 99th percentile", openWas, openIs)
	e2e.CheckLatencyRatio(t, "another type from request to provider, 99th percentile", sentWas, sentIs)
	c.CheckLedger()
}

// checkNothingSentWhilePaused checks that no message of a paused type reached the provider during a pause. Without the
// measure tag, it considers only messages submitted after every node had loaded the pause, because an earlier
// request can be slow.
func checkNothingSentWhilePaused(t *testing.T, f *e2e.Flood, entries []simulate.Entry, silent []e2e.Span) {
	t.Helper()
	sentAt := map[int]time.Time{}
	for _, s := range f.Sent {
		sentAt[s.N] = s.At
	}
	for _, e := range entries {
		for _, s := range silent {
			if typ := messageTypeOfAddress(e.Address); typ != "open" && s.Has(e.Time) && (e2e.Measured || s.Has(sentAt[e2e.RecipientNumberOf(e.Address)])) {
				t.Errorf("a message of %s was sent %s after the pause held", typ, e.Time.Sub(s.From))
			}
		}
	}
}

// messageTypeOfAddress returns the message type that a generated address belongs to.
func messageTypeOfAddress(address string) string {
	return []string{"", "held", "brief", "open"}[e2e.RecipientNumberOf(address)/1_000_000]
}

// checkFlood checks against the providers' log that every generated message was sent once or expired unsent.
func checkFlood(t *testing.T, c *e2e.Cluster, f *e2e.Flood, entries []simulate.Entry) {
	t.Helper()
	var ids []string
	for _, s := range f.Sent {
		ids = append(ids, s.ID)
	}
	notes := c.ReadNotifications(ids)
	for _, b := range e2e.CheckLog(entries, notes) {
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
