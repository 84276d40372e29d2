package evidence

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/engine/stats"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// BeforeRetry looks up a delivery that is about to be retried after an unknown outcome, if
// its policy and provider support lookups. The result is one of:
//
//   - Sent is true: the provider has the message, so the retry is dropped. If the provider could not deliver it,
//     a failure receipt is already stored.
//   - AskAgain is positive: the message was not found, but this provider lists messages
//     late. The caller should wait and call again. This happens once per unknown outcome.
//   - The zero value: there is no evidence, so the retry should proceed.
func (s *Lookups) BeforeRetry(ctx context.Context, l *ledger.Leased, timeout time.Duration) Result {
	if l.Terms.Unknown != notifier.UnknownLookup {
		return Result{}
	}
	found := s.lookUpRetry(ctx, l, timeout)
	if found.Sent || found.AskAgain > 0 && s.retryMisses.recordMiss(l, time.Now()) {
		return found
	}
	return Result{}
}

// lookUpRetry queries the provider. It returns the zero value if the query fails.
func (s *Lookups) lookUpRetry(ctx context.Context, l *ledger.Leased, timeout time.Duration) Result {
	found, err := s.queryProviders(ctx, &l.Delivery, min(lookupTimeout, timeout))
	if !s.saveFailure(ctx, &l.Delivery, found) {
		return Result{}
	}
	if found.Sent || errors.Is(err, channels.ErrNoLookup) {
		return found
	}
	s.log.Info("provider lookup before retry found no message", "delivery", l.ID.String(), "found", false, "err", stats.RedactError(err, l.Address))
	if err != nil {
		return Result{}
	}
	return found
}

// heldLookupInterval is the time between a node's lookups for a held last retry.
const heldLookupInterval = 5 * time.Minute

// WhileHeld is like BeforeRetry, for a retry that is not sent yet. It is called at every check of the delivery, so it
// limits the lookups. It never asks for a postponement, and does not use up the one that BeforeRetry can ask for.
func (s *Lookups) WhileHeld(ctx context.Context, l *ledger.Leased, timeout time.Duration) Result {
	if l.Terms.Unknown != notifier.UnknownLookup || s.heldMisses.missedSince(l, time.Now().Add(-heldLookupInterval)) {
		return Result{}
	}
	if found := s.lookUpRetry(ctx, l, timeout); found.Sent {
		return found
	}
	s.heldMisses.store(l, time.Now())
	return Result{}
}

// retryMissTTL is how long a "not found" response is remembered.
const retryMissTTL = time.Hour

// retryMisses remembers the deliveries that a provider lookup has already failed to find.
// Losing an entry only causes one extra lookup. The zero value is ready to use.
type retryMisses struct {
	mu         sync.Mutex
	byDelivery map[notifier.DeliveryID]miss
	pruned     time.Time
}

type miss struct {
	unknowns int // the delivery's number of unknown outcomes at the time of the lookup
	at       time.Time
}

// follows reports whether m was recorded since t and since the delivery's latest unknown outcome.
func (m miss) follows(l *ledger.Leased, t time.Time) bool {
	return m.unknowns == l.Maybe && !m.at.Before(t)
}

// recordMiss records a "not found" response and reports whether it is the first since the
// delivery's latest unknown outcome.
func (r *retryMisses) recordMiss(l *ledger.Leased, now time.Time) (first bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.byDelivery[l.ID].follows(l, now.Add(-retryMissTTL)) {
		delete(r.byDelivery, l.ID)
		return false
	}
	r.storeLocked(l, now)
	return true
}

// missedSince reports whether a lookup since t, and since the delivery's latest unknown outcome, has not found it.
func (r *retryMisses) missedSince(l *ledger.Leased, t time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.byDelivery[l.ID].follows(l, t)
}

func (r *retryMisses) store(l *ledger.Leased, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.storeLocked(l, now)
}

func (r *retryMisses) storeLocked(l *ledger.Leased, now time.Time) {
	if r.byDelivery == nil {
		r.byDelivery = map[notifier.DeliveryID]miss{}
	}
	if now.Sub(r.pruned) > retryMissTTL {
		maps.DeleteFunc(r.byDelivery, func(_ notifier.DeliveryID, m miss) bool { return now.Sub(m.at) > retryMissTTL })
		r.pruned = now
	}
	r.byDelivery[l.ID] = miss{l.Maybe, now}
}
