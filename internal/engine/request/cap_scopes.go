package request

import (
	"cmp"
	"slices"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/country"
	"github.com/notifier/notifier/internal/text/spelling"
	"github.com/notifier/notifier/policy"
)

// addScopedCaps adds the address, country and tenant caps to a notification's deliveries, which have their
// recipient's caps. It lists the narrowest first, so that a message that one drops does not trip a wider one.
func addScopedCaps(p *policy.Policy, all []notifier.Delivery) {
	for i := range all {
		d := &all[i]
		own := len(d.Terms.Caps)
		d.Terms.Caps = slices.Clip(d.Terms.Caps) // a channel's deliveries share the slice
		for j := range p.Caps {
			c := &p.Caps[j]
			if subject, applies := capSubject(c, d); applies {
				d.Terms.Caps = append(d.Terms.Caps, scopedCap(c, d.Tenant, p.Type, d.Lane.Channel, subject))
				if c.Then == notifier.CapPause {
					d.Terms.RedisDown = notifier.RedisDownWait // whatever the policy's redis_down
				}
			}
		}
		// The scopes' names are in alphabetical order, and "suppress" precedes "pause".
		slices.SortStableFunc(d.Terms.Caps[own:], func(a, b notifier.Cap) int { return cmp.Or(cmp.Compare(a.Scope, b.Scope), cmp.Compare(b.Then, a.Then)) })
	}
	for i := range all {
		all[i].Terms.SharesCap = slices.ContainsFunc(all[i].Terms.Caps, func(c notifier.Cap) bool { return isContested(&c, all, i) })
	}
}

// isContested reports whether c, a cap of all[i], counts another of the deliveries as a separate send.
func isContested(c *notifier.Cap, all []notifier.Delivery, i int) bool {
	for j := range all {
		separate := c.Scope == notifier.ScopeAddress && j != i ||
			c.Scope == notifier.ScopeRecipient && (all[j].Lane.Channel != all[i].Lane.Channel || all[j].Terms.Hop != all[i].Terms.Hop)
		if separate && slices.Contains(all[j].Terms.Caps, *c) {
			return true
		}
	}
	return false
}

// CountsChannel reports whether c counts deliveries on ch.
func CountsChannel(c *policy.Cap, ch notifier.Channel) bool {
	return (len(c.On) == 0 || slices.Contains(c.On, ch)) && (c.Scope != notifier.ScopeCountry || ch == notifier.ChannelSMS)
}

// capSubject returns the address or country that selects c's counter for d. applies is false if c does not count d or
// is a recipient's cap.
func capSubject(c *policy.Cap, d *notifier.Delivery) (subject string, applies bool) {
	switch {
	case c.Scope == notifier.ScopeRecipient || !CountsChannel(c, d.Lane.Channel):
		return "", false
	case c.Scope == notifier.ScopeAddress:
		subject = notifier.Folded(d.Address.Value)
		if d.Lane.Channel == notifier.ChannelSMS {
			subject = spelling.CanonicalNumber(subject)
			if other := spelling.OtherNumber(subject); other != "" {
				subject = min(subject, other) // the spelling in stored cap keys
			}
		}
		// ann+tag@example.com counts as ann@example.com, so that tags cannot bypass the cap.
		if at, tag := strings.LastIndexByte(subject, '@'), strings.IndexByte(subject, '+'); d.Lane.Channel == notifier.ChannelEmail && 0 < tag && tag < at {
			subject = subject[:tag] + subject[at:]
		}
		return subject, !d.Terms.Copy
	case c.Scope == notifier.ScopeCountry:
		subject = country.Of(d.Address.Value)
		return subject, !slices.Contains(c.Except, subject)
	}
	return "", len(c.Except) == 0 || !slices.Contains(c.Except, country.Of(d.Address.Value))
}

// scopedCap returns the counter of c for an address or a country, or for the whole tenant if subject is empty.
func scopedCap(c *policy.Cap, tenant, typ string, ch notifier.Channel, subject string) notifier.Cap {
	if len(c.On) > 0 {
		ch = ""
	}
	slot := notifier.Child(tenant, string(c.Scope), subject)[:8]
	if c.Then == notifier.CapPause {
		subject, slot = typ, PauseSlot(tenant, typ)
	}
	// The empty recipient distinguishes the key from that of any recipient's cap.
	key := notifier.Child(tenant, "", c.Name, string(c.Scope), subject, string(ch))
	return notifier.Cap{Name: c.Name, Key: key, Slot: slot, Limit: c.Limit, Window: c.Window, Then: c.Then, Scope: c.Scope}
}

// PauseSlot returns Cap.Slot for the caps that pause a tenant's type. It is long enough to identify the two.
func PauseSlot(tenant, typ string) string { return notifier.Child(tenant, "type", typ)[:16] }
