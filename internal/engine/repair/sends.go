package repair

import (
	"context"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/clock"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/journal"
	"github.com/notifier/notifier/internal/storage/ledger"
)

const (
	// maxEntryBytes is the size at which the buffer starts a new entry.
	maxEntryBytes = 32 << 10
	// maxBufferedEntries limits the buffer to 8 MB, or about 170,000 records.
	maxBufferedEntries = 256
)

// sendBuffer holds the items of journal.PartSends until the next permit or heartbeat, or while appends fail.
type sendBuffer struct {
	mu sync.Mutex
	// entries is ordered oldest first.
	entries [][]byte
	// since is when the oldest item arrived.
	since time.Time
	// doubt is the period of the items that were dropped, or zero.
	doubt journal.Doubt
}

// add calls appendItem with the entry that takes the item. now is on the ledger's clock.
func (b *sendBuffer) add(now time.Time, appendItem func([]byte) []byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.entries) == 0 {
		b.since = now
	}
	if len(b.entries) == 0 || len(b.entries[len(b.entries)-1]) >= maxEntryBytes {
		b.entries = append(b.entries, nil)
		b.dropExcess(now)
	}
	last := &b.entries[len(b.entries)-1]
	*last = appendItem(*last)
}

// dropExcess drops the oldest entries. The caller holds b.mu.
func (b *sendBuffer) dropExcess(now time.Time) {
	if excess := len(b.entries) - maxBufferedEntries; excess > 0 {
		b.entries = slices.Delete(b.entries, 0, excess)
		b.extendDoubt(journal.Doubt{From: b.since, To: now})
	}
}

// extendDoubt requires b.mu.
func (b *sendBuffer) extendDoubt(d journal.Doubt) {
	if b.doubt.To.IsZero() || !d.To.IsZero() && d.From.Before(b.doubt.From) {
		b.doubt.From = d.From
	}
	b.doubt.To = clock.Later(b.doubt.To, d.To)
}

func (b *sendBuffer) addDoubt(d journal.Doubt) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.extendDoubt(d)
}

// oldest returns when the oldest item arrived, if there is one.
func (b *sendBuffer) oldest() (since time.Time, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.since, len(b.entries) > 0
}

// takenSends is the content of a sendBuffer while it is appended.
type takenSends struct {
	entries [][]byte
	since   time.Time
	doubt   journal.Doubt
}

func (b *sendBuffer) take() takenSends {
	b.mu.Lock()
	defer b.mu.Unlock()
	taken := takenSends{b.entries, b.since, b.doubt}
	b.entries, b.doubt = nil, journal.Doubt{}
	return taken
}

func (b *sendBuffer) putBack(taken takenSends, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.extendDoubt(taken.doubt)
	if len(taken.entries) > 0 {
		b.entries = append(taken.entries, b.entries...)
		b.since = taken.since
		b.dropExcess(now)
	}
}

// appendSends appends what was taken from the buffer, and returns the rest to it after an error.
func (s *Service) appendSends(ctx context.Context, to journal.Log, taken takenSends) (err error) {
	if !taken.doubt.To.IsZero() {
		if _, err = to.Append(ctx, journal.PartSends, taken.doubt.Append(nil)); err == nil {
			taken.doubt = journal.Doubt{}
		}
	}
	for err == nil && len(taken.entries) > 0 {
		if _, err = to.Append(ctx, journal.PartSends, taken.entries[0]); err == nil {
			taken.entries = taken.entries[1:]
		}
	}
	if err != nil {
		s.sends.putBack(taken, s.cfg.Ledger.Clock.Now())
	}
	s.faults.record(opSends, err)
	return err
}

// A Call is one attempt's part in the journal. The zero value is ready for use.
type Call struct {
	// record is set by its first use.
	record journal.Record
	// offered is closed once the permit's append has ended. It is nil if there is nothing to wait for.
	offered <-chan struct{}
}

// Permitted is a delivery with a permit that the ledger has committed.
type Permitted struct {
	Lease *ledger.Leased
	Call  *Call
}

// describe returns the record of a call, without its kind and result.
func (s *Service) describe(l *ledger.Leased, c *Call) journal.Record {
	if c.record.Attempt != 0 {
		return c.record
	}
	isRedrive := l.RedriveOf != notifier.DeliveryID{}
	// The terms lack dedupe_window, so it comes from the current policy. It is never shorter than the tombstone period.
	window := l.Terms.Tombstone
	if p := s.cfg.Rules().Policies.Policy(l.Type); p != nil {
		window = p.DedupeWindow
	}
	keyUsed := l.AcceptedAt
	if !isRedrive { // a redrive can expire after its idempotency key
		keyUsed = clock.Later(l.SendAt, l.ExpiresAt)
	}
	c.record = journal.Record{
		ID: l.ID, At: s.cfg.Ledger.Clock.Now(), Key: journal.KeyDigest(l.Tenant, l.Key), Effect: journal.EffectDigest(l.EffectKey),
		KeyExpiry: keyUsed.Add(window), Attempt: rand.Uint32() | 1, Redrive: isRedrive,
	}
	if !l.Terms.Copy {
		c.record.Hop = uint8(min(l.Terms.Hop, math.MaxUint8))
	}
	return c.record
}

// OfferPermits starts to append a batch of permits, with the records that are buffered. It does not wait, because a
// node writes one batch of permits at a time.
func (s *Service) OfferPermits(all []Permitted) {
	if !s.enabled() || len(all) == 0 {
		return
	}
	for _, p := range all {
		r := s.describe(p.Lease, p.Call)
		r.Kind = journal.Permit
		s.sends.add(r.At, r.Append)
	}
	to := s.writableLog()
	if to == nil || s.faults.isFailing(opSends) {
		return // the heartbeat tries again, so that a failing journal delays only one batch
	}
	taken, done := s.sends.take(), make(chan struct{})
	for _, p := range all {
		p.Call.offered = done
	}
	go func() {
		// The callers also stop waiting if a disk hangs, which ignores ctx.
		finish := sync.OnceFunc(func() { close(done) })
		defer finish()
		slow := time.AfterFunc(callTimeout, func() {
			s.faults.record(opSends, journal.ErrUnreachable)
			finish()
		})
		defer slow.Stop()
		ctx, cancel := context.WithTimeout(context.Background(), backgroundTimeout)
		defer cancel()
		_ = s.appendSends(ctx, to, taken)
	}()
}

// AwaitPermit waits until the call's permit has been offered to the journal.
func (c *Call) AwaitPermit() {
	if c.offered != nil {
		<-c.offered
	}
}

// RecordResult buffers the state in which a delivery has ended after a call.
func (s *Service) RecordResult(l *ledger.Leased, c *Call, state notifier.State, reason notifier.Reason) {
	if s.enabled() {
		r := s.describe(l, c)
		r.Kind = journal.Result
		r.State = state
		r.Reason = reason
		s.sends.add(r.At, r.Append)
	}
}

// RecordUnsent buffers that a call's permit, if it has one, provably sent nothing.
func (s *Service) RecordUnsent(c *Call) {
	if r := c.record; r.Attempt != 0 {
		r.Kind = journal.Unsent
		s.sends.add(r.At, r.Append)
	}
}

// RecordReceipt buffers a stored receipt that can start or stop a fallback or a retry.
func (s *Service) RecordReceipt(ctx context.Context, receipt *notifier.Receipt) {
	if !s.enabled() {
		return
	}
	found, err := store.Query(ctx, func(ctx context.Context) ([]journal.Record, error) {
		return s.cfg.Ledger.Identify(ctx, []notifier.DeliveryID{receipt.Delivery})
	})
	now := s.cfg.Ledger.Clock.Now()
	if err != nil { // the route fails to advance too, so the provider repeats the receipt
		return
	}
	for _, r := range found {
		r.Kind = journal.Receipt
		r.At = now
		r.State = receipt.State
		r.Reason = receipt.Reason
		s.sends.add(now, r.Append)
	}
}

// RecordAccepted journals the version of a stored intent. Without it, a restored ledger would send an older version.
func (s *Service) RecordAccepted(in *ledger.Intent, stored *ledger.Stored) {
	switch {
	case !s.enabled() || in.Version == 0:
	case in.IsCancellation():
		s.JournalChoices()
	case !stored.Replayed:
		v := journal.Version{Entity: in.Entity[:], Number: in.Version}
		s.sends.add(stored.AcceptedAt, v.Append)
	}
}
