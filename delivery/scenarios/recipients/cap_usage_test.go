package recipients

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/caps"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

type unreadableCaps struct{ delivery.Caps }

func (unreadableCaps) Usage(context.Context, []caps.Cap) ([]caps.Usage, error) {
	return nil, errors.New("connection refused")
}

func TestCapUsage(t *testing.T) {
	t.Parallel()
	const policy = "order: claim_first\nchannels: [{channel: apns}]\n" +
		"caps: [{name: each, per: [recipient, n], limit: 1, window: 2h}, {name: hourly, per: [recipient], limit: 5, window: 1h}]"
	q := notifier.CapQuery{Tenant: "default", Recipient: "u_1"}
	deliverytest.RunScenario(t, "counts", policy, func(s *deliverytest.Scenario) {
		frees := time.Now().Add(time.Hour)
		s.Submit(deliverytest.NoteRequest("a"))
		time.Sleep(5 * time.Second)
		s.Submit(deliverytest.NoteRequest("b"))
		got, err := s.Engine.CapUsage(s.T.Context(), q)
		if err != nil || len(got) != 2 || got[0].Count != nil || *got[1].Count != 2 || got[1].FreesAt.Sub(frees).Abs() > time.Second {
			s.T.Errorf("got %+v, %v; want no count for each, and 2 until %v for hourly", got, err, frees)
		}
	})
	deliverytest.RunScenario(t, "store unavailable", policy, func(s *deliverytest.Scenario) {
		if got, err := s.Engine.CapUsage(s.T.Context(), q); err == nil {
			s.T.Errorf("got %+v, want an error", got)
		}
	}, func(_ *testing.T, c *delivery.Config) { c.Caps = unreadableCaps{c.Caps} })
}
