package crash

import (
	"fmt"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// Quiet hours survive a kill, and the request's time zone overrides the policy's.
func TestNodes_QuietHours(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	bin, sim := testkit.Binary(t, "faultpoint"), e2e.StartProviders(t)
	database, redis := e2e.LedgerDatabase(t), servertest.NewRedis(t)
	// Only a run with the measure build tag waits for the quiet hours to end.
	end := time.Now().UTC().Add(e2e.ByScale(time.Hour, 80*time.Second)).Truncate(time.Minute)
	dir := e2e.WriteInstallation(t, sim, 0, map[string]string{"note": fmt.Sprintf(
		"order: claim_first\nchannels: [{channel: apns}]\ndata: {text: {required: true}}\nexpires_after: 24h\nquiet_hours: {from: %q, to: %q, zone: UTC}\n",
		end.Add(-2*time.Hour).Format("15:04"), end.Format("15:04"))})
	c := e2e.NewCluster(t, bin, dir, 1, database, database, redis.URL())
	s := c.Nodes[0]
	asleep, awake := e2e.MessageTo(sim, "note", "apns", 1), e2e.MessageTo(sim, "note", "apns", 2)
	awake.TimeZone = "Asia/Tokyo"
	ids := []string{s.MustSend(asleep, false)}
	s.Kill()
	s.Start()
	s.AwaitFinished([]string{s.MustSend(awake, false)})
	if log := sim.Effects(); len(log) != 1 || log[0].Address != awake.Address() {
		t.Fatalf("the provider received %+v, want only the message for Tokyo", log)
	}
	if d := c.ReadNotifications(ids)[0].Deliveries[0]; d.Reason != notifier.ReasonQuietHours || d.NextAttemptAt == nil || !d.NextAttemptAt.Equal(end) {
		t.Errorf("waiting for %s until %v, want quiet_hours until %v", d.Reason, d.NextAttemptAt, end)
	}
	if e2e.Measured {
		time.Sleep(time.Until(end))
		s.AwaitFinished(ids)
		if log := e2e.EffectsOf(sim, asleep.Addresses()); len(log) != 1 || log[0].Time.Before(end) || log[0].Time.Sub(end) > 3*time.Second {
			t.Errorf("the provider received %+v, want one request within 3s of %v", log, end)
		}
	}
	c.CheckLedger()
}
