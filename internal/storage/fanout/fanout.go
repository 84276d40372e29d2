// Package fanout defines fan-outs as both ledgers store them.
//
// A fan-out sends one message type to many recipients. Each recipient gets an ordinary
// notification, called a member, whose idempotency key derives from the fan-out and the
// recipient. The members are therefore a range of keys and need no table of their own.
package fanout

import (
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

const (
	idPrefix = "fan_"
	idDigits = 32
)

// Fanout is the record of a fan-out, and its API representation.
type Fanout struct {
	ID     string `json:"id"`
	Tenant string `json:"-"`
	Key    string `json:"key"`
	Type   string `json:"type"`
	// Fingerprint is a hash of the type and the shared data.
	Fingerprint []byte    `json:"-"`
	CreatedAt   time.Time `json:"created_at"`
	// ClosesAt is when the members' idempotency keys may start to expire. From then on,
	// members can be neither added nor counted.
	ClosesAt     time.Time `json:"closes_at"`
	CancelledAt  time.Time `json:"cancelled_at,omitzero"`
	CancelledBy  string    `json:"cancelled_by,omitzero"`
	CancelledWhy string    `json:"cancelled_why,omitzero"`
	// Progress is not stored. It is nil unless the members were counted.
	Progress *Progress `json:"progress,omitzero"`
}

// Progress counts a fan-out's members by notification state.
type Progress struct {
	Recipients int                    `json:"recipients"`
	Counts     map[notifier.State]int `json:"counts"`
	// CountedAt is when the count began.
	CountedAt time.Time `json:"counted_at"`
	// NextSend is the earliest time for which a delivery is scheduled, or zero. Each upload can have its own send time.
	NextSend time.Time `json:"-"`
	// Active is true if an unfinished delivery waits neither for its scheduled time nor for an earlier hop.
	Active bool `json:"-"`
}

// Add adds the members of a page to p.
func (p *Progress) Add(page Progress) {
	for state, n := range page.Counts {
		p.Recipients += n
		p.Counts[state] += n
	}
	p.addSendTime(page.NextSend)
	p.Active = p.Active || page.Active
}

func (p *Progress) addSendTime(t time.Time) {
	if !t.IsZero() && (p.NextSend.IsZero() || t.Before(p.NextSend)) {
		p.NextSend = t
	}
}

// ID returns the ID of the fan-out with an idempotency key. Tenants never share an ID.
// Like MemberKey, it must be stable across releases.
func ID(tenant, key string) string {
	return idPrefix + notifier.Child(tenant, "fanout", key)[:idDigits]
}

// ValidID reports whether id has the format that ID returns.
func ValidID(id string) bool {
	digits, ok := strings.CutPrefix(id, idPrefix)
	return ok && len(digits) == idDigits && strings.Trim(digits, "0123456789abcdef") == ""
}

// MemberKey returns the idempotency key of a recipient's notification.
func MemberKey(id, recipient string) string { return id + "/" + notifier.Child(recipient) }

// OfMember returns the fan-out ID in a member's idempotency key.
func OfMember(key string) (id string, ok bool) {
	id, _, ok = strings.Cut(key, "/")
	return id, ok && ValidID(id)
}

// KeyRange returns the exclusive bounds of a fan-out's member keys.
func KeyRange(id string) (low, high string) { return id + "/", id + "0" }

// MarkCancelled sets Leased.Cancelled on the members of cancelled fan-outs. If there are members, it calls
// reasonsOf once, which returns a reason for each fan-out.
func MarkCancelled(leased []ledger.Leased, reasonsOf func(tenants, ids []string) ([]notifier.Reason, error)) error {
	var tenants, ids []string
	for i := range leased {
		if id, _, _ := strings.Cut(leased[i].Key, "/"); leased[i].Terms.Fanout && !slices.Contains(ids, id) {
			tenants, ids = append(tenants, leased[i].Tenant), append(ids, id)
		}
	}
	if len(ids) == 0 {
		return nil
	}
	reasons, err := reasonsOf(tenants, ids)
	for i := 0; i < len(leased) && err == nil; i++ {
		if id, _, _ := strings.Cut(leased[i].Key, "/"); leased[i].Terms.Fanout {
			leased[i].Cancelled = reasons[slices.Index(ids, id)]
		}
	}
	return err
}
