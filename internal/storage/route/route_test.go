package route

import (
	"errors"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

func TestCheckIntent(t *testing.T) {
	t.Parallel()
	type terms = []notifier.Terms
	expiring := ledger.Intent{ExpiresAt: at(time.Hour)}
	quiet := notifier.QuietHours{From: 60, To: 120, Zone: "UTC"}
	for _, c := range []struct {
		name   string
		intent ledger.Intent
		terms  terms
		valid  bool
	}{
		{"no route and no expiry", ledger.Intent{}, terms{{}, {}}, true},
		{"route with two addresses in a hop", expiring, terms{{Hop: 1}, {Hop: 1}, {Hop: 2}}, true},
		{"route without an expiry", ledger.Intent{}, terms{{Hop: 1}, {Hop: 2}}, false},
		{"quiet hours", expiring, terms{{Quiet: quiet}}, true},
		{"quiet hours without an expiry", ledger.Intent{}, terms{{Quiet: quiet}}, false},
		{"hops out of order", expiring, terms{{Hop: 2}, {Hop: 1}}, false},
		{"gap between hops", expiring, terms{{Hop: 1}, {Hop: 3}}, false},
		{"hop after a delivery without one", expiring, terms{{}, {Hop: 1}}, false},
		{"versioned intent and delivery", ledger.Intent{Version: 1}, terms{{Versioned: true}}, true},
		{"only the intent is versioned", ledger.Intent{Version: 1}, terms{{}}, false},
		{"only the delivery is versioned", ledger.Intent{}, terms{{Versioned: true}}, false},
	} {
		for _, terms := range c.terms {
			c.intent.Deliveries = append(c.intent.Deliveries, notifier.Delivery{Terms: terms})
		}
		if err := CheckIntent(&c.intent); (err == nil) != c.valid {
			t.Errorf("%s: got %v, want valid: %t", c.name, err, c.valid)
		}
	}
}

func TestBegin_HopDeadline(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name                     string
		giveUpAfter, start, want time.Duration
	}{
		{"give_up_after", time.Minute, 10 * time.Minute, 11 * time.Minute},
		{"half the remaining lifetime is shorter", 30 * time.Minute, 20 * time.Minute, 40 * time.Minute},
		{"last hop", 0, 10 * time.Minute, time.Hour},
		{"start after the expiry", time.Minute, 2 * time.Hour, time.Hour},
	} {
		d := notifier.Delivery{
			Lane: notifier.Lane{Priority: notifier.PriorityHigh}, Terms: notifier.Terms{Hop: 2, GiveUpAfter: c.giveUpAfter}, ExpiresAt: at(time.Hour),
		}
		want := Position{Hop: 2, Deadline: at(c.want), Due: at(c.want), Priority: notifier.PriorityHigh}
		if got := Begin(&d, at(c.start)); got != want {
			t.Errorf("%s: got %+v, want %+v", c.name, got, want)
		}
	}
}

// Whether the fallback follows an outcome depends on whether the policy prefers a loss to a duplicate.
func TestStopsRoute_OutcomeOfTheActiveHop(t *testing.T) {
	t.Parallel()
	const stops, fallsBack = "give up 1", "start 1"
	for _, c := range []struct {
		name                    string
		outcome                 trait
		atMostOnce, atLeastOnce string
	}{
		{"sent", sent, stops, stops},
		{"sent to a cc", combine(sent, cc), fallsBack, fallsBack},
		{"bounced", bounced, stops, fallsBack},
		{"invalid address", invalid, fallsBack, fallsBack},
		{"refused", refused, stops, fallsBack},
		{"refused before the provider had the message", combine(refused, func(s *stored) { s.Unsent = true }), fallsBack, fallsBack},
		{"unknown", unknown, stops, fallsBack},
		{"unknown and resolved as not sent", combine(unknown, resolvedAs(notifier.OutcomeNotSent)), fallsBack, fallsBack},
		{"unknown and resolved as sent", combine(unknown, resolvedAs(notifier.OutcomeSent)), stops, stops},
		{"frequency cap", capped, stops, stops},
		{"country cap of an SMS", combine(sms, suppressed(notifier.ReasonCapped, notifier.ScopeCountry.Cause())), fallsBack, fallsBack},
		{"newer version", stale, stops, stops},
		{"suppressed invalid address", suppressed(notifier.ReasonSuppression, notifier.CauseInvalidAddress), fallsBack, fallsBack},
		{"spam complaint", suppressed(notifier.ReasonSuppression, notifier.CauseComplaint), stops, fallsBack},
		{"unsubscribe", unsubscribed, stops, stops},
		{"cancelled", cancelled, stops, stops},
		{"timeout that an earlier release stored as cancelled", ended(notifier.StateCancelled, notifier.ReasonGaveUp), fallsBack, fallsBack},
	} {
		for _, policy := range []struct {
			name  string
			terms trait
			want  string
		}{
			{"claim_first", claimFirst, c.atMostOnce},
			{"unknown: stop", onUnknown(notifier.UnknownStop), c.atMostOnce},
			{"resend_keyed without a key window", keyed(0), c.atMostOnce},
			{"resend_keyed", keyed(time.Hour), c.atLeastOnce},
			{"unknown: resend", onUnknown(notifier.UnknownResend), c.atLeastOnce},
			{"unknown: lookup", onUnknown(notifier.UnknownLookup), c.atLeastOnce},
		} {
			position := map[string]string{stops: "closed", fallsBack: "hop 2 until 1h0m0s"}[policy.want]
			route := deliveries{hop(1, c.outcome), hop(2)}.with(policy.terms)
			advanceCase{c.name + ", " + policy.name, route, firstHop, 30 * time.Second, policy.want, position}.run(t, Options{}, noSuppression)
		}
	}
}

func TestStopsRoute_OtherHops(t *testing.T) {
	t.Parallel()
	const now = 70 * time.Second
	runAdvanceCases(t, Options{}, []advanceCase{
		{"cancelled later hop", deliveries{hop(1, invalid), hop(2, cancelled), hop(3)}, firstHop, now, "start 2", "hop 3 until 1h0m0s"},
		{"cancelled earlier hop", deliveries{hop(1, cancelled), hop(2, invalid), hop(3)}, secondHop, now, "start 2", "hop 3 until 1h0m0s"},
		{"unsubscribe on an earlier hop", deliveries{hop(1, unsubscribed), hop(2, due), hop(3)}, secondHop, now, "give up 2", "hop 2, check at 1h0m0s"},
		{"unsubscribe on a later hop", deliveries{hop(1, invalid), hop(2), hop(3, unsubscribed)}, firstHop, now, "start 1", "hop 2 until 2m10s"},
		{"unknown earlier hop", deliveries{hop(1, unknown), hop(2, due), hop(3)}, secondHop, now, "", "hop 2 until 2m0s"},
		{"unknown and cancelled earlier hop", deliveries{hop(1, unknown, cancelledTooLate), hop(2, due), hop(3)}, secondHop, now, "", "hop 2 until 2m0s"},
		{"unknown earlier hop under claim_first", deliveries{hop(1, unknown), hop(2, due), hop(3)}.with(claimFirst), secondHop, now,
			"give up 2", "hop 2, check at 1h0m0s"},
		{"cancelled earlier hop under claim_first", deliveries{hop(1, cancelled), hop(2, due), hop(3)}.with(claimFirst), secondHop, now,
			"", "hop 2 until 2m0s"},
		{"later hop with one address sent", deliveries{hop(1, invalid), hop(2, sent), hop(2)}, firstHop, now, "give up 2", "closed"},
	})
}

func TestAdvance_EndsUnnecessaryDeliveries(t *testing.T) {
	t.Parallel()
	const now = 30 * time.Second
	confirmed := receipt(notifier.StateDelivered, "")
	runAdvanceCases(t, Options{}, []advanceCase{
		{"no deliveries", nil, firstHop, now, "", "closed"},
		{"no route", deliveries{unrouted(sent), unrouted()}, firstHop, now, "", "closed"},
		{"late success of the first hop", deliveries{hop(1, sent), hop(2, due)}, secondHop, now, "give up 1", "closed"},
		{"fallback sent while the first hop retries", deliveries{hop(1, retrying), hop(2, sent)}, secondHop, now, "give up 0", "closed"},
		{"fallback sent while the first hop is in flight", deliveries{hop(1, inFlight), hop(2, sent)}, secondHop, now, "flag 0", "hop 2, check at 1h0m0s"},
		{"call in flight that is already flagged", deliveries{hop(1, inFlight, cancelRequested(notifier.ReasonGaveUp)), hop(2, sent)}, secondHop, now,
			"", "hop 2, check at 1h0m0s"},
		{"fallback sent to a cc", deliveries{hop(1, retrying), hop(2, cc, sent)}, secondHop, now, "", "hop 2, check at 1h0m0s"},
		{"one of two addresses sent", deliveries{hop(1, sent), hop(1), hop(2)}, firstHop, now, "give up 2", "hop 1, check at 1h0m0s"},
		{"active hop cancelled in flight", deliveries{hop(1, inFlight, cancelRequested(notifier.ReasonCaller)), hop(2)}, firstHop, now,
			"give up 1", "hop 1, check at 1h0m0s"},
		{"receipt for a hop that waits for a retry", deliveries{hop(1, retrying, maybeArrived, confirmed), hop(2)}, firstHop, now,
			"end 0 as sent, give up 1", "closed"},
		{"bounce of a hop that waits for a retry", deliveries{hop(1, retrying, maybeArrived, receipt(notifier.StateRejected, notifier.ReasonRefused)), hop(2)},
			firstHop, now, "end 0 as sent, start 1", "hop 2 until 1h0m0s"},
		{"retry without a receipt", deliveries{unrouted(retrying, maybeArrived)}, closed, now, "", "closed"},
		{"receipt without an attempt that may have arrived", deliveries{unrouted(retrying, confirmed)}, closed, now, "", "closed"},
		{"receipt for a call in flight", deliveries{unrouted(inFlight, maybeArrived, confirmed)}, closed, now, "", "closed"},
	})
}

func TestStartNextHop(t *testing.T) {
	t.Parallel()
	const early, deadline = time.Minute - 1, time.Minute
	flagged := cancelRequested(notifier.ReasonGaveUp)
	runAdvanceCases(t, Options{}, []advanceCase{
		{"before the deadline", deliveries{hop(1), hop(2)}, firstHop, early, "", "hop 1 until 1m0s"},
		{"deadline", deliveries{hop(1), hop(2), hop(3)}, firstHop, deadline, "start 1", "hop 2 until 2m0s"},
		{"deadline during a call", deliveries{hop(1, inFlight), hop(2)}, firstHop, deadline, "start 1", "hop 2 until 1h0m0s"},
		{"deadline under claim_first", deliveries{hop(1), hop(2)}.with(claimFirst), firstHop, deadline, "give up 0, start 1", "hop 2 until 1h0m0s"},
		{"deadline during a call under claim_first", deliveries{hop(1, inFlight), hop(1), hop(2)}.with(claimFirst), firstHop, deadline,
			"give up 1, flag 0", "hop 1 until 1m0s, check at 1m1s"},
		{"flagged call still in flight", deliveries{hop(1, inFlight, flagged), hop(2)}.with(claimFirst), noDeadline, deadline, "", "hop 1, check at 1m1s"},
		{"flagged call that sent nothing", deliveries{hop(1, gaveUp), hop(2)}.with(claimFirst), firstHop, deadline, "start 1", "hop 2 until 1h0m0s"},
		{"earlier at-most-once hop in flight", deliveries{hop(1, onUnknown(notifier.UnknownStop), inFlight), hop(2, invalid), hop(3)}, secondHop, 2 * time.Minute,
			"flag 0", "hop 2 until 2m0s, check at 2m1s"},
		{"earlier hop still retrying", deliveries{hop(1, retrying), hop(2, invalid), hop(3)}, secondHop, deadline, "start 2", "hop 3 until 1h0m0s"},
		{"one of two addresses failed", deliveries{hop(1, invalid), hop(1), hop(2)}, firstHop, early, "", "hop 1 until 1m0s"},
		{"both addresses failed", deliveries{hop(1, invalid), hop(1, invalid), hop(2)}, firstHop, early, "start 2", "hop 2 until 1h0m0s"},
		{"next hop with two addresses", deliveries{hop(1, invalid), hop(2), hop(2), hop(3)}, firstHop, deadline, "start 1, start 2", "hop 2 until 2m0s"},
		{"next hop in quiet hours", deliveries{hop(1, invalid), hop(2, quietUntil(30*time.Minute)), hop(3)}, firstHop, deadline,
			"start 1 (quiet_hours until 30m0s)", "hop 2 until 31m0s"},
		{"last hop retrying", deliveries{hop(1, invalid), hop(2, retrying)}, secondHop, deadline, "", "hop 2, check at 1h0m0s"},
		{"last hop at its expiry", deliveries{hop(1, invalid), hop(2, retrying)}, secondHop, time.Hour, "", "hop 2 until 2m0s, check at 1h0m1s"},
		{"next hop at its expiry", deliveries{hop(1, invalid), hop(2)}, firstHop, time.Hour, "", "hop 1 until 1m0s, check at 1h0m1s"},
		{"every hop failed", deliveries{hop(1, invalid), hop(2, invalid)}, secondHop, deadline, "", "closed"},
	})
}

// await_receipt makes the next hop wait for give_up_after from the send, unless a receipt decides earlier.
func TestReceiptDeadline_AwaitReceipt(t *testing.T) {
	t.Parallel()
	const (
		deadline, early = 70 * time.Second, 70*time.Second - 1
		waiting         = "hop 1 until 1m0s, check at 1m10s"
		lastHop         = "hop 2 until 1h0m0s"
	)
	awaiting := func(traits ...trait) trait { return hop(1, awaitReceipt, combine(traits...)) }
	runAdvanceCases(t, Options{}, []advanceCase{
		{"no receipt yet", deliveries{awaiting(sent), hop(2)}, firstHop, early, "", waiting},
		{"no receipt in time", deliveries{awaiting(sent), hop(2)}, firstHop, deadline, "start 1", lastHop},
		{"send after a pause", deliveries{awaiting(sent), hop(2)}, noDeadline, early, "", "hop 1, check at 1m10s"},
		{"send near the expiry", deliveries{awaiting(sent, endedAt(59*time.Minute)), hop(2)}, noDeadline, 59 * time.Minute, "", "hop 1, check at 59m30s"},
		{"sent receipt", deliveries{awaiting(sent, receipt(notifier.StateSent, "")), hop(2)}, firstHop, early, "", waiting},
		{"delivered receipt", deliveries{awaiting(delivered), hop(2)}, firstHop, deadline, "give up 1", "closed"},
		{"failure receipt", deliveries{awaiting(bounced), hop(2)}, firstHop, early, "start 1", lastHop},
		{"resolution as sent", deliveries{awaiting(unknown, resolvedAs(notifier.OutcomeSent)), hop(2)}, firstHop, early, "give up 1", "closed"},
		{"cancellation after the send", deliveries{awaiting(sent, cancelledTooLate), hop(2)}, firstHop, early, "give up 1", "closed"},
		{"one of two addresses bounced", deliveries{awaiting(bounced), awaiting(sent), hop(2)}, firstHop, early, "", waiting},
		{"one of two addresses delivered", deliveries{awaiting(bounced), awaiting(delivered), hop(2)}, firstHop, early, "give up 2", "closed"},
		{"latest of three sends", deliveries{awaiting(sent, endedAt(0)), awaiting(sent), awaiting(sent, endedAt(0)), hop(2)}, firstHop, early, "", waiting},
		{"only a cc was sent", deliveries{awaiting(invalid), awaiting(cc, sent), hop(2)}, firstHop, early, "start 2", lastHop},
		{"late send after the fallback started", deliveries{awaiting(sent), hop(2, due)}, secondHop, early, "", "hop 2, check at 1h0m0s"},
		{"late send and a failed fallback", deliveries{awaiting(sent), hop(2, invalid), hop(3)}, secondHop, early, "start 2", "hop 3 until 1h0m0s"},
		{"late receipt", deliveries{awaiting(delivered), hop(2, due), hop(3)}, secondHop, deadline, "give up 1, give up 2", "closed"},
		{"late receipt after the fallback was sent", deliveries{awaiting(delivered), hop(2, sent)}, secondHop, deadline, "", "closed"},
	})
}

func TestOptedOut_BeforeTheHopIsLeased(t *testing.T) {
	t.Parallel()
	const stopped, lastHop = "hop 1 until 1m0s, check at 1m1s", "hop 2 until 1h0m0s"
	for _, c := range []struct {
		ordinal uint16
		cause   notifier.SuppressionCause
		advanceCase
	}{
		{0, notifier.CauseUnsubscribe, advanceCase{"unsubscribe", deliveries{hop(1), hop(2), hop(3)}, firstHop, time.Minute, "give up 1, give up 2", stopped}},
		{0, notifier.CauseInvalidAddress, advanceCase{"invalid address", deliveries{hop(1), hop(2)}, firstHop, time.Minute, "start 1", lastHop}},
		{0, notifier.CauseComplaint, advanceCase{"complaint", deliveries{hop(1), hop(2)}, firstHop, time.Minute, "start 1", lastHop}},
		{0, notifier.CauseComplaint, advanceCase{"complaint under claim_first", deliveries{hop(1), hop(2)}.with(claimFirst), firstHop, time.Minute, "give up 1", stopped}},
		{0, "", advanceCase{"no suppression during a call under claim_first", deliveries{hop(1, inFlight, maybeArrived), hop(2)}.with(claimFirst),
			firstHop, time.Minute, "flag 0", stopped}},
		{0, notifier.CauseUnsubscribe, advanceCase{"finished hop", deliveries{hop(1, invalid), hop(2)}, firstHop, time.Minute, "start 1", lastHop}},
		{1, notifier.CauseUnsubscribe, advanceCase{"next hop", deliveries{hop(1), hop(2)}, firstHop, time.Minute, "start 1", lastHop}},
		// The ledger cannot query the suppressions of a delivery that it has not stored.
		{3, notifier.CauseUnsubscribe, advanceCase{"redrive in the same plan", deliveries{hop(1, gaveUp), hop(2, bounced), hop(3, gaveUp)}, closed, time.Minute,
			"redrive 0, redrive 2", "hop 3 until 1h0m0s"}},
	} {
		c.run(t, Options{}, func(d *Delivery) (notifier.SuppressionCause, error) {
			if d.ID.Ordinal != c.ordinal {
				return "", nil
			}
			return c.cause, nil
		})
	}
}

func TestOptedOut_FailedQueryStartsNoHop(t *testing.T) {
	t.Parallel()
	n := deliveries{hop(1), hop(2)}.load()
	n.Position = firstHop
	failure := errors.New("connection lost")
	err := n.Advance(at(time.Minute), Options{}, func(*Delivery) (notifier.SuppressionCause, error) { return "", failure })
	if !errors.Is(err, failure) {
		t.Errorf("got %v, want %v", err, failure)
	}
	wantPlan(t, n, "", "hop 1 until 1m0s")
}

func TestResumeAfterBounce(t *testing.T) {
	t.Parallel()
	const now, late = 2 * time.Minute, 70*time.Second + 1
	const lastHop, firstResumed = "hop 2 until 1h0m0s", "hop 2, check at 1h0m0s"
	bounce := receipt(notifier.StateRejected, notifier.ReasonRefused)
	message := func(id string, state notifier.State) trait {
		r := newReceipt(state, "", 20*time.Second)
		r.Message = id
		return withEvidence(r)
	}
	runAdvanceCases(t, Options{}, []advanceCase{
		{"later hops", deliveries{hop(1, bounced), hop(2, gaveUp), hop(3, gaveUp)}, closed, now,
			"redrive 1, redrive 2 (next_channel until 1h0m0s)", "hop 2 until 3m0s"},
		{"bounce at give_up_after", deliveries{hop(1, bouncedAt(70*time.Second)), hop(2, gaveUp)}, closed, now, "redrive 1", lastHop},
		{"bounce after give_up_after", deliveries{hop(1, bouncedAt(late)), hop(2, gaveUp)}, closed, now, "", "closed"},
		{"earlier hop after a late bounce", deliveries{hop(1, gaveUp), hop(2, bouncedAt(late)), hop(3, gaveUp)}, closed, now, "redrive 0", firstResumed},
		{"another address of the bounced hop", deliveries{hop(1, bounced), hop(1, gaveUp), hop(2, invalid)}, closed, now, "", "closed"},
		{"hop that failed by itself", deliveries{hop(1, invalid), hop(2, bounced)}, closed, now, "", "closed"},
		{"latest of three bounces", deliveries{hop(1, bounced), hop(1, bouncedAt(late)), hop(1, bounced), hop(2, gaveUp)}, closed, now, "", "closed"},
		{"bounce of a cc", deliveries{hop(1, invalid), hop(1, cc, bounced), hop(2, gaveUp)}, closed, now, "", "closed"},
		{"sent receipt long after the bounce", deliveries{hop(1, bounced, withEvidence(newReceipt(notifier.StateSent, "", late))), hop(2, gaveUp)}, closed, now,
			"redrive 1", lastHop},
		{"bounce while a retry waits", deliveries{hop(1, retrying, maybeArrived, bounce), hop(2, gaveUp)}, firstHop, now, "end 0 as sent, redrive 1", lastHop},
		{"bounce during a retry's call", deliveries{hop(1, gaveUp), hop(2, inFlight, bounce)}, secondHop, now, "", "hop 2, check at 1h0m0s"},
		{"bounce of one of two messages", deliveries{hop(1, awaitReceipt, sent, message("a", notifier.StateRejected), message("b", notifier.StateSent)), hop(2, gaveUp)},
			closed, now, "", "closed"},
		{"another address arrived", deliveries{hop(1, bounced), hop(1, sent), hop(2, gaveUp)}, closed, now, "", "closed"},
		{"a cc arrived", deliveries{hop(1, bounced), hop(1, cc, sent), hop(2, gaveUp)}, closed, now, "redrive 2", lastHop},
		{"first hop sent without its receipt", deliveries{hop(1, awaitReceipt, sent), hop(2, bounced), hop(3, gaveUp)}, closed, now, "redrive 2", "hop 3 until 1h0m0s"},
		{"expired", deliveries{hop(1, bounced), hop(2, gaveUp)}, closed, time.Hour, "", "closed"},
		{"cancelled", deliveries{hop(1, bounced), hop(1, cc, cancelled), hop(2, gaveUp)}, closed, now, "", "closed"},
		{"content erased", deliveries{hop(1, bounced), hop(2, gaveUp, noContent)}, closed, now, "", "closed"},
		{"too many deliveries", deliveries{hop(1, bounced), hop(2, gaveUp)}.withoutFreeOrdinals(), closed, now, "", "closed"},
		{"claim_first", deliveries{hop(1, bounced), hop(2, gaveUp)}.with(claimFirst), closed, now, "", "closed"},
		{"at-most-once hop resolved as not sent", deliveries{hop(1, onUnknown(notifier.UnknownStop), bounced, resolvedAs(notifier.OutcomeNotSent)), hop(2, gaveUp)},
			closed, now, "", "closed"},
		{"earlier at-most-once hop", deliveries{hop(1, onUnknown(notifier.UnknownStop), gaveUp), hop(2, bounced)}, closed, now, "", "closed"},
		{"duplicate receipt", deliveries{hop(1, bounced), hop(2, gaveUp), hop(2, redriveOf(1, time.Minute), due)}, secondHop, now, "", firstResumed},
		{"resumed hop that was given up again", deliveries{hop(1, bounced), hop(2, gaveUp), hop(2, redriveOf(1, time.Minute), gaveUp)}, closed, now, "", "closed"},
		{"scheduled hop that is not a redrive", deliveries{hop(1, bounced), hop(2, sendAt(time.Minute), gaveUp)}, closed, now, "redrive 1", lastHop},
		{"restarted route with a later expiry", deliveries{
			hop(1, expired), hop(2, expired),
			hop(1, redriveOf(0, 2*time.Hour), expiresAt(3*time.Hour), bouncedAt(121*time.Minute), endedAt(121*time.Minute)),
			hop(2, redriveOf(1, 2*time.Hour), expiresAt(3*time.Hour), gaveUp),
		}, closed, 122 * time.Minute, "redrive 3 expiring at 3h0m0s", "hop 2 until 3h0m0s"},
	})
}

func TestLastAllowedHop_LimitsTheHopsThatResume(t *testing.T) {
	t.Parallel()
	const now, resumed = 2 * time.Minute, "hop 2, check at 1h0m0s"
	runAdvanceCases(t, Options{}, []advanceCase{
		{"unsubscribe on a later hop", deliveries{hop(1, gaveUp), hop(2, bounced), hop(3, unsubscribed), hop(4, gaveUp)}, closed, now, "redrive 0", resumed},
		{"frequency cap on a later hop", deliveries{hop(1, gaveUp), hop(2, bounced), hop(3, capped), hop(4, gaveUp)}, closed, now, "redrive 0", resumed},
		{"newer version on a later hop", deliveries{hop(1, gaveUp), hop(2, bounced), hop(3, stale), hop(4, gaveUp)}, closed, now, "", "closed"},
		{"unsubscribe after an attempt that may have arrived", deliveries{hop(1, gaveUp), hop(2, bounced), hop(3, unsubscribed, maybeArrived)}, closed, now, "", "closed"},
		{"another address of the unsubscribed hop", deliveries{hop(1, unsubscribed), hop(1, gaveUp), hop(2, bounced)}, closed, now, "redrive 1", resumed},
		{"redriven hop after an unsubscribe", deliveries{hop(1, unsubscribed), hop(2, gaveUp), hop(3, gaveUp), hop(3, redriveOf(2, 0), bounced)}, closed, now, "", "closed"},
	})
}

// A resend_keyed hop that may have arrived resumes only in the first half of its key window.
func TestResendDeadline(t *testing.T) {
	t.Parallel()
	const window = 10 * time.Minute
	route := func(first ...trait) deliveries { return deliveries{hop(1, gaveUp, combine(first...)), hop(2, bounced)} }
	runAdvanceCases(t, Options{}, []advanceCase{
		{"within half the window", route(keyed(window), maybeArrived), closed, window/2 - 1, "redrive 0 expiring at 5m0s", "hop 2, check at 5m0s"},
		{"at half the window", route(keyed(window), maybeArrived), closed, window / 2, "", "closed"},
		{"window longer than the lifetime", route(keyed(24*time.Hour), maybeArrived), closed, window, "redrive 0", "hop 2, check at 1h0m0s"},
		{"nothing may have arrived", route(keyed(window)), closed, window, "redrive 0", "hop 2, check at 1h0m0s"},
		{"not keyed", route(maybeArrived), closed, window, "redrive 0", "hop 2, check at 1h0m0s"},
	})

	n := route(keyed(window), maybeArrived).load()
	n.resumeAfterBounce(at(time.Minute))
	if got, want := n.Plan.Create[0].RouteExpiry().UTC().Format(time.RFC3339), "2027-01-09T13:00:00Z"; got != want {
		t.Errorf("the redrive records the expiry %s, want the route's, %s", got, want)
	}
}

// A deliberate wait postpones a hop's deadline or stops its timer. A wait for a failing provider does not.
func TestScheduleNextCheck_WaitReasonAndRouteTimer(t *testing.T) {
	t.Parallel()
	const now, postponed, stopped, lastHop = time.Minute, "hop 1 until 11m0s", "hop 1, check at 1m15s", "hop 2 until 1h0m0s"
	waiting := func(reason notifier.Reason, until time.Duration) deliveries {
		return deliveries{hop(1, waits(reason, until)), hop(2)}
	}
	deferred := waits(notifier.ReasonCap, 10*time.Minute)
	runAdvanceCases(t, Options{}, []advanceCase{
		{"send_at", waiting(notifier.ReasonScheduled, 10*time.Minute), firstHop, now, "", postponed},
		{"quiet hours", waiting(notifier.ReasonQuietHours, 10*time.Minute), firstHop, now, "", postponed},
		{"quiet hours that no worker has recorded", deliveries{hop(1, quietUntil(10*time.Minute)), hop(2)}, firstHop, now, "", postponed},
		{"frequency cap", waiting(notifier.ReasonCap, 10*time.Minute), firstHop, now, "", postponed},
		{"frequency cap on one of three addresses", deliveries{hop(1), hop(1, deferred), hop(1), hop(2)}, firstHop, now, "", postponed},
		{"frequency cap that has ended", waiting(notifier.ReasonCap, now), firstHop, now, "start 1", lastHop},
		{"frequency cap that ended before a restart of the timer", waiting(notifier.ReasonCap, time.Second), noDeadline, now, "", "hop 1 until 2m0s"},
		{"pause", waiting(notifier.ReasonPaused, 10*time.Minute), firstHop, now, "", stopped},
		{"pause that has ended", waiting(notifier.ReasonPaused, now), noDeadline, now, "", "hop 1 until 2m0s"},
		{"Redis outage", waiting(notifier.ReasonRedisDown, 10*time.Minute), firstHop, now, "", stopped},
		{"backoff", waiting(notifier.ReasonBackoff, 10*time.Minute), firstHop, now, "start 1", lastHop},
		{"circuit breaker", waiting(notifier.ReasonBreaker, 10*time.Minute), firstHop, now, "start 1", lastHop},
		{"throttling", waiting(notifier.ReasonThrottled, 10*time.Minute), firstHop, now, "start 1", lastHop},
	})
}

func TestStopTimer_DuringAPause(t *testing.T) {
	t.Parallel()
	// The pause after a restore matches by the time of acceptance.
	paused := Options{Paused: func(d *notifier.Delivery) bool {
		return d.AcceptedAt.Equal(at(0)) && d.Lane.Channel == notifier.ChannelEmail
	}}
	route := deliveries{hop(1), hop(2)}
	runAdvanceCases(t, paused, []advanceCase{
		{"shortest poll", route, firstHop, 2 * time.Second, "", "hop 1, check at 3s"},
		{"a quarter of the age", route, firstHop, 4 * time.Minute, "", "hop 1, check at 5m0s"},
		{"longest poll", route, firstHop, 28 * time.Minute, "", "hop 1, check at 33m0s"},
		{"a quarter of the remaining lifetime", route, firstHop, 56 * time.Minute, "", "hop 1, check at 57m0s"},
		{"before send_at", route.with(sendAt(10 * time.Minute)), firstHop, time.Minute, "", "hop 1, check at 10m0s"},
		{"bulk", route.with(bulk), firstHop, time.Minute, "", "hop 1, check at 30m0s, queued for email.main"},
		{"channel that is not paused", route.with(sms), firstHop, time.Minute, "start 1", "hop 2 until 1h0m0s"},
	})
}

func failedWith(failures ...Failure) trait {
	return func(s *stored) {
		s.Fails = len(failures)
		s.Failures = failures
		s.Fence = failures[len(failures)-1].Fence
	}
}

func TestScheduleNextCheck_BulkHop(t *testing.T) {
	t.Parallel()
	campaign := deliveries{hop(1), hop(2)}.with(bulk)
	const lastHop = "hop 2 until 1h0m0s"
	runAdvanceCases(t, Options{Covered: func(notifier.Lane, time.Duration) bool { return true }}, []advanceCase{
		{"queued", campaign, firstHop, time.Minute, "", "hop 1, check at 30m0s, queued for email.main"},
		{"queued just before half its lifetime", campaign, noDeadline, 30*time.Minute - time.Millisecond, "", "hop 1, check at 30m0.999s, queued for email.main"},
		{"queued at half its lifetime", campaign, noDeadline, 30 * time.Minute, "", "hop 1 until 31m0s"},
		{"queued in quiet hours", campaign.with(quietUntil(10 * time.Minute)), firstHop, time.Minute, "", "hop 1 until 11m0s"},
		{"queued for the backup", campaign.with(failedWith(Failure{Fence: 1})), firstHop, time.Minute, "", "hop 1, check at 1m15s"},
	})
	undecided := func(lane notifier.Lane) bool { return lane.Channel == notifier.ChannelEmail }
	runAdvanceCases(t, Options{Failing: func(notifier.Lane) bool { return true }, Undecided: undecided}, []advanceCase{
		{"account begins to fail", campaign, noDeadline, time.Minute, "", "hop 1 until 2m0s"},
		{"deadline while other nodes may still send", campaign, firstHop, time.Minute, "", "hop 1 until 1m0s, check at 1m1s"},
		{"deadline when no node can send", campaign.with(sms), firstHop, time.Minute, "start 1", lastHop},
		{"normal priority does not wait for other nodes", deliveries{hop(1), hop(2)}, firstHop, time.Minute, "start 1", lastHop},
	})
	advanceCase{"deadline on a single node", campaign, firstHop, 30 * time.Minute, "start 1", lastHop}.run(t, Options{}, noSuppression)
}

func TestIsFailing(t *testing.T) {
	t.Parallel()
	const now = 10 * time.Minute
	recent := Failure{Fence: 2, Owner: "node", At: at(now - time.Second)}
	old := Failure{Fence: 1, Owner: "node", At: at(0)}
	atBackup := Failure{Fence: 2, Owner: ledger.Owner("node").Via("backup"), At: recent.At}
	withBackup := Options{Covered: func(_ notifier.Lane, age time.Duration) bool { return age < time.Minute }}
	blocked := waits(notifier.ReasonBreaker, now+1)
	for _, c := range []struct {
		name     string
		delivery trait
		options  Options
		want     bool
	}{
		{"queued", due, Options{Failing: func(notifier.Lane) bool { return false }}, false},
		{"failing account", due, Options{Failing: func(notifier.Lane) bool { return true }}, true},
		{"circuit breaker", blocked, Options{}, true},
		{"throttled", waits(notifier.ReasonThrottled, now+1), Options{}, true},
		{"bad credentials", waits(notifier.ReasonBadCredentials, now+1), Options{}, true},
		{"circuit breaker whose wait has ended", waits(notifier.ReasonBreaker, now), Options{}, false},
		{"frequency cap", waits(notifier.ReasonCap, now+1), Options{}, false},
		{"failure without a backup", failedWith(recent), Options{}, true},
		{"failure that the backup covers", failedWith(recent), withBackup, false},
		{"one failure that the backup does not cover", failedWith(old, recent), withBackup, true},
		{"failure of the backup", failedWith(atBackup), withBackup, true},
		{"keyed delivery, which cannot move to the backup", combine(failedWith(recent), keyed(time.Hour)), withBackup, true},
		{"wait that the covered failure caused", combine(failedWith(recent), blocked), withBackup, false},
		{"wait after a lease without an attempt", combine(failedWith(recent), blocked, func(s *stored) { s.Fence++ }), withBackup, true},
		{"frequency cap after a covered failure", combine(failedWith(recent), waits(notifier.ReasonCap, now+1), func(s *stored) { s.Fence++ }), withBackup, false},
	} {
		d := deliveries{hop(1, bulk, c.delivery)}.load().Deliveries[0]
		if got := d.isFailing(at(now), c.options); got != c.want {
			t.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
}
