package recipients

import (
	"testing"
	"time"

	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

func TestQuietHours(t *testing.T) {
	t.Parallel()
	const from, to = time.Minute, 2 * time.Minute
	for _, order := range []string{"claim_first", "send_first"} {
		policy := deliverytest.QuietSecondMinute + "channels: [{channel: apns}]\nexpires_after: 1h\nretry: {max_attempts: 1, max_unknown: 1}\norder: " + order
		deliverytest.RunScenario(t, order+"/accepted by the ledger's clock", policy, func(s *deliverytest.Scenario) {
			got := s.Accept(deliverytest.NoteRequest("k"))
			if d := got.Fresh.Deliveries[0]; deliverytest.DescribeStates(got.Fresh) != "pending quiet_hours" || !d.NextAttemptAt.Equal(s.Start.Add(to)) {
				s.T.Errorf("accepted as %s until %v", d.Reason, d.NextAttemptAt)
			}
			if d := s.WaitEnded(got.ID); d.Attempts[0].Fence != 1 {
				s.T.Error("the delivery was leased during quiet hours")
			}
			s.WantCalls("k:shop", 10*time.Second)
		}, func(t *testing.T, c *delivery.Config) { deliverytest.WithClockOffset(t, to-10*time.Second)(c, nil) })
		deliverytest.RunScenario(t, order+"/retry", policy, func(s *deliverytest.Scenario) {
			s.ScriptResponses(deliverytest.RespondRetryAfter(from))
			id := s.Submit(deliverytest.NoteRequest("k"))
			time.Sleep(from + 30*time.Second)
			s.WantStates(id, "pending quiet_hours")
			s.WantEnd(id, "sent")
			s.WantCalls("k:shop k:shop", to)
		})
		deliverytest.RunScenario(t, order+"/starting while connecting", policy, func(s *deliverytest.Scenario) {
			time.Sleep(from - time.Second)
			s.ScriptResponses(deliverytest.RespondOK.ConnectingFor(2 * time.Second))
			s.WantEnd(s.Submit(deliverytest.NoteRequest("k")), "sent")
			s.WantCalls("k:shop", to)
		})
		deliverytest.RunScenario(t, order+"/redrive and expiry", policy, func(s *deliverytest.Scenario) {
			s.ScriptResponses(deliverytest.RespondBadContent)
			id := s.Submit(deliverytest.NoteRequest("k"))
			time.Sleep(from)
			if err := s.RedriveFirst(id); err != nil {
				s.T.Fatal(err)
			}
			short := deliverytest.NoteRequest("short")
			short.ExpiresAt = time.Now().Add(30 * time.Second)
			s.WantEnd(s.Submit(short), "expired too_late")
			s.WantEnd(id, "rejected bad_content, sent")
			s.WantCalls("k:shop k:shop", to)
		})
	}
}
