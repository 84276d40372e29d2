package operators

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// repairWorld sends webhooks, whose retries are at least a day apart, to a host that is broken at first.
type repairWorld struct{ *deliverytest.ReceiverWorld }

func newRepairWorld(t *testing.T, failure channels.Result, morePolicy string, opts ...deliverytest.Option) repairWorld {
	const policy = "order: send_first\nchannels: [webhook]\nexpires_after: 72h\ndata: {n: {required: true}}\nretry: {initial: 48h, max: 48h}\n"
	opts = append(opts, deliverytest.WithPolicy("paid", policy+morePolicy), func(c *delivery.Config, _ map[string]string) {
		c.Kinds[notifier.ChannelWebhook] = deliverytest.FakeKind{Name: notifier.ChannelWebhook}
		c.Accounts[notifier.ChannelWebhook] = c.Accounts[notifier.ChannelWebPush]
	})
	w := repairWorld{deliverytest.NewReceiverWorld(t, 16, 5, opts...)}
	w.SetResponse("acme", &failure)
	return w
}

func (w repairWorld) newWebhook() notifier.Request {
	w.Last++
	req := deliverytest.NewRequest("paid", deliverytest.NumberedKey(w.Last))
	req.To = map[notifier.Channel][]notifier.Address{notifier.ChannelWebhook: {{Value: "https://acme/hook"}}}
	return req
}

func (w repairWorld) retryNow(f notifier.Filter) notifier.Acted {
	w.T.Helper()
	f.State = notifier.StatePending
	got, err := w.Engine.RedriveAll(w.T.Context(), deliverytest.NewSelection(f), notifier.Redrive{By: "ann"})
	if err != nil {
		w.T.Fatal(err)
	}
	return got
}

func (w repairWorld) wantCallsAfter(d time.Duration, want int) {
	w.T.Helper()
	time.Sleep(d)
	if got := w.FinishedCalls("acme"); got != want {
		w.T.Fatalf("the receiver got %d requests, want %d", got, want)
	}
}

// After an outage, some webhooks wait for their backoff, and most for the host's circuit breaker. Each arrives once.
func TestRetryNow_AfterOutage(t *testing.T) {
	t.Parallel()
	for name, failure := range map[string]channels.Result{
		"503":                  deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonProviderError),
		"connection refused":   deliverytest.NewResult(notifier.OutcomeNotSent, notifier.ReasonUnreachable),
		"429 with Retry-After": {Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonThrottled, RetryAfter: time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w := newRepairWorld(t, failure, "")
				var ids []notifier.ID
				for range 30 {
					ids = append(ids, w.Accept(w.newWebhook()).ID)
					time.Sleep(15 * time.Second)
				}
				failed := w.FinishedCalls("acme")
				w.SetResponse("acme", nil)
				time.Sleep(30 * time.Second)
				synctest.Wait() // a probe that is due at this instant would be skipped, because it is in flight
				if got := w.retryNow(notifier.Filter{}); got.Done != failed || got.Skipped > 0 {
					t.Errorf("got %+v, want %d retried and none skipped", got, failed)
				}
				w.wantCallsAfter(6*time.Minute, failed+len(ids))
				for _, id := range ids {
					if d := w.ReadStored(id); d.State != notifier.StateSent {
						t.Errorf("%s is %s (%s), want sent", d.ID, d.State, d.Reason)
					}
				}
			})
		})
	}
}

func TestRetryNow_LeavesOthersWaiting(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newRepairWorld(t, deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonProviderError), "")
		w.Accept(w.newWebhook())
		foreign := w.newWebhook()
		foreign.Tenant = "other"
		w.Accept(foreign)
		scheduled := w.newWebhook()
		scheduled.SendAt = time.Now().Add(time.Hour)
		w.Accept(scheduled)

		w.wantCallsAfter(29*time.Second, 2)
		if got := w.retryNow(notifier.Filter{Recipient: "u_1"}); got.Done != 0 || got.Skipped != 2 {
			t.Errorf("just after an attempt: got %+v, want 2 skipped", got)
		}
		w.wantCallsAfter(2*time.Second, 2)
		w.retryNow(notifier.Filter{Address: "https://acme/hook"})
		w.wantCallsAfter(time.Minute, 3)
		w.retryNow(notifier.Filter{})
		w.wantCallsAfter(time.Minute, 4)
	})
}

func TestRetryNow_WaitsForQuietHours(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { // virtual time starts at midnight UTC
		w := newRepairWorld(t, deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonProviderError),
			`quiet_hours: {from: "00:01", to: "00:05", zone: UTC}`)
		w.Accept(w.newWebhook())
		w.wantCallsAfter(2*time.Minute, 1)
		w.retryNow(notifier.Filter{})
		w.wantCallsAfter(2*time.Minute, 1)
		if got := w.retryNow(notifier.Filter{}); got.Skipped != 1 {
			t.Errorf("during quiet hours: got %+v, want 1 skipped", got)
		}
		w.wantCallsAfter(20*time.Minute, 2)
	})
}

func TestRetryNow_Errors(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		failure := deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonProviderError)
		w := newRepairWorld(t, failure, "")
		wantError := func(s notifier.Selection, r notifier.Redrive, code notifier.Code, field string) {
			t.Helper()
			s.Tenant = "default"
			s.State = notifier.StatePending
			_, err := w.Engine.RedriveAll(t.Context(), s, r)
			if got, ok := errors.AsType[*notifier.Error](err); !ok || got.Code != code || got.Field != field {
				t.Errorf("got %v, want %s for %s", err, code, field)
			}
		}
		wantError(notifier.Selection{}, notifier.Redrive{ExpiresAt: time.Now().Add(time.Hour)}, notifier.CodeInvalid, "expires_at")
		wantError(notifier.Selection{IncludeRedrivesBefore: time.Now()}, notifier.Redrive{}, notifier.CodeInvalid, "include_redrives_before")
		wantError(deliverytest.NewSelection(notifier.Filter{Channel: notifier.ChannelSMS}), notifier.Redrive{}, notifier.CodeInvalid, "filter.channel")

		id := notifier.DeliveryID{Notification: w.Accept(w.newWebhook()).ID}
		w.wantCallsAfter(time.Second, 1)
		if _, _, err := w.Engine.Redrive(t.Context(), "default", notifier.Redrive{ID: id}); err == nil || !strings.Contains(err.Error(), "notifier redrive -state pending") {
			t.Errorf("redrive by ID: got %v, want the command", err)
		}
	})
}
