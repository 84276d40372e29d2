package delivery_test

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
)

// interceptedLedger runs a hook after each search, and can fail reads.
type interceptedLedger struct {
	*faultyLedger
	afterSearch func()
	unreadable  atomic.Bool
}

func (l *interceptedLedger) install(c *delivery.Config, _ map[string]string) {
	l.faultyLedger = c.Ledger.Database().(*faultyLedger)
	c.Ledger = enginestore.NewHandle(l)
}

func (l *interceptedLedger) Search(ctx context.Context, s notifier.Search) (notifier.Page, error) {
	if l.afterSearch != nil {
		defer l.afterSearch()
	}
	return l.faultyLedger.Search(ctx, s)
}

func (l *interceptedLedger) Notification(ctx context.Context, tenant string, id notifier.ID) (*notifier.Notification, error) {
	if l.unreadable.Load() {
		return nil, errors.New("connection refused")
	}
	return l.faultyLedger.Notification(ctx, tenant, id)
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
		"sent":                      {"", newResult(notifier.OutcomeSent, ""), notifier.Acted{Refused: 1}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				respond := make(chan struct{})
				l := &interceptedLedger{afterSearch: sync.OnceFunc(func() {
					time.Sleep(time.Millisecond)
					close(respond)
					time.Sleep(100 * time.Millisecond)
				})}
				w := newWorld(t, l.install)
				w.provider.answer = func(context.Context, int, *channels.Call) channels.Result {
					<-respond
					return tc.result
				}
				w.accept(newRequest("nudge", "k"))
				<-w.provider.seen
				got, err := w.engine.CancelAll(t.Context(), newSelection(notifier.Filter{State: tc.state}), notifier.Cancellation{Reason: notifier.ReasonOperator})
				w.wantActed(got, err, tc.want)
				time.Sleep(3 * time.Minute)
				if n := w.provider.requestCount(); n != 1 {
					t.Errorf("the provider received %d requests, want 1", n)
				}
			})
		})
	}
}

func TestDefaultTimeRange_IncludesUnfinishedDeliveries(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, withPolicy("nudge", defaultPolicies["nudge"]+"dedupe_window: 2000h\n"))
		scheduled := newRequest("nudge", "scheduled")
		scheduled.SendAt = time.Now().Add(2 * calls.DefaultSearchRange)
		w.accept(scheduled)
		w.waitEnded(w.accept(newRequest("nudge", "old")).ID)
		w.stop()
		time.Sleep(calls.DefaultSearchRange + time.Hour)
		w = openWorld(t, w.path)
		w.waitEnded(w.accept(newRequest("nudge", "new")).ID)

		service := &calls.Service{Config: calls.Config{Backend: w.engine}}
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
		w.wantActed(got, err, notifier.Acted{Done: 1})
	})
}

func TestRedriveAll_SkipsItsOwnOutput(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, withPolicy("alert", defaultPolicies["alert"]+"unknown: stop\n"))
		w.provider.answer = scriptResults(lostReply, lostReply, lostReply, lostReply)
		id := w.accept(newRequest("alert", "k")).ID
		w.waitDeliveries(id)
		s := newSelection(notifier.Filter{})
		redrive := func(want notifier.Acted, requests int) {
			t.Helper()
			got, err := w.engine.RedriveAll(t.Context(), s, notifier.Redrive{})
			w.wantActed(got, err, want)
			if w.waitDeliveries(id); w.provider.requestCount() != requests {
				t.Errorf("the provider received %d requests, want %d", w.provider.requestCount(), requests)
			}
		}
		redrive(notifier.Acted{Done: 1}, 2)
		redrive(notifier.Acted{Already: 1, Skipped: 1}, 2)
		got, err := w.engine.ResolveAll(t.Context(), s, notifier.Resolution{Force: true}, &notifier.Redrive{})
		w.wantActed(got, err, notifier.Acted{Done: 1, Skipped: 1})
		if acts := w.waitDeliveries(id)[1].Acts; len(acts) > 0 {
			t.Errorf("the skipped delivery was changed: %+v", acts)
		}
		s.IncludeRedrivesBefore = time.Now().Add(time.Second)
		_, err = w.engine.RedriveAll(t.Context(), s, notifier.Redrive{})
		wantField(t, err, notifier.CodeInvalid, "include_redrives_before")
		time.Sleep(time.Second)
		redrive(notifier.Acted{Done: 1, Already: 1}, 3)
		redrive(notifier.Acted{Already: 2, Skipped: 1}, 3)
	})
}

func TestRedriveAll_SelectsRejectedOnlyByName(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.provider.answer = scriptResults(newResult(notifier.OutcomeRejected, notifier.ReasonRefused))
		id := w.accept(newRequest("nudge", "k")).ID
		w.waitDeliveries(id)
		s := newSelection(notifier.Filter{Reason: notifier.ReasonRefused})
		got, err := w.engine.RedriveAll(t.Context(), s, notifier.Redrive{})
		w.wantActed(got, err, notifier.Acted{})
		got, err = w.engine.ResolveAll(t.Context(), s, notifier.Resolution{}, &notifier.Redrive{})
		w.wantActed(got, err, notifier.Acted{})
		s.State = notifier.StateRejected
		if got, err = w.engine.RedriveAll(t.Context(), s, notifier.Redrive{}); err != nil || got.Refused != 1 || got.Done != 0 {
			t.Errorf("without a resolution: got %+v, %v; want 1 refused", got, err)
		}
		got, err = w.engine.ResolveAll(t.Context(), s, notifier.Resolution{}, &notifier.Redrive{})
		w.wantActed(got, err, notifier.Acted{Done: 1, Redriven: 1})
		if d := w.waitDeliveries(id)[1]; d.State != notifier.StateSent || w.provider.requestCount() != 2 {
			t.Errorf("the redrive ended %s after %d requests, want sent after 2", d.State, w.provider.requestCount())
		}
	})
}

// A late receipt for the original delivery applies to the last of a chain of two redrives, even if the ledger is
// unreadable when that redrive is first leased.
func TestRedrive_LateReceiptForTheOriginal(t *testing.T) {
	t.Parallel()
	stopped := endSummary{notifier.StateSuppressed, notifier.ReasonGaveUp, 0, 2}
	for _, typ := range []string{"alert", "nudge"} {
		for receipt, want := range map[notifier.State]endSummary{
			notifier.StateSent: stopped, notifier.StateDelivered: stopped, notifier.StateRejected: {notifier.StateSent, "", 1, 3},
		} {
			t.Run(typ+"/"+string(receipt), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					l := &interceptedLedger{}
					w := newWorld(t, withPolicy("alert", defaultPolicies["alert"]+"unknown: stop\n"), withReceipts, l.install)
					w.provider.answer = scriptResults(lostReply, lostReply)
					id := w.accept(newRequest(typ, "k")).ID
					for i := range 2 {
						last := w.waitDeliveries(id)[i].ID
						l.unreadable.Store(i == 1)
						if _, _, err := w.engine.Resolve(t.Context(), "default", notifier.Resolution{ID: last, Force: true}); err != nil {
							t.Fatal(err)
						}
						if _, _, err := w.redrive(last); err != nil {
							t.Fatal(err)
						}
					}
					time.Sleep(5 * time.Second)
					w.postReceipt("apns.shop", newReceipt(notifier.DeliveryID{Notification: id}, receipt, ""))
					l.unreadable.Store(false)
					if got := w.summarizeEnd(w.waitDeliveries(id)[2]); got != want {
						t.Errorf("got %+v, want %+v", got, want)
					}
				})
			})
		}
	}
}
