package stores

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// Accept slows down when permit writes fall behind, so that deliveries can still be leased as they are stored. The
// added delay is limited.
func TestAccept_AtThePaceOfPermits(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const line, most = 40, 100 * time.Millisecond
		w := deliverytest.NewWorld(t, func(c *delivery.Config, _ map[string]string) { c.SoleOwner = false })
		answer := make(chan struct{})
		w.Ledger.SetFaults(func() error { <-answer; return nil }, nil)
		accept := func(n int) time.Duration {
			synctest.Wait() // until the earlier deliveries have requested their permits
			began := time.Now()
			w.Accept(deliverytest.NewRequest("nudge", deliverytest.NumberedKey(n)))
			return time.Since(began)
		}
		if took := accept(0); took != 0 {
			t.Errorf("accepted after %s with no permit pending, want no delay", took)
		}
		for i := range line {
			accept(1 + i)
		}
		if took := accept(line + 1); took != most {
			t.Errorf("accepted after %s with %d permits pending, want %s", took, line, most)
		}
		time.AfterFunc(most/2, func() { close(answer) })
		if took := accept(line + 2); took < most/2 || took >= most {
			t.Errorf("accepted after %s when permits resumed after %s, want shortly after that", took, most/2)
		}
	})
}
