package delivery_test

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
)

// engineStarter starts the engine for a case in metricRows. Call it once, before causing the case's event.
type engineStarter func(...option) *meteredWorld

// metricRows lists, for each metric, an event that changes it. A row may select a series by
// label value.
var metricRows = []struct {
	name, label string
	event       func(*testing.T, engineStarter)
}{
	{"notifier_accepted_total", "nudge", sendOne("nudge")},
	{"notifier_accept_seconds", "", func(t *testing.T, open engineStarter) {
		who := &calls.Caller{Tenant: "default"}
		if _, err := open().desk.Accept(t.Context(), who, newRequest("nudge", "k"), time.Now()); err != nil {
			t.Error(err)
		}
	}},
	{"notifier_failed_requests_total", "item", func(t *testing.T, open engineStarter) {
		w := open()
		w.desk.Accepter = unavailableAccepter{}
		w.desk.AcceptAll(t.Context(), &calls.Caller{}, 1, func(int) calls.Item { return calls.Item{Request: newRequest("nudge", "k")} })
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
		w := open(withEmailNudges)
		w.provider.answer = scriptResults(newResult(notifier.OutcomeInvalidAddress, notifier.ReasonInvalidAddress))
		w.accept(newEmailNudge("k"))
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
		open().engine.RecordRejection("default", "orders", "nudge", &notifier.Error{Code: notifier.CodeTemplateFailed})
	}},
	{"notifier_lookalikes_total", "nudge", func(_ *testing.T, open engineStarter) {
		w, first, again := open(), newRequest("nudge", "k"), newRequest("nudge", "a key for each retry")
		again.Data = first.Data
		w.accept(first)
		w.accept(again)
	}},
	{"notifier_lookalikes_total", "alert", func(t *testing.T, open engineStarter) {
		w := open(func(c *delivery.Config, _ map[string]string) {
			c.Ledger = enginestore.NewHandle(&lostAccept{faultyLedger: c.Ledger.Database().(*faultyLedger)})
		})
		first, again := newRequest("alert", "k"), newRequest("alert", "another key after an error")
		again.Data = first.Data
		_, err := w.engine.Accept(t.Context(), first)
		wantCode(t, err, notifier.CodeLedgerUnavailable, "")
		w.accept(again)
	}},

	{"notifier_possible_repeats_total", "reply_lost", loseFirstResponse("alert")},
	{"notifier_possible_repeats_total", "lease_lapsed", outlastLease},
	{"notifier_possible_repeats_total", "ledger_rewound", func(_ *testing.T, open engineStarter) {
		s, ledger := newSharedStore(), &markedLedger{rewound: true}
		s.kept = "mark of a lost commit"
		open(s.installInto, ledger.installInto).wantSent("alert", "k")
	}},
	{"notifier_possible_repeats_total", "operator", func(t *testing.T, open engineStarter) {
		w := open()
		w.provider.answer = scriptResults(lostReply, lostReply, lostReply)
		if _, _, err := w.redrive(w.waitEnded(w.accept(newRequest("alert", "k")).ID).ID); err != nil {
			t.Error(err)
		}
	}},
	{"notifier_leases_lapsed_total", "alert", outlastLease},
	{"notifier_late_outcomes_total", "apns", outlastLease},
	{"notifier_assertions_failed_total", "late_first_byte", func(_ *testing.T, open engineStarter) {
		open(withLimits(func(a *delivery.Account) { a.Channel = gateSkippingChannel{} })).accept(newRequest("nudge", "k"))
	}},

	{"notifier_caps_denied_total", "one", func(_ *testing.T, open engineStarter) {
		w := open(withPolicy("alert", cappedAlert))
		w.wantSent("alert", "k")
		w.wantCapped("one too many")
	}},
	{"notifier_caps_dropped_total", "tenant", func(_ *testing.T, open engineStarter) {
		w := open(withPolicy("alert", strings.Replace(cappedAlert, "per: [recipient]", "scope: tenant", 1)))
		w.wantSent("alert", "k")
		w.wantCapped("one too many")
	}},
	{"notifier_cap_usage_ratio", "one", func(_ *testing.T, open engineStarter) {
		open(withPolicy("alert", strings.Replace(cappedAlert, "per: [recipient]", "scope: tenant", 1))).wantSent("alert", "k")
	}},
	{"notifier_cap_pause_expiry_timestamp_seconds", "alert", func(_ *testing.T, open engineStarter) {
		w := open(withPolicy("alert", strings.NewReplacer("per: [recipient]", "scope: tenant", "suppress", "pause").Replace(cappedAlert)))
		w.wantSent("alert", "k")
		w.accept(newRequest("alert", "one too many"))
	}},
	{"notifier_sms_segments_total", "JM", func(_ *testing.T, open engineStarter) {
		req := noteTo("k", "+18765550123")
		req.Type = "nudge"
		open(withPolicy("nudge", "order: claim_first\nchannels: [{channel: sms}]\ndata: {n: {}}\n"), func(c *delivery.Config, _ map[string]string) {
			c.Kinds[notifier.ChannelSMS], c.Accounts[notifier.ChannelSMS] = sms.Kind{}, c.Accounts[notifier.ChannelAPNs]
		}).accept(req)
	}},
	{"notifier_caps_uncounted_total", "one", func(_ *testing.T, open engineStarter) {
		s := newStore()
		s.away.Store(true)
		open(withPolicy("alert", cappedAlert), s.installInto).wantSent("alert", "k")
	}},
	{"notifier_breaker_state", "shop", func(_ *testing.T, open engineStarter) {
		w := open(withBreaker(1, 1))
		w.startOutage(newResult(notifier.OutcomeUnknown, notifier.ReasonProviderError))
		w.accept(newRequest("nudge", "k"))
	}},
	{"notifier_account_failed_over", "shop", func(_ *testing.T, open engineStarter) {
		w := open(func(c *delivery.Config, _ map[string]string) {
			c.Accounts[notifier.ChannelSMS] = map[string]delivery.Account{"shop": {Failover: channels.FailoverConfig{To: "other"}}, "other": {}}
		})
		w.engine.ForceFailover(notifier.ChannelSMS, "shop", true)
	}},
	{"notifier_account_stalled", "shop", func(_ *testing.T, open engineStarter) {
		w := open()
		w.provider.answer = func(context.Context, int, *channels.Call) channels.Result { return throttling(time.Hour).Result }
		w.accept(newRequest("nudge", "k"))
	}},
	{"notifier_account_partly_failing", "shop", func(_ *testing.T, open engineStarter) {
		w := open()
		w.provider.answer = func(context.Context, int, *channels.Call) channels.Result {
			if w.provider.requestCount()%2 == 0 {
				return channels.Result{Outcome: notifier.OutcomeSent}
			}
			return channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonBadCredentials, AddressOnly: true, RetryAfter: time.Hour}
		}
		for i := range 40 {
			w.accept(newRequest("nudge", numberedKey(i)))
			time.Sleep(5 * time.Second)
		}
	}},
	{"notifier_account_receipts_overdue", "shop", func(_ *testing.T, open engineStarter) {
		w := open(withExpo(&fakeExpo{stalled: true}))
		for i := range 5 {
			w.accept(expoRequest(numberedKey(i)))
		}
		time.Sleep(15 * time.Minute)
	}},
	{"notifier_concurrency_limit", "shop", func(_ *testing.T, open engineStarter) {
		w := open(func(c *delivery.Config, _ map[string]string) {
			c.Accounts[notifier.ChannelAPNs]["shop"] = delivery.Account{Channel: &limitedProvider{capacity: 1, sent: map[string]int{}}}
		})
		for i := range 20 {
			w.accept(newRequest("alert", numberedKey(i)))
		}
	}},
	{"notifier_retry_budget_exhausted_total", "shop", func(_ *testing.T, open engineStarter) {
		w := open(withBreaker(100, 0))
		w.provider.answer = scriptResults(lostReply)
		for i := range 20 {
			w.accept(newRequest("alert", numberedKey(i)))
		}
	}},
	{"notifier_account_retries_deferred", "shop", func(_ *testing.T, open engineStarter) {
		w := open(withBreaker(100, channels.DefaultBreakerAfter))
		w.provider.answer = func(context.Context, int, *channels.Call) channels.Result { return result404 }
		for i := range 40 {
			w.accept(newRequest("alert", numberedKey(i)))
		}
		time.Sleep(3 * time.Minute)
	}},
	{"notifier_receipts_unmatched_total", "", func(t *testing.T, open engineStarter) {
		var ahead atomic.Int64
		w := open(withClock(t, func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }))
		id := notifier.DeliveryID{Notification: notifier.ID{1}}
		if err := w.ledger.KeepReceipt(t.Context(), newReceipt(id, notifier.StateDelivered, "")); err != nil {
			t.Error(err)
		}
		ahead.Store(int64(73 * time.Hour))
	}},

	{"notifier_deliveries", "scheduled", func(_ *testing.T, open engineStarter) {
		req := newRequest("nudge", "k")
		req.SendAt = time.Now().Add(time.Hour)
		open().accept(req)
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
	w := open(withSlots(1))
	w.provider.answer = func(ctx context.Context, _ int, _ *channels.Call) channels.Result {
		<-ctx.Done()
		return lostReply
	}
	w.accept(newRequest("nudge", "takes the only slot"))
	w.accept(newRequest("nudge", "waits"))
}

// rejectUntilDead makes the provider reject a message until it has no attempts left.
func rejectUntilDead(_ *testing.T, open engineStarter) {
	w := open()
	w.provider.answer = func(context.Context, int, *channels.Call) channels.Result { return transientRejection }
	w.accept(newRequest("alert", "k"))
}

func sendOne(typ string) func(*testing.T, engineStarter) {
	return func(_ *testing.T, open engineStarter) { open().wantSent(typ, "k") }
}

func loseFirstResponse(typ string) func(*testing.T, engineStarter) {
	return func(_ *testing.T, open engineStarter) {
		w := open()
		w.provider.answer = scriptResults(lostReply)
		w.waitEnded(w.accept(newRequest(typ, "k")).ID)
	}
}

func replayRequest(_ *testing.T, open engineStarter) {
	w := open()
	w.accept(newRequest("nudge", "k"))
	w.accept(newRequest("nudge", "k"))
}

// seedUnrecordedAttempt puts an attempt in the claim store that the ledger has no record of.
func seedUnrecordedAttempt(t *testing.T, open engineStarter) {
	s := newStore()
	if err := s.claims.WriteTombstone(t.Context(), claims.Claim{Key: effectKey("k"), Fence: 7, Owner: "of-before"}, "sent", time.Hour); err != nil {
		t.Error(err)
	}
	open(s.installInto).accept(newRequest("nudge", "k"))
}

func postReceiptTwice(_ *testing.T, open engineStarter) {
	w := open(withReceipts)
	d := w.waitEnded(w.accept(newRequest("nudge", "k")).ID)
	w.postReceipt("apns.shop", newReceipt(d.ID, notifier.StateDelivered, ""))
	w.postReceipt("apns.shop", newReceipt(d.ID, notifier.StateDelivered, ""))
}

// reuseKey reuses an idempotency key for a request of another type.
func reuseKey(typ string) func(*testing.T, engineStarter) {
	return func(t *testing.T, open engineStarter) {
		w := open()
		w.accept(newRequest("nudge", "k"))
		_, err := w.engine.Accept(t.Context(), newRequest(typ, "k"))
		wantCode(t, err, notifier.CodeKeyReused, "key")
	}
}

func pauseNudges(_ *testing.T, open engineStarter) {
	open().pause(notifier.Pause{Type: "nudge", Why: "the shop is closed"})
}

// lostAccept is a ledger that loses the response to the first Accept call.
type lostAccept struct {
	*faultyLedger
	lost atomic.Bool
}

func (l *lostAccept) Accept(ctx context.Context, in []ledger.Intent) ([]ledger.Stored, error) {
	got, err := l.faultyLedger.Accept(ctx, in)
	if err == nil && !l.lost.Swap(true) {
		return nil, errors.New("response lost")
	}
	return got, err
}

type gateSkippingChannel struct{}

func (gateSkippingChannel) Send(context.Context, *channels.Call) channels.Result {
	return newResult(notifier.OutcomeSent, "")
}
func (gateSkippingChannel) Close() error { return nil }

// noRenewalLedger is a ledger that never renews a delivery's first lease.
type noRenewalLedger struct{ *faultyLedger }

func (u noRenewalLedger) Renew(ctx context.Context, o ledger.Owner, h []ledger.LeaseID) ([]bool, error) {
	if h[0].Fence == 1 {
		return nil, errors.New("away")
	}
	return u.faultyLedger.Renew(ctx, o, h)
}

// withExpiringFirstLease makes the first lease of each alert expire after 1.5 seconds.
func withExpiringFirstLease(c *delivery.Config, policies map[string]string) {
	c.SoleOwner = false
	c.Ledger = enginestore.NewHandle(noRenewalLedger{c.Ledger.Database().(*faultyLedger)})
	policies["alert"] = "order: send_first\nchannels: [{channel: apns, send_timeout: 12s}]\nexpires_after: 1h\n" +
		"lease: 1500ms\ndata: {n: {required: true}}\nretry: {initial: 10ms, factor: 1, max: 10ms}\n"
}

// outlastLease makes the first provider call take longer than its lease.
func outlastLease(_ *testing.T, open engineStarter) {
	w := open(withExpiringFirstLease)
	w.provider.answer = func(_ context.Context, n int, _ *channels.Call) channels.Result {
		if n == 1 {
			<-time.After(4 * time.Second)
		}
		return newResult(notifier.OutcomeSent, "")
	}
	w.accept(newRequest("alert", "k"))
}

// unavailableAccepter fails as a node does while its ledger is unavailable.
type unavailableAccepter struct{}

func (unavailableAccepter) Accept(context.Context, notifier.Request) (notifier.Accepted, error) {
	return notifier.Accepted{}, &notifier.Error{Code: notifier.CodeLedgerUnavailable}
}

func failBeyondUsualLimit(_ *testing.T, open engineStarter) {
	w := open(withPolicy("alert", unlimitedAlert))
	w.failKeys(transientRejection, map[string]int{"k": 8})
	w.waitEnded(w.accept(newRequest("alert", "k")).ID)
}
