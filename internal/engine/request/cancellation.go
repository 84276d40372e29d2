package request

import (
	"cmp"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/policy"
)

// checkCancellation rejects a cancellation that names no entity, or that has a part of a message.
func checkCancellation(req *notifier.Request) error {
	if !req.Cancel {
		return nil
	}
	const sendsNothing = "must be omitted with cancel, which sends nothing"
	for _, addresses := range req.To {
		if len(addresses) > 0 {
			return invalidField("to", sendsNothing)
		}
	}
	switch {
	case len(req.Data) > 0:
		return invalidField("data", sendsNothing)
	case !req.SendAt.IsZero():
		return invalidField("send_at", "must be omitted with cancel, which applies immediately")
	case len(req.Attachments) > 0:
		return invalidField("attachments", sendsNothing)
	case req.Entity == "":
		return invalidField("entity", "cancel requires the entity and a version that is at least that of the notification to stop")
	}
	return nil
}

// cancellationIntent is Intent for a valid cancellation. The ledgers find a notification through its deliveries, so it
// has one on the type's first channel, without an address.
func (r *Rules) cancellationIntent(p *policy.Policy, req *notifier.Request, now time.Time) (in ledger.Intent, ignored []string, err error) {
	first := &p.Channels[0]
	account := cmp.Or(first.Account, r.Access[first.Channel].Default(req.Tenant))
	in = ledger.Intent{
		Tenant: req.Tenant, Key: req.Key, Type: req.Type, Recipient: req.Recipient,
		Order: p.Order, PolicyVersion: p.Version, KeepFor: p.DedupeWindow, ExpiresAt: now,
		Entity: entityDigest(p, req), Version: req.Version,
		Deliveries: []notifier.Delivery{{
			Lane:    notifier.Lane{Channel: first.Channel, Account: account, Priority: p.Priority},
			Content: notifier.Content("{}"),
			Terms:   notifier.Terms{Versioned: true, Cancellation: true},
		}},
	}
	if !req.ExpiresAt.IsZero() {
		ignored = []string{"expires_at"}
	}
	err = setFingerprint(&in, req)
	return in, ignored, err
}
