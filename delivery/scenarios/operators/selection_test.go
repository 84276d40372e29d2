package operators

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
	enginestore "github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/action"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// fakeSearchLedger wraps the real ledger with a search that returns the given IDs, two per page.
type fakeSearchLedger struct {
	*deliverytest.FaultyLedger
	mu    sync.Mutex
	ids   []notifier.ID // the newest first
	takes time.Duration
	asked []notifier.Search
	// faulty makes the ledger panic during an action.
	faulty bool
}

func (s *fakeSearchLedger) CancelMany(ctx context.Context, tenant string, ids []notifier.DeliveryID, by notifier.Cancellation) ([]action.Cancelled, error) {
	if s.faulty {
		panic("injected panic")
	}
	return s.FaultyLedger.CancelMany(ctx, tenant, ids, by)
}

func (s *fakeSearchLedger) Search(ctx context.Context, q notifier.Search) (notifier.Page, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.asked = append(s.asked, q)
	<-time.After(s.takes)
	rest := s.ids
	if !q.Before.IsZero() {
		rest = rest[slices.Index(rest, q.Before)+1:]
	}
	page := notifier.Page{}
	for _, id := range rest[:min(2, len(rest))] {
		n, err := s.Notification(ctx, q.Tenant, id)
		if err != nil {
			return page, err
		}
		if slices.ContainsFunc(n.Deliveries, func(d notifier.DeliveryState) bool { return q.Picks(&d) }) && (q.Type == "" || q.Type == n.Type) {
			page.IDs = append(page.IDs, id)
		}
	}
	if len(rest) > 2 {
		page.Next = rest[1]
	}
	return page, nil
}

// newSearchWorld returns a world in which alerts wait for an hour and nudges end as unknown.
func newSearchWorld(t *testing.T, alerts, nudges int) (*deliverytest.World, *fakeSearchLedger) {
	s := &fakeSearchLedger{}
	w := deliverytest.NewWorld(t, func(c *delivery.Config, _ map[string]string) {
		s.FaultyLedger = c.Ledger.Database().(*deliverytest.FaultyLedger)
		c.Ledger = enginestore.NewHandle(s)
	})
	w.Provider.Answer = deliverytest.ScriptResults(deliverytest.LostReply)
	for i := range alerts {
		req := deliverytest.NewRequest("alert", "a-"+deliverytest.NumberedKey(i))
		req.SendAt = time.Now().Add(time.Hour)
		s.ids = append(s.ids, w.Accept(req).ID)
	}
	for i := range nudges {
		s.ids = append(s.ids, acceptUnknown(w, "n-"+deliverytest.NumberedKey(i)).Notification)
	}
	slices.Reverse(s.ids)
	return w, s
}

func TestCancelAll(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, _ := newSearchWorld(t, 5, 1)
		by := notifier.Cancellation{Reason: notifier.ReasonOperator, By: "ann"}
		s := deliverytest.NewSelection(notifier.Filter{Type: "alert"})
		for _, dry := range []bool{true, false} {
			s.DryRun = dry
			got, err := w.Engine.CancelAll(t.Context(), s, by)
			w.WantActed(got, err, notifier.Acted{Done: 5})
		}
		got, err := w.Engine.CancelAll(t.Context(), s, by)
		w.WantActed(got, err, notifier.Acted{})
	})
}

// A panic in a bulk action fails the request but does not crash the process.
func TestCancelAll_Panic(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, ledger := newSearchWorld(t, 2, 0)
		ledger.faulty = true
		_, err := w.Engine.CancelAll(t.Context(), deliverytest.NewSelection(notifier.Filter{Type: "alert"}),
			notifier.Cancellation{Reason: notifier.ReasonOperator})
		if err == nil {
			t.Error("got no error")
		}
	})
}

// An address filter selects individual deliveries within a notification.
func TestCancelAll_ByAddress(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, s := newSearchWorld(t, 0, 0)
		req := deliverytest.NewRequest("alert", "two")
		req.SendAt = time.Now().Add(time.Hour)
		req.To[notifier.ChannelAPNs] = append(req.To[notifier.ChannelAPNs], notifier.Address{Value: "another"})
		s.ids = []notifier.ID{w.Accept(req).ID}
		got, err := w.Engine.CancelAll(t.Context(), deliverytest.NewSelection(notifier.Filter{Address: "another"}),
			notifier.Cancellation{Reason: notifier.ReasonCaller})
		w.WantActed(got, err, notifier.Acted{Done: 1})
		n, err := w.Engine.Notification(t.Context(), "default", s.ids[0])
		if err != nil || n.Deliveries[0].State != notifier.StatePending || n.Deliveries[1].State != notifier.StateCancelled {
			t.Errorf("got %+v, %v; want the second cancelled", n, err)
		}
	})
}

// One request can resolve and redrive by filter. Conflicts are counted with their reason.
func TestResolveAll_AndRedrive(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, s := newSearchWorld(t, 1, 3)
		sel := deliverytest.NewSelection(notifier.Filter{Type: "nudge"})
		said := notifier.Resolution{By: "ann"}
		got, err := w.Engine.ResolveAll(t.Context(), sel, said, &notifier.Redrive{By: "ann"})
		if err != nil || got.Refused != 3 || got.Done != 0 || len(got.Refusals) != 1 || got.Refusals[0].Count != 3 {
			t.Errorf("within the hour: got %+v, %v; want three refused, for one reason", got, err)
		}
		redrive, err := w.Engine.RedriveAll(t.Context(), sel, notifier.Redrive{By: "ann"})
		if err != nil || redrive.Refused != 3 || w.Provider.RequestCount() != 3 {
			t.Errorf("without a resolution: got %+v, %v, and %d requests; want three refused", redrive, err, w.Provider.RequestCount())
		}
		<-time.After(time.Hour)
		sel.DryRun = true
		got, err = w.Engine.ResolveAll(t.Context(), sel, said, &notifier.Redrive{By: "ann"})
		w.WantActed(got, err, notifier.Acted{Done: 3, Redriven: 3})
		sel.DryRun = false
		got, err = w.Engine.ResolveAll(t.Context(), sel, said, &notifier.Redrive{By: "ann"})
		w.WantActed(got, err, notifier.Acted{Done: 3, Redriven: 3})
		for _, id := range s.ids[:3] {
			if d := w.WaitDeliveries(id); len(d) != 2 || d[1].State != notifier.StateSent {
				t.Errorf("got %+v, want it sent again", d)
			}
		}
		got, err = w.Engine.ResolveAll(t.Context(), sel, said, &notifier.Redrive{By: "ann"})
		w.WantActed(got, err, notifier.Acted{Already: 3})
		redrive, err = w.Engine.RedriveAll(t.Context(), sel, notifier.Redrive{By: "ann"})
		w.WantActed(redrive, err, notifier.Acted{Already: 3})
	})
}

// A call that runs out of time returns a cursor, and the next call continues from it.
func TestCancelAll_ContinuesFromCursor(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, s := newSearchWorld(t, 7, 0)
		s.takes = 6 * time.Second
		sel := deliverytest.NewSelection(notifier.Filter{Type: "alert"})
		var done []int
		for more := true; more; more = sel.Cursor != "" {
			got, err := w.Engine.CancelAll(t.Context(), sel, notifier.Cancellation{Reason: notifier.ReasonCaller})
			if err != nil || len(done) > 10 {
				t.Fatalf("after %v: %v", done, err)
			}
			done, sel.Cursor = append(done, got.Done), got.Next
		}
		if diff := cmp.Diff([]int{4, 3}, done); diff != "" {
			t.Errorf("cancelled by each call (-want +got):\n%s", diff)
		}
	})
}

func TestSelections_Invalid(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, _ := newSearchWorld(t, 0, 0)
		_, err := w.Engine.CancelAll(t.Context(), deliverytest.NewSelection(notifier.Filter{State: notifier.StateSent}),
			notifier.Cancellation{Reason: notifier.ReasonCaller})
		wantField(t, err, notifier.CodeInvalid, "filter.state")
		for _, cursor := range []string{"x", "2", "-1", "0.", "0.ntf_x"} {
			s := deliverytest.NewSelection(notifier.Filter{})
			s.Cursor = cursor
			_, err := w.Engine.CancelAll(t.Context(), s, notifier.Cancellation{Reason: notifier.ReasonCaller})
			wantField(t, err, notifier.CodeInvalid, "cursor")
		}
	})
}

func wantField(t *testing.T, err error, code notifier.Code, field string) {
	t.Helper()
	var e *notifier.Error
	if !errors.As(err, &e) || e.Code != code || e.Field != field {
		t.Errorf("got %v, want %s for field %s", err, code, field)
	}
}
