package ledger

import (
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/compression"
)

// Intent is a validated, rendered notification that is ready to be stored by the ledger's
// Accept method.
type Intent struct {
	Tenant        string
	Key           string
	Type          string
	Recipient     string
	Order         notifier.Order
	PolicyVersion string
	// Label is shown to readers instead of Key. It is empty unless Key contains a secret.
	Label string
	// Fingerprint is a hash of the request's type, recipient, data, entity, version and cancel. It
	// distinguishes a retry from a different request that reuses the idempotency key.
	Fingerprint [32]byte
	// FormerFingerprint is the fingerprint that older releases stored for this request, or zero if it
	// is the same. Their idempotency keys need it to recognize a replay.
	FormerFingerprint [32]byte
	// Parts holds a hash of each request field, by field name. If a later request reuses the
	// idempotency key, the hashes show which fields differ.
	Parts     map[string]string
	SendAt    time.Time // zero means immediately
	ExpiresAt time.Time
	// KeepFor is how long the idempotency key is retained after the latest of
	// acceptance, SendAt and ExpiresAt.
	KeepFor time.Duration
	// ReplayOnly looks up the idempotency key without creating a notification.
	// Stored.Replayed is false if the key is not found.
	ReplayOnly bool
	Deliveries []notifier.Delivery // ID, AcceptedAt and SendAt are set by the ledger
	// Dictionaries holds the dictionaries for compressing large content, by Terms.TemplateVersion. It is optional.
	Dictionaries map[string]*compression.Dictionary
	// Attachments are stored once, for the deliveries that have Terms.Attachments.
	Attachments []notifier.Attachment
	// Lease optionally assigns deliveries to a worker in the same commit that stores them.
	// It applies to the first Lease.Count deliveries, and only if Lease.Owner is set.
	Lease FirstLease
	// Entity identifies the subject, such as an order, whose versions are compared. It is a
	// hash of the tenant, the recipient, the request's entity and the policy's sequence name
	// (by default the type). It is set if Version is positive.
	Entity  [32]byte
	Version int64
	// Resend is set if the intent's only delivery is a resend. Its ResendOf, By and Why are stored
	// with the notification, as evidence on both deliveries.
	Resend *notifier.ResendView
	// ResendIfRevision is like Redrive.IfRevision, for the original of Resend. See Stored.Outdated.
	ResendIfRevision *int
}

// IsCancellation reports whether the intent only stops versions of its entity. It then has one delivery and no Lease.
// The ledger stores that delivery as finished: cancelled by the caller, or stale if the entity has a higher version.
func (in *Intent) IsCancellation() bool {
	return len(in.Deliveries) > 0 && in.Deliveries[0].Terms.Cancellation
}

// Repeats reports whether this request has the same content as the first request with
// its idempotency key. first is that request's stored fingerprint (content hash), which
// an older release may have computed.
func (in *Intent) Repeats(first [32]byte) bool {
	return first == in.Fingerprint || in.FormerFingerprint != [32]byte{} && first == in.FormerFingerprint
}

// FirstLease requests that new deliveries be leased to a worker in the same commit that
// stores them.
type FirstLease struct {
	Owner Owner
	// Count is the number of deliveries to lease, starting with the first.
	Count int
}

// Stored is the result of accepting an Intent.
type Stored struct {
	ID notifier.ID
	// Replayed is true if the idempotency key already existed, so nothing was created.
	Replayed bool
	// Outdated is true if Intent.ResendIfRevision did not match, so nothing was created.
	Outdated bool
	// Fingerprint and Parts are hashes of the first request with this idempotency key: one
	// for the request and one per field.
	Fingerprint [32]byte
	Parts       map[string]string
	AcceptedAt  time.Time
	// FirstAge is the time since the original request was accepted.
	FirstAge time.Duration
	// Leased contains the deliveries that were leased to the caller as they were stored. See
	// Intent.Lease.
	Leased []Leased
}
