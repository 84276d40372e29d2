package operators

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/sms"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/delivery"
	enginestore "github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// engineStarter starts the engine for a case in metricRows. Call it once, before causing the case's event.
type engineStarter func(...deliverytest.Option) *meteredWorld

// metricRows lists, for each metric, an event that changes it. A row may select a series by
// label value.
var metricRows = []struct {
	name, label string
	event       func(*testing.T, engineStarter)
}{
	{"notifier_accepted_total", "nudge", sendOne("nudge")},
	{"notifier_accept_seconds", "", func(t *testing.T, open engineStarter) {
		who := &calls.Caller{Tenant: "default"}
		if _, err := open().desk.Accept(t.Context(), who, deliverytest.NewRequest("nudge", "k"), time.Now()); err != nil {
			t.Error(err)
		}
	}},
	{"notifier_failed_requests_total", "item", func(t *testing.T, open engineStarter) {
		w := open()
		w.desk.Accepter = unavailableAccepter{}
		w.desk.AcceptAll(t.Context(), &calls.Caller{}, 1, func(int) calls.Item { return calls.Item{Request: deliverytest.NewRequest("nudge", "k")} })
	}},
	{"notifier_accept_to_send_seconds", "nudge", sendOne("nudge")},
	{"notifier_send_seconds", "shop", sendOne("nudge")},
	{"notifier_attempts_total", "sent", sendOne("nudge")},
	{"notifier_attempts_total", "reply_lost", loseFirstResponse("nudge")},
	{"notifier_attempts_total", "refused", rejectUntilDead},
	{"notifier_finished_total", "attempts_used", rejectUntilDead},
	{"notifier_finished_total", "sent", sendOne("alert")},
	{"notifier_finished_total", "unknown", loseFirstResponse("nudge")},
	{"notifier_delivered_total", "shop", postReceiptTwice},
	{"notifier_recounted_total", "nudge", postReceiptTwice},
	{"notifier_likely_losses_total", "attempts_used", failBeyondUsualLimit},
	{"notifier_likely_losses_ended_total", "alert", failBeyondUsualLimit},
	{"notifier_email_feedback_total", "hard_bounce", func(_ *testing.T, open engineStarter) {
		w := open(deliverytest.WithEmailNudges)
		w.Provider.Answer = deliverytest.ScriptResults(deliverytest.NewResult(notifier.OutcomeInvalidAddress, notifier.ReasonInvalidAddress))
		w.Accept(deliverytest.NewEmailNudge("k"))
	}},
	{"notifier_reconciled_deliveries", "1", sendOne("nudge")},
	{"notifier_reconciled_deliveries", "2", loseFirstResponse("alert")},

	{"notifier_repeats_total", "api", replayRequest},
	{"notifier_repeats_total", "claim", seedUnrecordedAttempt},
	{"notifier_repeats_total", "receipt", postReceiptTwice},
	{"notifier_repeat_age_seconds", "api", replayRequest},
	{"notifier_repeat_age_seconds", "claim", seedUnrecordedAttempt},
	{"notifier_repeat_age_seconds", "receipt", postReceiptTwice},
	{"notifier_fingerprint_mismatches_total", "alert", reuseKey("alert")},
	{"notifier_fingerprint_mismatches_total", "unknown", reuseKey("of no policy")},
	{"notifier_rejected_requests_total", "template_failed", func(_ *testing.T, open engineStarter) {
		open().Engine.RecordRejection("default", "orders", "nudge", &notifier.Error{Code: notifier.CodeTemplateFailed})
	}},
	{"notifier_lookalikes_total", "nudge", func(_ *testing.T, open engineStarter) {
		w, first, again := open(), deliverytest.NewRequest("nudge", "k"), deliverytest.NewRequest("nudge", "a key for each retry")
		again.Data = first.Data
		w.Accept(first)
		w.Accept(again)
	}},
	{"notifier_lookalikes_total", "alert", func(t *testing.T, open engineStarter) {
		w := open(func(c *delivery.Config, _ map[string]string) {
			c.Ledger = enginestore.NewHandle(&lostAccept{FaultyLedger: c.Ledger.Database().(*deliverytest.FaultyLedger)})
		})
		first, again := deliverytest.NewRequest("alert", "k"), deliverytest.NewRequest("alert", "another key after an error")
		again.Data = first.Data
		_, err := w.Engine.Accept(t.Context(), first)
		deliverytest.WantCode(t, err, notifier.CodeLedgerUnavailable, "")
		w.Accept(again)
	}},

	{"notifier_possible_repeats_total", "reply_lost", loseFirstResponse("alert")},
	{"notifier_possible_repeats_total", "lease_lapsed", outlastLease},
	{"notifier_possible_repeats_total", "ledger_rewound", func(_ *testing.T, open engineStarter) {
		s, ledger := deliverytest.NewSharedStore(), &deliverytest.MarkedLedger{Rewound: true}
		s.Kept = "mark of a lost commit"
		open(s.InstallInto, ledger.InstallInto).WantSent("alert", "k")
	}},
	{"notifier_possible_repeats_total", "operator", func(t *testing.T, open engineStarter) {
		w := open()
		w.Provider.Answer = deliverytest.ScriptResults(deliverytest.LostReply, deliverytest.LostReply, deliverytest.LostReply)
		if _, _, err := w.Redrive(w.WaitEnded(w.Accept(deliverytest.NewRequest("alert", "k")).ID).ID); err != nil {
			t.Error(err)
		}
	}},
	{"notifier_leases_lapsed_total", "alert", outlastLease},
	{"notifier_late_outcomes_total", "apns", outlastLease},
	{"notifier_assertions_failed_total", "late_first_byte", func(_ *testing.T, open engineStarter) {
		open(deliverytest.WithLimits(func(a *delivery.Account) { a.Channel = gateSkippingChannel{} })).Accept(deliverytest.NewRequest("nudge", "k"))
	}},

	{"notifier_caps_denied_total", "one", func(_ *testing.T, open engineStarter) {
		w := open(deliverytest.WithPolicy("alert", deliverytest.CappedAlert))
		w.WantSent("alert", "k")
		w.WantCapped("one too many")
	}},
	{"notifier_caps_dropped_total", "tenant", func(_ *testing.T, open engineStarter) {
		w := open(deliverytest.WithPolicy("alert", strings.Replace(deliverytest.CappedAlert, "per: [recipient]", "scope: tenant", 1)))
		w.WantSent("alert", "k")
		w.WantCapped("one too many")
	}},
	{"notifier_cap_usage_ratio", "one", func(_ *testing.T, open engineStarter) {
		open(deliverytest.WithPolicy("alert", strings.Replace(deliverytest.CappedAlert, "per: [recipient]", "scope: tenant", 1))).WantSent("alert", "k")
	}},
	{"notifier_cap_pause_expiry_timestamp_seconds", "alert", func(_ *testing.T, open engineStarter) {
		w := open(deliverytest.WithPolicy("alert",
			strings.NewReplacer("per: [recipient]", "scope: tenant", "suppress", "pause").Replace(deliverytest.CappedAlert)))
		w.WantSent("alert", "k")
		w.Accept(deliverytest.NewRequest("alert", "one too many"))
	}},
	{"notifier_sms_segments_total", "JM", func(_ *testing.T, open engineStarter) {
		req := deliverytest.NoteTo("k", "+18765550123")
		req.Type = "nudge"
		open(deliverytest.WithPolicy("nudge", "order: claim_first\nchannels: [{channel: sms}]\ndata: {n: {}}\n"),
			func(c *delivery.Config, _ map[string]string) {
				c.Kinds[notifier.ChannelSMS], c.Accounts[notifier.ChannelSMS] = sms.Kind{}, c.Accounts[notifier.ChannelAPNs]
			}).Accept(req)
	}},
	{"notifier_caps_uncounted_total", "one", func(_ *testing.T, open engineStarter) {
		s := deliverytest.NewFlakyStore()
		s.Away.Store(true)
		open(deliverytest.WithPolicy("alert", deliverytest.CappedAlert), s.InstallInto).WantSent("alert", "k")
	}},
	{"notifier_breaker_state", "shop", func(_ *testing.T, open engineStarter) {
		w := open(deliverytest.WithBreaker(1, 1))
		w.StartOutage(deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonProviderError))
		w.Accept(deliverytest.NewRequest("nudge", "k"))
	}},
	{"notifier_account_failed_over", "shop", func(_ *testing.T, open engineStarter) {
		w := open(func(c *delivery.Config, _ map[string]string) {
			c.Accounts[notifier.ChannelSMS] = map[string]delivery.Account{"shop": {Failover: channels.FailoverConfig{To: "other"}}, "other": {}}
		})
		w.Engine.ForceFailover(notifier.ChannelSMS, "shop", true)
	}},
	{"notifier_account_stalled", "shop", func(_ *testing.T, open engineStarter) {
		w := open()
		w.Provider.Answer = func(context.Context, int, *channels.Call) channels.Result {
			return deliverytest.Throttling(time.Hour).Result
		}
		w.Accept(deliverytest.NewRequest("nudge", "k"))
	}},
	{"notifier_account_partly_failing", "shop", func(_ *testing.T, open engineStarter) {
		w := open()
		w.Provider.Answer = func(context.Context, int, *channels.Call) channels.Result {
			if w.Provider.RequestCount()%2 == 0 {
				return channels.Result{Outcome: notifier.OutcomeSent}
			}
			return channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonBadCredentials, AddressOnly: true, RetryAfter: time.Hour}
		}
		for i := range 40 {
			w.Accept(deliverytest.NewRequest("nudge", deliverytest.NumberedKey(i)))
			time.Sleep(5 * time.Second)
		}
	}},
	{"notifier_account_receipts_overdue", "shop", func(_ *testing.T, open engineStarter) {
		w := open(deliverytest.WithExpo(&deliverytest.FakeExpo{Stalled: true}))
		for i := range 5 {
			w.Accept(deliverytest.ExpoRequest(deliverytest.NumberedKey(i)))
		}
		time.Sleep(15 * time.Minute)
	}},
	{"notifier_concurrency_limit", "shop", func(_ *testing.T, open engineStarter) {
		w := open(func(c *delivery.Config, _ map[string]string) {
			c.Accounts[notifier.ChannelAPNs]["shop"] = delivery.Account{Channel: &deliverytest.LimitedProvider{Capacity: 1, Sent: map[string]int{}}}
		})
		for i := range 20 {
			w.Accept(deliverytest.NewRequest("alert", deliverytest.NumberedKey(i)))
		}
	}},
	{"notifier_retry_budget_exhausted_total", "shop", func(_ *testing.T, open engineStarter) {
		w := open(deliverytest.WithBreaker(100, 0))
		w.Provider.Answer = deliverytest.ScriptResults(deliverytest.LostReply)
		for i := range 20 {
			w.Accept(deliverytest.NewRequest("alert", deliverytest.NumberedKey(i)))
		}
	}},
	{"notifier_account_retries_deferred", "shop", func(_ *testing.T, open engineStarter) {
		w := open(deliverytest.WithBreaker(100, channels.DefaultBreakerAfter))
		w.Provider.Answer = func(context.Context, int, *channels.Call) channels.Result { return deliverytest.Result404 }
		for i := range 40 {
			w.Accept(deliverytest.NewRequest("alert", deliverytest.NumberedKey(i)))
		}
		time.Sleep(3 * time.Minute)
	}},
	{"notifier_receipts_unmatched_total", "", func(t *testing.T, open engineStarter) {
		var ahead atomic.Int64
		w := open(deliverytest.WithClock(t, func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }))
		id := notifier.DeliveryID{Notification: notifier.ID{1}}
		if err := w.Ledger.KeepReceipt(t.Context(), deliverytest.NewReceipt(id, notifier.StateDelivered, "")); err != nil {
			t.Error(err)
		}
		ahead.Store(int64(73 * time.Hour))
	}},

	{"notifier_deliveries", "scheduled", func(_ *testing.T, open engineStarter) {
		req := deliverytest.NewRequest("nudge", "k")
		req.SendAt = time.Now().Add(time.Hour)
		open().Accept(req)
	}},
	{"notifier_oldest_due_seconds", "apns", leaveWaitingForSlot},
	{"notifier_queue_delay_seconds", "normal", leaveWaitingForSlot},
	{"notifier_unknown_deliveries", "nudge", loseFirstResponse("nudge")},
	{"notifier_unknown_oldest_seconds", "nudge", loseFirstResponse("nudge")},
	{"notifier_pauses", "operator", pauseNudges},
	{"notifier_degraded", "paused", pauseNudges},
}

// leaveWaitingForSlot leaves a delivery due while another one occupies the only slot.
func leaveWaitingForSlot(_ *testing.T, open engineStarter) {
	w := open(deliverytest.WithSlots(1))
	w.Provider.Answer = func(ctx context.Context, _ int, _ *channels.Call) channels.Result {
		<-ctx.Done()
		return deliverytest.LostReply
	}
	w.Accept(deliverytest.NewRequest("nudge", "takes the only slot"))
	w.Accept(deliverytest.NewRequest("nudge", "waits"))
}

// rejectUntilDead makes the provider reject a message until it has no attempts left.
func rejectUntilDead(_ *testing.T, open engineStarter) {
	w := open()
	w.Provider.Answer = func(context.Context, int, *channels.Call) channels.Result { return deliverytest.TransientRejection }
	w.Accept(deliverytest.NewRequest("alert", "k"))
}

func sendOne(typ string) func(*testing.T, engineStarter) {
	return func(_ *testing.T, open engineStarter) { open().WantSent(typ, "k") }
}

func loseFirstResponse(typ string) func(*testing.T, engineStarter) {
	return func(_ *testing.T, open engineStarter) {
		w := open()
		w.Provider.Answer = deliverytest.ScriptResults(deliverytest.LostReply)
		w.WaitEnded(w.Accept(deliverytest.NewRequest(typ, "k")).ID)
	}
}

func replayRequest(_ *testing.T, open engineStarter) {
	w := open()
	w.Accept(deliverytest.NewRequest("nudge", "k"))
	w.Accept(deliverytest.NewRequest("nudge", "k"))
}

// seedUnrecordedAttempt puts an attempt in the claim store that the ledger has no record of.
func seedUnrecordedAttempt(t *testing.T, open engineStarter) {
	s := deliverytest.NewFlakyStore()
	if err := s.Claims.WriteTombstone(t.Context(),
		claims.Claim{Key: deliverytest.EffectKey("k"), Fence: 7, Owner: "of-before"}, "sent", time.Hour); err != nil {
		t.Error(err)
	}
	open(s.InstallInto).Accept(deliverytest.NewRequest("nudge", "k"))
}

func postReceiptTwice(_ *testing.T, open engineStarter) {
	w := open(deliverytest.WithReceipts)
	d := w.WaitEnded(w.Accept(deliverytest.NewRequest("nudge", "k")).ID)
	w.PostReceipt("apns.shop", deliverytest.NewReceipt(d.ID, notifier.StateDelivered, ""))
	w.PostReceipt("apns.shop", deliverytest.NewReceipt(d.ID, notifier.StateDelivered, ""))
}

// reuseKey reuses an idempotency key for a request of another type.
func reuseKey(typ string) func(*testing.T, engineStarter) {
	return func(t *testing.T, open engineStarter) {
		w := open()
		w.Accept(deliverytest.NewRequest("nudge", "k"))
		_, err := w.Engine.Accept(t.Context(), deliverytest.NewRequest(typ, "k"))
		deliverytest.WantCode(t, err, notifier.CodeKeyReused, "key")
	}
}

func pauseNudges(_ *testing.T, open engineStarter) {
	open().Pause(notifier.Pause{Type: "nudge", Why: "the shop is closed"})
}

// lostAccept is a ledger that loses the response to the first Accept call.
type lostAccept struct {
	*deliverytest.FaultyLedger
	lost atomic.Bool
}

func (l *lostAccept) Accept(ctx context.Context, in []ledger.Intent) ([]ledger.Stored, error) {
	got, err := l.FaultyLedger.Accept(ctx, in)
	if err == nil && !l.lost.Swap(true) {
		return nil, errors.New("response lost")
	}
	return got, err
}

type gateSkippingChannel struct{}

func (gateSkippingChannel) Send(context.Context, *channels.Call) channels.Result {
	return deliverytest.NewResult(notifier.OutcomeSent, "")
}
func (gateSkippingChannel) Close() error { return nil }

// outlastLease makes the first provider call take longer than its lease.
func outlastLease(_ *testing.T, open engineStarter) {
	w := open(deliverytest.WithExpiringFirstLease)
	w.Provider.Answer = func(_ context.Context, n int, _ *channels.Call) channels.Result {
		if n == 1 {
			<-time.After(4 * time.Second)
		}
		return deliverytest.NewResult(notifier.OutcomeSent, "")
	}
	w.Accept(deliverytest.NewRequest("alert", "k"))
}

// unavailableAccepter fails as a node does while its ledger is unavailable.
type unavailableAccepter struct{}

func (unavailableAccepter) Accept(context.Context, notifier.Request) (notifier.Accepted, error) {
	return notifier.Accepted{}, &notifier.Error{Code: notifier.CodeLedgerUnavailable}
}

func (a unavailableAccepter) AcceptGroup(ctx context.Context, reqs []*notifier.Request) ([]notifier.Accepted, []error) {
	return testkit.AcceptEach(ctx, reqs, a.Accept)
}

func failBeyondUsualLimit(_ *testing.T, open engineStarter) {
	w := open(deliverytest.WithPolicy("alert", deliverytest.UnlimitedAlert))
	w.FailKeys(deliverytest.TransientRejection, map[string]int{"k": 8})
	w.WaitEnded(w.Accept(deliverytest.NewRequest("alert", "k")).ID)
}
