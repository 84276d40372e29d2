package delivery_test

import (
	"testing"
	"time"

	"github.com/notifier/notifier/delivery"
)

const quietSecondMinute = "quiet_hours: {from: \"01:01\", to: \"01:02\", zone: Europe/Paris}\n"

func TestQuietHours(t *testing.T) {
	t.Parallel()
	const from, to = time.Minute, 2 * time.Minute
	for _, order := range []string{"claim_first", "send_first"} {
		policy := quietSecondMinute + "channels: [{channel: apns}]\nexpires_after: 1h\nretry: {max_attempts: 1, max_unknown: 1}\norder: " + order
		runScenario(t, order+"/accepted by the ledger's clock", policy, func(s *scenario) {
			got := s.accept(noteRequest("k"))
			if d := got.Fresh.Deliveries[0]; describeStates(got.Fresh) != "pending quiet_hours" || !d.NextAttemptAt.Equal(s.start.Add(to)) {
				s.t.Errorf("accepted as %s until %v", d.Reason, d.NextAttemptAt)
			}
			if d := s.waitEnded(got.ID); d.Attempts[0].Fence != 1 {
				s.t.Error("the delivery was leased during quiet hours")
			}
			s.wantCalls("k:shop", 10*time.Second)
		}, func(t *testing.T, c *delivery.Config) { withClockOffset(t, to-10*time.Second)(c, nil) })
		runScenario(t, order+"/retry", policy, func(s *scenario) {
			s.scriptResponses(respondRetryAfter(from))
			id := s.send(noteRequest("k"))
			time.Sleep(from + 30*time.Second)
			s.wantStates(id, "pending quiet_hours")
			s.wantEnd(id, "sent")
			s.wantCalls("k:shop k:shop", to)
		})
		runScenario(t, order+"/starting while connecting", policy, func(s *scenario) {
			time.Sleep(from - time.Second)
			s.scriptResponses(respondOK.connectingFor(2 * time.Second))
			s.wantEnd(s.send(noteRequest("k")), "sent")
			s.wantCalls("k:shop", to)
		})
		runScenario(t, order+"/redrive and expiry", policy, func(s *scenario) {
			s.scriptResponses(respondBadContent)
			id := s.send(noteRequest("k"))
			time.Sleep(from)
			if err := s.redriveFirst(id); err != nil {
				s.t.Fatal(err)
			}
			short := noteRequest("short")
			short.ExpiresAt = time.Now().Add(30 * time.Second)
			s.wantEnd(s.send(short), "expired too_late")
			s.wantEnd(id, "rejected bad_content, sent")
			s.wantCalls("k:shop k:shop", to)
		})
	}
}
