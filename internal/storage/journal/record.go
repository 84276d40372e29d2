package journal

import (
	"crypto/sha256"
	"encoding/binary"
	"time"

	"github.com/notifier/notifier"
)

// Kind is the event that a Record describes. Its values are stored.
type Kind byte

const (
	// Permit is a claim_first call that may have been made. It counts only if no Unsent or Result has its Attempt.
	Permit Kind = 'p'
	// Unsent is a permit that provably sent nothing.
	Unsent Kind = 'u'
	// Result is the State and Reason in which a delivery ended after a call.
	Result Kind = 'r'
	// Receipt is a provider's report of a State and Reason that starts or stops a fallback or a retry.
	Receipt Kind = 't'
	// Cancel is a cancellation with a Reason.
	Cancel Kind = 'c'
	// Resolution is an operator's statement. Its State is sent, or empty for "not sent".
	Resolution Kind = 's'
	// Erasure concerns the whole notification of its delivery.
	Erasure Kind = 'e'
)

// Record is an event of one delivery. It holds no personal data: no address, note or provider's response.
type Record struct {
	Kind Kind
	ID   notifier.DeliveryID
	// At is when the event happened, on the ledger's clock. It is stored to the millisecond.
	At time.Time
	// Key and Effect are the digests of the idempotency key and the effect key, which identify the delivery if its
	// request is submitted again.
	Key, Effect Digest
	// KeyExpiry is when the idempotency key can be reused. The record applies to no notification that is accepted later.
	// It is stored to the second.
	KeyExpiry time.Time
	// Attempt is a random number that pairs a permit with its result. Fences cannot do that, because a restored ledger
	// issues them again.
	Attempt uint32
	// Hop is the delivery's step in its route. It is zero for a cc or bcc, and unless the record is about a call.
	Hop     uint8
	Redrive bool
	// Whole is as in notifier.Cancellation.
	Whole  bool
	State  notifier.State
	Reason notifier.Reason
	// By names the API key of a cancellation, a resolution or an erasure.
	By string
}

// Digest is the start of a SHA-256 hash.
type Digest int64

func digest(text []byte) Digest {
	sum := sha256.Sum256(text)
	return Digest(binary.BigEndian.Uint64(sum[:]))
}

// KeyDigest returns the value of Record.Key.
func KeyDigest(tenant, key string) Digest {
	var buffer [128]byte
	return digest(append(append(append(buffer[:0], tenant...), 0), key...))
}

// EffectDigest returns the value of Record.Effect.
func EffectDigest(effectKey string) Digest { return digest([]byte(effectKey)) }

// AppliesTo reports whether r is about the notification id, given that both have the same idempotency key.
func (r *Record) AppliesTo(id notifier.ID) bool {
	return r.ID.Notification == id || id.Time().Before(r.KeyExpiry)
}

// KeepUntil returns until when the ledger needs r, if it lacks r's delivery. A redrive can be repeated after its
// idempotency key has expired.
func (r *Record) KeepUntil() time.Time {
	if end := r.At.Add(SendsKept); r.Redrive && end.After(r.KeyExpiry) {
		return end
	}
	return r.KeyExpiry
}

// Version is a version of an entity that the ledger has accepted.
type Version struct {
	// Entity is ledger.Intent.Entity.
	Entity []byte `json:"entity"`
	Number int64  `json:"number"`
	// Cancels is true for a request with "cancel": true.
	Cancels bool `json:"cancels"`
}

// Floor returns the highest version that v stops. A version does not stop itself, so that its request can be submitted
// again. A cancellation does.
func (v *Version) Floor() int64 {
	if v.Cancels {
		return v.Number
	}
	return v.Number - 1
}

// Doubt is a period in which records may have been dropped.
type Doubt struct{ From, To time.Time }
