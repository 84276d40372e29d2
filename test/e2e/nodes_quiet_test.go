package e2e

import (
	"fmt"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// Quiet hours survive a kill, and the request's time zone overrides the policy's.
func TestNodes_QuietHours(t *testing.T) {
	requireFullRun(t)
	t.Parallel()
	bin, sim := testkit.Binary(t, "faultpoint"), startProviders(t)
	database, redis := ledgerDatabase(t), servertest.NewRedis(t)
	// Only a run with the measure build tag waits for the quiet hours to end.
	end := time.Now().UTC().Add(byScale(time.Hour, 80*time.Second)).Truncate(time.Minute)
	dir := writeInstallation(t, sim, 0, map[string]string{"note": fmt.Sprintf(
		"order: claim_first\nchannels: [{channel: apns}]\ndata: {text: {required: true}}\nexpires_after: 24h\nquiet_hours: {from: %q, to: %q, zone: UTC}\n",
		end.Add(-2*time.Hour).Format("15:04"), end.Format("15:04"))})
	c := newCluster(t, bin, dir, 1, database, database, redis.URL())
	s := c.nodes[0]
	asleep, awake := messageTo(sim, "note", "apns", 1), messageTo(sim, "note", "apns", 2)
	awake.TimeZone = "Asia/Tokyo"
	ids := []string{s.mustSend(asleep, false)}
	s.kill()
	s.start()
	s.awaitFinished([]string{s.mustSend(awake, false)})
	if log := sim.Effects(); len(log) != 1 || log[0].Address != awake.address() {
		t.Fatalf("the provider received %+v, want only the message for Tokyo", log)
	}
	if d := c.readNotifications(ids)[0].Deliveries[0]; d.Reason != notifier.ReasonQuietHours || d.NextAttemptAt == nil || !d.NextAttemptAt.Equal(end) {
		t.Errorf("waiting for %s until %v, want quiet_hours until %v", d.Reason, d.NextAttemptAt, end)
	}
	if measured {
		time.Sleep(time.Until(end))
		s.awaitFinished(ids)
		if log := effectsOf(sim, asleep.addresses()); len(log) != 1 || log[0].Time.Before(end) || log[0].Time.Sub(end) > 3*time.Second {
			t.Errorf("the provider received %+v, want one request within 3s of %v", log, end)
		}
	}
	c.checkLedger()
}
