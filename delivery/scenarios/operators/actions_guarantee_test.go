package operators

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	enginestore "github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// interceptedLedger runs a hook after each search, and can fail reads.
type interceptedLedger struct {
	*deliverytest.FaultyLedger
	afterSearch func()
	unreadable  atomic.Bool
}

func (l *interceptedLedger) install(c *delivery.Config, _ map[string]string) {
	l.FaultyLedger = c.Ledger.Database().(*deliverytest.FaultyLedger)
	c.Ledger = enginestore.NewHandle(l)
}

func (l *interceptedLedger) Search(ctx context.Context, s notifier.Search) (notifier.Page, error) {
	if l.afterSearch != nil {
		defer l.afterSearch()
	}
	return l.FaultyLedger.Search(ctx, s)
}

func (l *interceptedLedger) Notification(ctx context.Context, tenant string, id notifier.ID) (*notifier.Notification, error) {
	if l.unreadable.Load() {
		return nil, errors.New("connection refused")
	}
	return l.FaultyLedger.Notification(ctx, tenant, id)
}

func TestCancelAll_DeliveryChangesStateAfterTheSearch(t *testing.T) {
	t.Parallel()
	throttled := channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonThrottled, RetryAfter: time.Minute}
	for name, tc := range map[string]struct {
		state  notifier.State
		result channels.Result
		want   notifier.Acted
	}{
		"back to pending":           {"", throttled, notifier.Acted{Done: 1}},
		"back to pending, by state": {notifier.StatePending, throttled, notifier.Acted{Done: 1}},
		"sent":                      {"", deliverytest.NewResult(notifier.OutcomeSent, ""), notifier.Acted{Refused: 1}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				respond := make(chan struct{})
				l := &interceptedLedger{afterSearch: sync.OnceFunc(func() {
					time.Sleep(time.Millisecond)
					close(respond)
					time.Sleep(100 * time.Millisecond)
				})}
				w := deliverytest.NewWorld(t, l.install)
				w.Provider.Answer = func(context.Context, int, *channels.Call) channels.Result {
					<-respond
					return tc.result
				}
				w.Accept(deliverytest.NewRequest("nudge", "k"))
				<-w.Provider.Seen
				got, err := w.Engine.CancelAll(t.Context(), deliverytest.NewSelection(notifier.Filter{State: tc.state}),
					notifier.Cancellation{Reason: notifier.ReasonOperator})
				w.WantActed(got, err, tc.want)
				time.Sleep(3 * time.Minute)
				if n := w.Provider.RequestCount(); n != 1 {
					t.Errorf("the provider received %d requests, want 1", n)
				}
			})
		})
	}
}

func TestDefaultTimeRange_IncludesUnfinishedDeliveries(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t, deliverytest.WithPolicy("nudge", deliverytest.DefaultPolicies["nudge"]+"dedupe_window: 2000h\n"))
		scheduled := deliverytest.NewRequest("nudge", "scheduled")
		scheduled.SendAt = time.Now().Add(2 * calls.DefaultSearchRange)
		w.Accept(scheduled)
		w.WaitEnded(w.Accept(deliverytest.NewRequest("nudge", "old")).ID)
		w.Stop()
		time.Sleep(calls.DefaultSearchRange + time.Hour)
		w = deliverytest.OpenWorld(t, w.Path)
		w.WaitEnded(w.Accept(deliverytest.NewRequest("nudge", "new")).ID)

		service := &calls.Service{Config: calls.Config{Backend: w.Engine}}
		who := &calls.Caller{Tenant: "default"}
		for _, tc := range []struct {
			filter notifier.Filter
			want   []string
		}{
			{notifier.Filter{}, []string{"new", "scheduled"}},
			{notifier.Filter{Recipient: "u_1"}, []string{"new", "scheduled"}},
			{notifier.Filter{Type: "nudge"}, []string{"new", "scheduled"}},
			{notifier.Filter{State: notifier.StatePending}, []string{"scheduled"}},
			{notifier.Filter{State: notifier.StateSent}, []string{"new"}},
			{notifier.Filter{Since: time.Now().Add(-time.Hour)}, []string{"new"}},
		} {
			for _, limit := range []int{1, 10} {
				var keys []string
				for cursor, more := "", true; more && len(keys) < 9; more = cursor != "" {
					page, err := service.Search(t.Context(), who, cursor, notifier.Search{Filter: tc.filter, Limit: limit})
					if err != nil {
						t.Fatal(err)
					}
					for _, n := range page.Notifications {
						keys = append(keys, n.Key)
					}
					cursor = page.Next
				}
				if !slices.Equal(keys, tc.want) {
					t.Errorf("%+v, limit %d: found %v, want %v", tc.filter, limit, keys, tc.want)
				}
			}
		}
		got, err := service.CancelAll(t.Context(), who, &calls.ActionParams{Filter: &notifier.Filter{Recipient: "u_1"}})
		w.WantActed(got, err, notifier.Acted{Done: 1})
	})
}

func TestRedriveAll_SkipsItsOwnOutput(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t, deliverytest.WithPolicy("alert", deliverytest.DefaultPolicies["alert"]+"unknown: stop\n"))
		w.Provider.Answer = deliverytest.ScriptResults(deliverytest.LostReply, deliverytest.LostReply, deliverytest.LostReply, deliverytest.LostReply)
		id := w.Accept(deliverytest.NewRequest("alert", "k")).ID
		w.WaitDeliveries(id)
		s := deliverytest.NewSelection(notifier.Filter{})
		redrive := func(want notifier.Acted, requests int) {
			t.Helper()
			got, err := w.Engine.RedriveAll(t.Context(), s, notifier.Redrive{})
			w.WantActed(got, err, want)
			if w.WaitDeliveries(id); w.Provider.RequestCount() != requests {
				t.Errorf("the provider received %d requests, want %d", w.Provider.RequestCount(), requests)
			}
		}
		redrive(notifier.Acted{Done: 1}, 2)
		redrive(notifier.Acted{Already: 1, Skipped: 1}, 2)
		got, err := w.Engine.ResolveAll(t.Context(), s, notifier.Resolution{Force: true}, &notifier.Redrive{})
		w.WantActed(got, err, notifier.Acted{Done: 1, Skipped: 1})
		if acts := w.WaitDeliveries(id)[1].Acts; len(acts) > 0 {
			t.Errorf("the skipped delivery was changed: %+v", acts)
		}
		s.IncludeRedrivesBefore = time.Now().Add(time.Second)
		_, err = w.Engine.RedriveAll(t.Context(), s, notifier.Redrive{})
		wantField(t, err, notifier.CodeInvalid, "include_redrives_before")
		time.Sleep(time.Second)
		redrive(notifier.Acted{Done: 1, Already: 1}, 3)
		redrive(notifier.Acted{Already: 2, Skipped: 1}, 3)
	})
}

func TestRedriveAll_SelectsRejectedOnlyByName(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t)
		w.Provider.Answer = deliverytest.ScriptResults(deliverytest.NewResult(notifier.OutcomeRejected, notifier.ReasonRefused))
		id := w.Accept(deliverytest.NewRequest("nudge", "k")).ID
		w.WaitDeliveries(id)
		s := deliverytest.NewSelection(notifier.Filter{Reason: notifier.ReasonRefused})
		got, err := w.Engine.RedriveAll(t.Context(), s, notifier.Redrive{})
		w.WantActed(got, err, notifier.Acted{})
		got, err = w.Engine.ResolveAll(t.Context(), s, notifier.Resolution{}, &notifier.Redrive{})
		w.WantActed(got, err, notifier.Acted{})
		s.State = notifier.StateRejected
		if got, err = w.Engine.RedriveAll(t.Context(), s, notifier.Redrive{}); err != nil || got.Refused != 1 || got.Done != 0 {
			t.Errorf("without a resolution: got %+v, %v; want 1 refused", got, err)
		}
		got, err = w.Engine.ResolveAll(t.Context(), s, notifier.Resolution{}, &notifier.Redrive{})
		w.WantActed(got, err, notifier.Acted{Done: 1, Redriven: 1})
		if d := w.WaitDeliveries(id)[1]; d.State != notifier.StateSent || w.Provider.RequestCount() != 2 {
			t.Errorf("the redrive ended %s after %d requests, want sent after 2", d.State, w.Provider.RequestCount())
		}
	})
}

// A late receipt for the original delivery applies to the last of a chain of two redrives, even if the ledger is
// unreadable when that redrive is first leased.
func TestRedrive_LateReceiptForTheOriginal(t *testing.T) {
	t.Parallel()
	stopped := deliverytest.EndSummary{State: notifier.StateSuppressed, Reason: notifier.ReasonGaveUp, Possible: 0, Requests: 2}
	for _, typ := range []string{"alert", "nudge"} {
		for receipt, want := range map[notifier.State]deliverytest.EndSummary{
			notifier.StateSent: stopped, notifier.StateDelivered: stopped, notifier.StateRejected: {State: notifier.StateSent, Reason: "", Possible: 1, Requests: 3},
		} {
			t.Run(typ+"/"+string(receipt), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					l := &interceptedLedger{}
					w := deliverytest.NewWorld(t, deliverytest.WithPolicy("alert", deliverytest.DefaultPolicies["alert"]+"unknown: stop\n"),
						deliverytest.WithReceipts, l.install)
					w.Provider.Answer = deliverytest.ScriptResults(deliverytest.LostReply, deliverytest.LostReply)
					id := w.Accept(deliverytest.NewRequest(typ, "k")).ID
					for i := range 2 {
						last := w.WaitDeliveries(id)[i].ID
						l.unreadable.Store(i == 1)
						if _, _, err := w.Engine.Resolve(t.Context(), "default", notifier.Resolution{ID: last, Force: true}); err != nil {
							t.Fatal(err)
						}
						if _, _, err := w.Redrive(last); err != nil {
							t.Fatal(err)
						}
					}
					time.Sleep(5 * time.Second)
					w.PostReceipt("apns.shop", deliverytest.NewReceipt(notifier.DeliveryID{Notification: id}, receipt, ""))
					l.unreadable.Store(false)
					if got := w.SummarizeEnd(w.WaitDeliveries(id)[2]); got != want {
						t.Errorf("got %+v, want %+v", got, want)
					}
				})
			})
		}
	}
}
