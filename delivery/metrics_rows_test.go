package delivery_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// opener starts an engine. It is called once, before the event.
type opener func(...option) *metered

// metricRows lists, for each metric, an event that changes it. A row may select a series by
// label value.
var metricRows = []struct {
	name, label string
	event       func(*testing.T, opener)
}{
	{"notifier_accepted_total", "nudge", send("nudge")},
	{"notifier_accept_seconds", "", func(t *testing.T, open opener) {
		who := &calls.Caller{Tenant: "default"}
		if _, err := open().desk.Accept(t.Context(), who, request("nudge", "k"), time.Now()); err != nil {
			t.Error(err)
		}
	}},
	{"notifier_accept_to_send_seconds", "nudge", send("nudge")},
	{"notifier_send_seconds", "shop", send("nudge")},
	{"notifier_attempts_total", "sent", send("nudge")},
	{"notifier_attempts_total", "reply_lost", lose("nudge")},
	{"notifier_attempts_total", "refused", refuse},
	{"notifier_finished_total", "attempts_used", refuse},
	{"notifier_finished_total", "sent", send("alert")},
	{"notifier_finished_total", "unknown", lose("nudge")},
	{"notifier_reconciled_deliveries", "1", send("nudge")},
	{"notifier_reconciled_deliveries", "2", lose("alert")},

	{"notifier_repeats_total", "api", repeatRequest},
	{"notifier_repeats_total", "claim", repeatAttempt},
	{"notifier_repeats_total", "receipt", repeatReceipt},
	{"notifier_repeat_age_seconds", "api", repeatRequest},
	{"notifier_repeat_age_seconds", "claim", repeatAttempt},
	{"notifier_repeat_age_seconds", "receipt", repeatReceipt},
	{"notifier_fingerprint_mismatches_total", "alert", reuseKey("alert")},
	{"notifier_fingerprint_mismatches_total", "unknown", reuseKey("of no policy")},
	{"notifier_lookalikes_total", "nudge", func(_ *testing.T, open opener) {
		w, first, again := open(), request("nudge", "k"), request("nudge", "a key for each retry")
		again.Data = first.Data
		w.accept(first)
		w.accept(again)
	}},
	{"notifier_lookalikes_total", "alert", func(t *testing.T, open opener) {
		w := open(func(c *delivery.Config, _ map[string]string) {
			c.Ledger = &lostAccept{faultyLedger: c.Ledger.(*faultyLedger)}
		})
		first, again := request("alert", "k"), request("alert", "another key after an error")
		again.Data = first.Data
		_, err := w.engine.Accept(t.Context(), first)
		wantCode(t, err, notifier.CodeLedgerUnavailable, "")
		w.accept(again)
	}},

	{"notifier_possible_repeats_total", "reply_lost", lose("alert")},
	{"notifier_possible_repeats_total", "lease_lapsed", hang},
	{"notifier_possible_repeats_total", "ledger_rewound", func(_ *testing.T, open opener) {
		s, ledger := newSharedStore(), &markedLedger{rewound: true}
		s.kept = "mark of a lost commit"
		open(s.use, ledger.use).wantSent("alert", "k")
	}},
	{"notifier_possible_repeats_total", "operator", func(t *testing.T, open opener) {
		w := open()
		w.provider.answer = script(lostReply, lostReply, lostReply)
		if _, _, err := w.redrive(w.settled(w.accept(request("alert", "k")).ID).ID); err != nil {
			t.Error(err)
		}
	}},
	{"notifier_leases_lapsed_total", "alert", hang},
	{"notifier_late_outcomes_total", "apns", hang},
	{"notifier_assertions_failed_total", "late_first_byte", func(_ *testing.T, open opener) {
		open(withLimits(func(a *delivery.Account) { a.Channel = hasty{} })).accept(request("nudge", "k"))
	}},

	{"notifier_caps_denied_total", "one", func(_ *testing.T, open opener) {
		w := open(withPolicy("alert", cappedAlert))
		w.wantSent("alert", "k")
		w.wantCapped("one too many")
	}},
	{"notifier_caps_uncounted_total", "one", func(_ *testing.T, open opener) {
		s := newStore()
		s.away.Store(true)
		open(withPolicy("alert", cappedAlert), s.use).wantSent("alert", "k")
	}},
	{"notifier_breaker_state", "shop", func(_ *testing.T, open opener) {
		w := open(withBreaker(1, 1))
		w.outage(result(notifier.OutcomeUnknown, notifier.ReasonProviderError))
		w.accept(request("nudge", "k"))
	}},
	{"notifier_retry_budget_exhausted_total", "shop", func(_ *testing.T, open opener) {
		w := open(withBreaker(100, 0))
		w.provider.answer = script(lostReply)
		for i := range 20 {
			w.accept(request("alert", key(i)))
		}
	}},
	{"notifier_receipts_unmatched_total", "", func(t *testing.T, open opener) {
		var ahead atomic.Int64
		w := open(withClock(t, func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }))
		id := notifier.DeliveryID{Notification: notifier.ID{1}}
		if err := w.ledger.KeepReceipt(t.Context(), said(id, notifier.StateDelivered, "")); err != nil {
			t.Error(err)
		}
		ahead.Store(int64(73 * time.Hour))
	}},

	{"notifier_deliveries", "scheduled", func(_ *testing.T, open opener) {
		req := request("nudge", "k")
		req.SendAt = time.Now().Add(time.Hour)
		open().accept(req)
	}},
	{"notifier_oldest_due_seconds", "apns", waitForSlot},
	{"notifier_queue_delay_seconds", "normal", waitForSlot},
	{"notifier_unknown_deliveries", "nudge", lose("nudge")},
	{"notifier_unknown_oldest_seconds", "nudge", lose("nudge")},
	{"notifier_pauses", "operator", pauseNudges},
	{"notifier_degraded", "paused", pauseNudges},
}

// waitForSlot leaves a delivery due while another one occupies the only slot.
func waitForSlot(_ *testing.T, open opener) {
	w := open(withSlots(1))
	w.provider.answer = func(ctx context.Context, _ int, _ *channels.Call) channels.Result {
		<-ctx.Done()
		return lostReply
	}
	w.accept(request("nudge", "takes the only slot"))
	w.accept(request("nudge", "waits"))
}

// refuse makes the provider reject a message until it has no attempts left.
func refuse(_ *testing.T, open opener) {
	w := open()
	w.provider.answer = func(context.Context, int, *channels.Call) channels.Result { return gone }
	w.accept(request("alert", "k"))
}

func send(typ string) func(*testing.T, opener) {
	return func(_ *testing.T, open opener) { open().wantSent(typ, "k") }
}

// lose loses the reply to the first attempt.
func lose(typ string) func(*testing.T, opener) {
	return func(_ *testing.T, open opener) {
		w := open()
		w.provider.answer = script(lostReply)
		w.settled(w.accept(request(typ, "k")).ID)
	}
}

func repeatRequest(_ *testing.T, open opener) {
	w := open()
	w.accept(request("nudge", "k"))
	w.accept(request("nudge", "k"))
}

// repeatAttempt puts an attempt in the claim store that the ledger has no record of.
func repeatAttempt(t *testing.T, open opener) {
	s := newStore()
	if err := s.claims.Settle(t.Context(), claims.Claim{Key: effectKey("k"), Fence: 7, Owner: "of-before"}, "sent", time.Hour); err != nil {
		t.Error(err)
	}
	open(s.use).accept(request("nudge", "k"))
}

func repeatReceipt(_ *testing.T, open opener) {
	w := open(withReceipts)
	d := w.settled(w.accept(request("nudge", "k")).ID)
	w.tell("apns.shop", said(d.ID, notifier.StateDelivered, ""))
	w.tell("apns.shop", said(d.ID, notifier.StateDelivered, ""))
}

// reuseKey reuses an idempotency key for a request of another type.
func reuseKey(typ string) func(*testing.T, opener) {
	return func(t *testing.T, open opener) {
		w := open()
		w.accept(request("nudge", "k"))
		_, err := w.engine.Accept(t.Context(), request(typ, "k"))
		wantCode(t, err, notifier.CodeKeyReused, "key")
	}
}

func pauseNudges(_ *testing.T, open opener) {
	open().pause(notifier.Pause{Type: "nudge", Why: "the shop is closed"})
}

// lostAccept is a ledger that loses the response to the first Accept call.
type lostAccept struct {
	*faultyLedger
	lost atomic.Bool
}

func (l *lostAccept) Accept(ctx context.Context, in []notifier.Intent) ([]notifier.Stored, error) {
	got, err := l.faultyLedger.Accept(ctx, in)
	if err == nil && !l.lost.Swap(true) {
		return nil, errors.New("response lost")
	}
	return got, err
}

// hasty is a channel that sends without checking the gate.
type hasty struct{}

func (hasty) Send(context.Context, *channels.Call) channels.Result {
	return result(notifier.OutcomeSent, "")
}
func (hasty) Close() error { return nil }

// unrenewed is a ledger that never renews a delivery's first lease.
type unrenewed struct{ *faultyLedger }

func (u unrenewed) Renew(ctx context.Context, o notifier.Owner, h []notifier.Hold) ([]bool, error) {
	if h[0].Fence == 1 {
		return nil, errors.New("away")
	}
	return u.faultyLedger.Renew(ctx, o, h)
}

// lapsing makes the first lease of each alert expire after 1.5 seconds.
func lapsing(c *delivery.Config, policies map[string]string) {
	c.SoleOwner, c.Ledger = false, unrenewed{c.Ledger.(*faultyLedger)}
	policies["alert"] = "order: send_first\nchannels: [{channel: apns, send_timeout: 12s}]\nexpires_after: 1h\n" +
		"lease: 1500ms\ndata: {n: {required: true}}\nretry: {initial: 10ms, factor: 1, max: 10ms}\n"
}

// hang makes the first call outlast its lease.
func hang(_ *testing.T, open opener) {
	w := open(lapsing)
	w.provider.answer = func(_ context.Context, n int, _ *channels.Call) channels.Result {
		if n == 1 {
			<-time.After(4 * time.Second)
		}
		return result(notifier.OutcomeSent, "")
	}
	w.accept(request("alert", "k"))
}
