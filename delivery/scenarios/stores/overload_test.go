package stores

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/engine/request"
	enginestore "github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// gatedLedger makes each commit of the type "nudge" wait for a value from gate.
type gatedLedger struct {
	*deliverytest.FaultyLedger
	gate chan struct{}
}

func (l gatedLedger) Accept(ctx context.Context, intents []ledger.Intent) ([]ledger.Stored, error) {
	if intents[0].Type == "nudge" {
		<-l.gate
	}
	return l.FaultyLedger.Accept(ctx, intents)
}

// gatedKind makes each render that starts while slow is set wait for a value from gate.
type gatedKind struct {
	channels.Kind
	slow *atomic.Bool
	gate chan struct{}
}

func (k gatedKind) Prepare(fields map[string]any) (notifier.Content, error) {
	if k.slow.Load() {
		<-k.gate
	}
	return k.Kind.Prepare(fields)
}

// laggingWorld has a gatedLedger and a gatedKind.
type laggingWorld struct {
	*deliverytest.World
	gate        chan struct{}
	slowRenders atomic.Bool
	keys        int
}

// responses counts the results of a group of requests.
type responses struct{ accepted, overloaded atomic.Int64 }

func runGated(t *testing.T, test func(*laggingWorld)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &laggingWorld{gate: make(chan struct{})}
		w.World = deliverytest.NewWorld(t, deliverytest.WithPolicy("code", deliverytest.DefaultPolicies["alert"]+"priority: high\n"),
			func(c *delivery.Config, _ map[string]string) {
				c.Ledger = enginestore.NewHandle(gatedLedger{c.Ledger.Database().(*deliverytest.FaultyLedger), w.gate})
				c.Kinds[notifier.ChannelAPNs] = gatedKind{c.Kinds[notifier.ChannelAPNs], &w.slowRenders, w.gate}
			})
		test(w)
	})
}

// runLagging starts with one commit in progress and a notification that has waited too long for the next.
func runLagging(t *testing.T, test func(*laggingWorld)) {
	runGated(t, func(w *laggingWorld) {
		ctx, disconnect := context.WithCancel(w.T.Context())
		committing := w.offer(ctx, "nudge", 1)
		queued := w.offer(ctx, "nudge", 1)
		disconnect()
		time.Sleep(100 * time.Millisecond)
		test(w)
		w.wantResponses("committing when its caller left", committing, 1, 0)
		w.wantResponses("rendered when its caller left", queued, 1, 0)
	})
}

// offer starts n requests, one per microsecond. They are scheduled for later, because sending is not under test.
func (w *laggingWorld) offer(ctx context.Context, typ string, n int) *responses {
	got := new(responses)
	for range n {
		w.keys++
		req := deliverytest.NewRequest(typ, fmt.Sprint(w.keys))
		req.SendAt = time.Now().Add(time.Hour)
		go func() {
			_, err := w.Engine.Accept(ctx, req)
			e, _ := errors.AsType[*notifier.Error](err)
			switch {
			case err == nil:
				got.accepted.Add(1)
			case e != nil && e.Code == notifier.CodeOverloaded && e.Details["retry_after"] == time.Second:
				got.overloaded.Add(1)
			default:
				w.T.Errorf("got %v, want success or overloaded with a retry delay", err)
			}
		}()
		time.Sleep(time.Microsecond)
	}
	return got
}

func (w *laggingWorld) wantResponses(what string, got *responses, accepted, overloaded int64) {
	w.T.Helper()
	synctest.Wait()
	if got.accepted.Load() != accepted || got.overloaded.Load() != overloaded {
		w.T.Errorf("%s: %d accepted and %d overloaded, want %d and %d", what, got.accepted.Load(), got.overloaded.Load(), accepted, overloaded)
	}
}

// The ledger is blocked while the rejections arrive, so they cannot have looked for a replay.
func TestOverload_RejectsTheExcess(t *testing.T) {
	runGated(t, func(w *laggingWorld) {
		ctx := w.T.Context()
		w.slowRenders.Store(true)
		items := w.offer(request.WithBatch(ctx), "nudge", 10)
		w.slowRenders.Store(false)
		burst := w.offer(ctx, "nudge", 260)
		time.Sleep(1900 * time.Millisecond)
		w.wantResponses("before the timeout", burst, 0, 0)
		time.Sleep(200 * time.Millisecond)
		w.wantResponses("after the timeout", burst, 0, 244)

		next := w.offer(ctx, "nudge", 5)
		w.wantResponses("high priority", w.offer(ctx, "code", 20), 20, 0)
		time.Sleep(300 * time.Millisecond)
		w.wantResponses("just after a rejection", next, 0, 5)

		time.Sleep(time.Second)
		later := w.offer(ctx, "nudge", 5)
		time.Sleep(time.Second)
		close(w.gate)
		w.wantResponses("a second after the last rejection", later, 5, 0)
		w.wantResponses("the burst", burst, 16, 244)
		w.wantResponses("batch items", items, 10, 0)
	})
}

// A fan-out in progress does not make the other traffic heavy.
func TestOverload_AbsorbsAStallUnderLightTraffic(t *testing.T) {
	runLagging(t, func(w *laggingWorld) {
		items := w.offer(request.WithBatch(w.T.Context()), "nudge", 160)
		singles := w.offer(w.T.Context(), "nudge", 400)
		time.Sleep(8 * time.Second)
		close(w.gate)
		w.wantResponses("single sends", singles, 400, 0)
		w.wantResponses("batch items", items, 160, 0)
	})
}

func TestOverload_DropsRequestsWhoseCallerLeft(t *testing.T) {
	runLagging(t, func(w *laggingWorld) {
		ctx, disconnect := context.WithCancel(w.T.Context())
		abandoned := w.offer(ctx, "nudge", 20)
		disconnect()
		w.wantResponses("abandoned", abandoned, 0, 20)
		close(w.gate)
		w.wantResponses("afterwards", w.offer(w.T.Context(), "nudge", 1), 1, 0)
	})
}
