package delivery

import (
	"context"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/account/pace"
	"github.com/notifier/notifier/internal/engine/account/receivers"
	"github.com/notifier/notifier/internal/engine/clock"
	"github.com/notifier/notifier/internal/engine/coord"
	"github.com/notifier/notifier/internal/engine/repair"
	"github.com/notifier/notifier/internal/engine/risk"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/text/spelling"
)

// attempt is the state of one delivery attempt, from its lease to its recorded outcome.
type attempt struct {
	leasedDelivery
	// owner holds the lease and the claim.
	owner    ledger.Owner
	claim    coord.Claim
	capUnits coord.CapUnits
	// ticket is nil if the account has no rate limit.
	ticket *pace.Ticket
	// attachments is set while the attempt holds the delivery's files.
	attachments *[]notifier.Attachment

	// ended is true once the attempt has moved the delivery to a final state.
	ended bool
	// repliesApplied is true once applyReplies has run.
	repliesApplied bool
	// awaitsRename is true if the recipient suppressed a type that the delivery's may have replaced.
	awaitsRename bool
	// mayHoldClaim is true once the claim is acquired, or the attempt has continued without a response from Redis.
	mayHoldClaim bool
	// counted is true once the frequency caps have allowed the attempt.
	counted bool

	// risk is what the delivery loses if the outcome is unknown. It is set by assessRisk.
	risk risk.Level
	// heldFor is the time until the next check if the delivery is a last retry that must wait, and otherwise zero.
	heldFor time.Duration
	// failedOnBackup is true if the delivery is borrowed, and an earlier attempt on the backup has failed.
	failedOnBackup bool
	// visit tracks the attempt against the limits of its destination server, for webhooks
	// and Web Push.
	visit receivers.Visit

	probe   probeRole
	permit  permitState
	call    callState
	journal repair.Call
}

// newAttempt returns the attempt for a lease. leaseStart is when the lease was requested.
func newAttempt(e *Engine, a *liveAccount, l *ledger.Leased, leaseStart clock.Reading) *attempt {
	at := &attempt{e: e, account: a, lease: l, called: l, owner: e.owner, initialLease: clock.Period{Start: leaseStart, Length: l.Terms.Lease}}
	if l.Lane.Account != a.key.Name {
		at.primary, at.called, at.owner = e.accounts()[account.KeyOf(l.Lane)], sentThrough(l, a), e.owner.Via(a.key.Name)
	}
	at.validity.Store(&at.initialLease)
	at.claim = e.coord.NewClaim(l, at.owner, &at.validity)
	at.capUnits = e.coord.NewCapUnits(l, &at.validity)
	if account.HasManyOrigins(l.Lane.Channel) {
		at.visit.Origin = spelling.Origin(l.Address.Value)
		at.visit.URL = l.Address.Value
		at.visit.First = l.Tries == 0
		at.visit.OnlyAttempt = risk.Of(&l.Delivery, risk.History{}, l.LeasedAt) == risk.OnlyAttempt
	}
	return at
}

// startAttempt runs an attempt in the background. The caller must have reserved room for it in
// the account's concurrency limit.
func (e *Engine) startAttempt(at *attempt) {
	e.inFlight.Add(1)
	e.workers.Go(func() {
		at.run()
		e.inFlight.Done()
	})
}

// run makes the attempt and then frees its place in the account's concurrency limit.
func (at *attempt) run() {
	l := at.lease
	defer at.account.EndAttempt(l.Lane.Priority, &at.visit)
	at.ticket = at.account.TakeTicket(l.Lane.Priority)
	defer at.ticket.Discard()
	defer at.probe.end(at.account)
	defer at.releaseAttachments()
	if account.HasManyOrigins(at.account.key.Channel) {
		at.account.Receivers.WaitForAdmission(&at.visit, at.timeLeft()/2)
	}
	// Do not use Run's context: an attempt must finish cleanly during shutdown. Only the
	// provider call is cancelled if draining times out.
	ctx := context.Background()
	switch s := runSteps(ctx, at.stopIfJournaled, at.stopIfUnreadable, at.applyReplies); {
	case s != nil:
		at.end(ctx, s)
	case l.Order == notifier.OrderClaimFirst:
		at.claimFirst(ctx)
	case l.Order == notifier.OrderSendFirst:
		at.sendFirst(ctx)
	default:
		at.e.log.Error("unknown order", "delivery", l.ID.String(), "order", string(l.Order))
	}
	// Crash here: the outcome is recorded, and its commit has made the route due, so the sweep advances it.
	if at.ended && l.Terms.Hop > 0 {
		at.e.routes.HopEnded(ctx, &l.Delivery)
	}
}

func (at *attempt) faultPoint(s step) { faultPoint(s, &at.lease.Delivery) }
