package delivery

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/caps"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/internal/engine/clock"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// attemptScript sets the responses that an attempt gets, and records its releases and writes.
type attemptScript struct {
	// obstacle, if set, is a fault that the attempt meets.
	obstacle string
	outcome  notifier.Outcome
	terms    notifier.Terms
	trace    []string
}

func (s *attemptScript) record(event string) { s.trace = append(s.trace, event) }

type scriptedLedger struct {
	noPauses
	*attemptScript
}

func (l scriptedLedger) Permit(context.Context, ledger.Owner, []ledger.Permit) ([]bool, error) {
	return []bool{l.obstacle != "permit denied"}, nil
}

func (l scriptedLedger) Renew(context.Context, ledger.Owner, []ledger.LeaseID) ([]bool, error) {
	time.Sleep(2 * time.Second)
	l.record("renew")
	return []bool{l.obstacle != "sent by the next lease"}, nil
}

func (l scriptedLedger) Complete(_ context.Context, _ ledger.Owner, c []ledger.Completion) ([]ledger.WriteResult, error) {
	l.record("end:" + string(c[0].State))
	return []ledger.WriteResult{{Verdict: ledger.VerdictDone, State: c[0].State}}, nil
}

func (l scriptedLedger) Return(_ context.Context, _ ledger.Owner, r []ledger.Return) ([]ledger.WriteResult, error) {
	l.record("requeue:" + string(r[0].Reason))
	return []ledger.WriteResult{{Verdict: ledger.VerdictDone, State: notifier.StatePending}}, nil
}

type scriptedClaims struct {
	Claims
	*attemptScript
}

func (c scriptedClaims) Acquire(context.Context, claims.Claim, time.Duration) (claims.Answer, error) {
	switch c.obstacle {
	case "claims unavailable":
		return claims.Answer{}, errors.New("unavailable")
	case "sent by the next lease":
		return claims.Answer{Status: claims.StatusDone, Outcome: notifier.OutcomeSent.String()}, nil
	}
	return claims.Answer{Status: claims.StatusGranted}, nil
}

func (c scriptedClaims) Renew(context.Context, claims.Claim, time.Duration) (bool, error) {
	return true, nil
}

func (c scriptedClaims) Release(context.Context, claims.Claim) error {
	c.record("release")
	return nil
}

func (c scriptedClaims) WriteTombstone(context.Context, claims.Claim, string, time.Duration) error {
	c.record("tombstone")
	return nil
}

type scriptedCaps struct {
	Caps
	*attemptScript
}

// Spend always grants the recipient's cap, so there is a unit to refund.
func (c scriptedCaps) Spend(_ context.Context, _, _ string, of []caps.Cap) (caps.Decision, error) {
	switch {
	case of[0].Name == "wide" && c.obstacle == "cap full":
		return caps.Decision{Denied: "wide", After: time.Hour}, nil
	case of[0].Name == "wide" && c.obstacle == "caps unavailable":
		return caps.Decision{}, errors.New("unavailable")
	}
	return caps.Decision{Granted: true}, nil
}

func (c scriptedCaps) Refund(_ context.Context, _, _ string, of []caps.Cap) error {
	if of[0].Name == "narrow" {
		c.record("refund")
	}
	return nil
}

type scriptedChannel struct {
	channels.Channel
	*attemptScript
}

func (c scriptedChannel) Send(_ context.Context, call *channels.Call) channels.Result {
	if call.Guard.Pass() != nil {
		c.record("gate closed")
	}
	if c.obstacle == "response during a renewal" {
		time.Sleep(21 * time.Second) // the renewal starts after a third of the lease
	}
	return channels.Result{Outcome: c.outcome}
}

// What a crash leaves behind depends on the order of an attempt's releases and writes. A trace without "release" keeps
// its claim, as that of a rejected claim_first message does.
func TestEnd_ReleasesOrKeepsClaimAndCapsWhenSentRejectedOrUnsent(t *testing.T) {
	t.Parallel()
	const claimFirst, sendFirst = notifier.OrderClaimFirst, notifier.OrderSendFirst
	for _, tc := range []struct {
		order    notifier.Order
		obstacle string
		outcome  notifier.Outcome
		terms    notifier.Terms
		want     string
	}{
		{order: claimFirst, outcome: notifier.OutcomeSent, want: "end:sent tombstone"},
		{order: claimFirst, outcome: notifier.OutcomeUnknown, want: "end:unknown tombstone"},
		{order: claimFirst, outcome: notifier.OutcomeRejected, want: "refund end:rejected refund"},
		{order: claimFirst, outcome: notifier.OutcomeNotSent, want: "refund release requeue:backoff"},
		{order: sendFirst, outcome: notifier.OutcomeSent, want: "tombstone end:sent"},
		{order: sendFirst, outcome: notifier.OutcomeUnknown, want: "release requeue:backoff"},
		{order: sendFirst, outcome: notifier.OutcomeRejected, want: "refund end:rejected refund release"},
		{order: sendFirst, outcome: notifier.OutcomeNotSent, want: "refund release requeue:backoff"},
		{order: sendFirst, outcome: notifier.OutcomeUnknown, terms: notifier.Terms{Unknown: notifier.UnknownStop}, want: "release end:unknown"},
		// Redis may have granted the claim despite the error.
		{order: sendFirst, obstacle: "claims unavailable", outcome: notifier.OutcomeUnknown,
			terms: notifier.Terms{RedisDown: notifier.RedisDownProceed}, want: "release requeue:backoff"},
		{order: sendFirst, obstacle: "response during a renewal", outcome: notifier.OutcomeSent, want: "renew tombstone end:sent"},
		{order: sendFirst, obstacle: "sent by the next lease", want: "renew"},
		{order: claimFirst, obstacle: "draining", want: "requeue:due"},
		{order: claimFirst, obstacle: "cap full", want: "refund release end:suppressed"},
		{order: claimFirst, obstacle: "caps unavailable", want: "release requeue:redis_down"},
		{order: claimFirst, obstacle: "permit denied", want: "refund release requeue:due"},
	} {
		t.Run(string(tc.order)+"/"+cmp.Or(tc.obstacle, tc.outcome.String()), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				script := &attemptScript{obstacle: tc.obstacle, outcome: tc.outcome, terms: tc.terms}
				runScriptedAttempt(t, tc.order, script)
				if got := strings.Join(script.trace, " "); got != tc.want {
					t.Errorf("got %q, want %q", got, tc.want)
				}
			})
		})
	}
}

func runScriptedAttempt(t *testing.T, order notifier.Order, script *attemptScript) {
	t.Helper()
	e := newIdleEngine(t, Config{
		Ledger: store.NewHandle(scriptedLedger{attemptScript: script}),
		Claims: scriptedClaims{attemptScript: script},
		Caps:   scriptedCaps{attemptScript: script},
	}, 4)
	refreshPauses(t, e)
	go e.permits.Run(t.Context().Done())
	go e.completes.Run(t.Context().Done())
	go e.returns.Run(t.Context().Done())
	t.Cleanup(e.cancelCalls)

	l := newLeasedDelivery(time.Minute, time.Hour)
	l.Order = order
	l.Lane = notifier.Lane{Channel: shop.Channel, Account: shop.Name, Priority: notifier.PriorityNormal}
	l.Terms.SendTimeout = 30 * time.Second
	l.Terms.Unknown = script.terms.Unknown
	l.Terms.RedisDown = script.terms.RedisDown
	l.Terms.Caps = []notifier.Cap{
		{Name: "narrow", Slot: "a", Limit: 1, Window: time.Hour, Scope: notifier.ScopeRecipient, Then: notifier.CapSuppress},
		{Name: "wide", Slot: "b", Limit: 1, Window: time.Hour, Scope: notifier.ScopeRecipient, Then: notifier.CapSuppress},
	}
	a := e.accounts()[shop]
	a.channel = scriptedChannel{attemptScript: script}
	if !a.Reserve(l.Lane.Priority) {
		t.Fatal("the account has no free slot")
	}
	e.draining.Store(script.obstacle == "draining")
	newAttempt(e, a, l, clock.Read()).run()
	if n := len(a.permitWindow); n != 0 {
		t.Errorf("%d attempts remain in the permit window", n)
	}
}
