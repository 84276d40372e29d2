package request

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/provider/channeltable"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/reach"
	"github.com/notifier/notifier/internal/text/country"
	"github.com/notifier/notifier/internal/text/spelling"
	"github.com/notifier/notifier/policy"
)

// maxContents limits the rendered bytes that one notification stores. It fits the largest email to
// one address, or a typical one to a hundred.
const maxContents = 12 << 20

// buildDeliveries creates one delivery per address on the policy's channels, in the policy's order.
// It reads in.ExpiresAt and sets in.Attachments and in.Dictionaries.
//
// An invalid address does not affect the others. It gets a delivery that ends as rejected without a
// provider request, so that operators can find it. A route skips a channel without a valid address.
// The request is rejected if no main recipient has one.
func (r *Rules) buildDeliveries(p *policy.Policy, req *notifier.Request, in *ledger.Intent, now time.Time) (all []notifier.Delivery, ignored []string, err error) {
	var firstInvalid error // the error for the first invalid address
	size, good := 0, 0
	hasMain := hasMainAddress(p, req)
	hopStart := 0 // the index in all of the current hop's first delivery
	for i := range p.Channels {
		pc := &p.Channels[i]
		if !pc.SameHop {
			hopStart = len(all)
		}
		addresses, dropped := dedupeAddresses(pc.Channel, req.To[pc.Channel])
		fallback := isFallback(p, i)
		if fallback {
			addresses = r.fallbackAddresses(addresses)
			dropped = nil // reported for the channel's first entry
		}
		if ignored = append(ignored, dropped...); len(addresses) == 0 {
			continue
		}
		m, err := r.Message(p, pc, req)
		if err != nil {
			return nil, nil, err
		}
		r.addDictionary(in, p, pc, req.Locale, &m)
		lists, err := r.buildAddressLists(p, i, addresses, m.Content)
		if err != nil {
			return nil, nil, err
		}
		d := r.baseDelivery(p, pc, req, m)
		d.ExpiresAt = in.ExpiresAt
		if pc.Channel == notifier.ChannelEmail && len(req.Attachments) > 0 {
			d.Terms.Attachments, in.Attachments = true, req.Attachments
		}
		if p.Route == policy.RouteFirst {
			d.Terms.Hop, d.Terms.GiveUpAfter, d.Terms.Fallback = lastHop(all[:hopStart])+1, pc.GiveUpAfter, fallback
			d.Terms.AwaitReceipt = pc.AwaitReceipt
		}
		// Each delivery stores its own copy of the content.
		if size += max(len(d.Content), len(lists.content)) * len(addresses); size > maxContents {
			return nil, nil, contentTooLarge(size)
		}
		first, goodBefore := len(all), good
		for i := range addresses {
			a := &addresses[i]
			if !r.mayNameAccount(p, req.Tenant, a) {
				return nil, nil, cmp.Or(firstInvalid, r.unknownAccountError(req.Tenant, a.Account, a))
			}
			d.Terms.Copy = isCcOrBcc(a.Address)
			addressErr := r.Kinds[pc.Channel].CheckAddress(a.Address)
			switch {
			case addressErr == nil && hasMain && d.Terms.Copy:
			case addressErr == nil:
				good++
			case isNameError(addressErr):
				return nil, nil, withFieldPrefix(a.fieldPath(), addressErr)
			default:
				firstInvalid, ignored = cmp.Or(firstInvalid, withFieldPrefix(a.fieldPath(), addressErr)), append(ignored, a.fieldPath())
			}
			all = append(all, d)
			if lists.shownTo(a) {
				all[len(all)-1].Content = lists.content
			}
			if err := r.setAddress(&all[len(all)-1], pc, a, now); err != nil {
				return nil, nil, cmp.Or(firstInvalid, err)
			}
		}
		if p.Route == policy.RouteFirst && good == goodBefore { // never fall back to a hop that cannot be sent
			all = all[:first]
			for i := range addresses {
				ignored = appendIfMissing(ignored, addresses[i].fieldPath())
			}
		}
	}
	if good == 0 {
		return nil, nil, cmp.Or(firstInvalid, noAddressError(p))
	}
	clearLastHopDeadline(p, all)
	addScopedCaps(p, all)
	if len(in.Attachments) < len(req.Attachments) {
		ignored = append(ignored, "attachments")
	}
	ignored = append(ignored, unusedChannels(p, req)...)
	slices.Sort(ignored)
	return all, ignored, nil
}

// isNameError reports whether err concerns the display name rather than the address. Such an error
// fails the request, because otherwise a valid address would silently get no email.
func isNameError(err error) bool {
	own, ok := errors.AsType[*notifier.Error](err)
	return ok && own.Field == string(channeltable.FieldName)
}

func contentTooLarge(size int) error {
	return &notifier.Error{Code: notifier.CodePayloadTooLarge, Field: "to",
		Message: fmt.Sprintf("the rendered content totals %d bytes across all addresses; the limit is %d", size, maxContents),
		Details: map[string]any{"size": size, "limit": maxContents}}
}

func noAddressError(p *policy.Policy) error {
	return &notifier.Error{Code: notifier.CodeNoAddress, Field: "to",
		Message: fmt.Sprintf("type %q requires an address on at least one of its channels: %v", p.Type, channelNames(p))}
}

// unusedChannels returns the fields of the channels that have addresses but are not in the policy.
func unusedChannels(p *policy.Policy, req *notifier.Request) []string {
	var ignored []string
	for ch, to := range req.To {
		uses := func(c policy.Channel) bool { return c.Channel == ch }
		if len(to) > 0 && !slices.ContainsFunc(p.Channels, uses) {
			ignored = append(ignored, "to."+string(ch))
		}
	}
	return ignored
}

func channelNames(p *policy.Policy) []notifier.Channel {
	names := make([]notifier.Channel, 0, len(p.Channels))
	for i := range p.Channels {
		names = appendIfMissing(names, p.Channels[i].Channel)
	}
	return names
}

// addressEntry is an address with its position in the request.
type addressEntry struct {
	notifier.Address
	channel notifier.Channel
	index   int
}

// fieldPath returns the entry's path, such as to.email[0].
func (e *addressEntry) fieldPath() string { return fmt.Sprintf("to.%s[%d]", e.channel, e.index) }

// dedupeAddresses merges entries that are spellings of one address. The result has the preferred
// spelling and the latest registration time, because apps register each spelling of a token
// separately. If other details differ, such as the name, the most recently registered entry is
// used, or else the first. ignored lists the overridden entries and the empty ones.
func dedupeAddresses(ch notifier.Channel, to []notifier.Address) (out []addressEntry, ignored []string) {
	if len(to) == 1 && spelling.Trim(to[0].Value) != "" { // the usual case
		return []addressEntry{{to[0], ch, 0}}, nil
	}
	seen := make(map[string]int, len(to))
	out = make([]addressEntry, 0, len(to))
	for i, a := range to {
		now := addressEntry{a, ch, i}
		folded := reach.CanonicalAddress(a.Value)
		if folded == "" {
			ignored = append(ignored, now.fieldPath())
			continue
		}
		first, twice := seen[folded]
		if !twice {
			seen[folded] = len(out)
			out = append(out, now)
			continue
		}
		known := &out[first]
		known.Value = spelling.Preferred(known.Value, a.Value)
		later := a.RegisteredAt.After(known.RegisteredAt)
		switch {
		case sameDetails(a, known.Address) && later:
			known.RegisteredAt = a.RegisteredAt
		case sameDetails(a, known.Address):
		case later:
			ignored = append(ignored, known.fieldPath())
			now.Value = known.Value
			*known = now
		default:
			ignored = append(ignored, now.fieldPath())
		}
	}
	return out, ignored
}

// baseDelivery returns the fields that all deliveries on one channel share, including the content
// and terms.
func (r *Rules) baseDelivery(p *policy.Policy, pc *policy.Channel, req *notifier.Request, m Message) notifier.Delivery {
	var d notifier.Delivery
	d.Content, d.CollapseID = m.Content, m.CollapseID
	d.Tenant, d.Key, d.Type, d.Recipient, d.Order = req.Tenant, req.Key, req.Type, req.Recipient, p.Order
	d.Lane = notifier.Lane{Channel: pc.Channel, Priority: p.Priority}
	d.Terms = notifier.Terms{
		Lease: p.Lease, SendTimeout: pc.SendTimeout, Unknown: p.Unknown, RedisDown: p.RedisDown, Tombstone: p.Tombstone,
		Retry:      p.RetryFor(pc.Channel),
		Caps:       p.CapsFor(req.Tenant, req.Recipient, pc.Channel, req.Data),
		Secret:     hasSecretData(p),
		ShortLived: p.ShortLived(),
		Versioned:  req.Version > 0,
		Fanout:     !req.FanoutClosesAt.IsZero(),
		Quiet:      p.QuietHoursIn(req.TimeZone),
	}
	d.Terms.TemplateVersion = m.Version
	d.Terms.SignIn = p.SignIn
	d.Terms.IgnoreComplaints = p.IgnoreComplaints
	d.Terms.IgnoreUnsubscribes = p.IgnoreUnsubscribes
	if HasLink(p, pc.Channel) {
		d.Terms.Unsubscribe = r.PublicURL + notifier.UnsubscribePath
	}
	if d.Terms.SendTimeout == 0 {
		usual := r.Kinds[pc.Channel].SendTimeout()
		d.Terms.SendTimeout = p.DefaultSendTimeout(usual)
		d.Terms.TimeoutFitted = d.Terms.SendTimeout < usual
	}
	return d
}

// hasSecretData reports whether p declares secret data. Unlike Policy.SecretData, it
// does not allocate.
func hasSecretData(p *policy.Policy) bool {
	for _, d := range p.Data {
		if d.Secret {
			return true
		}
	}
	return false
}

// setAddress sets a delivery's address and account, and the fields that depend on them.
func (r *Rules) setAddress(d *notifier.Delivery, pc *policy.Channel, a *addressEntry, now time.Time) error {
	access := r.Access[pc.Channel]
	name := cmp.Or(a.Account, pc.Account, access.Default(d.Tenant))
	account, ok := r.Accounts[pc.Channel][name]
	if !ok || !access.Allows(d.Tenant, name) {
		return r.unknownAccountError(d.Tenant, name, a)
	}
	if c, ok := account.(channels.AddressChecker); ok {
		if err := c.CheckAddress(a.Address); err != nil {
			return withFieldPrefix(a.fieldPath(), err)
		}
	}
	d.Lane.Account = name
	d.Address = a.Address
	if pc.Channel == notifier.ChannelSMS {
		d.Terms.Segments, d.Terms.Country = notifier.Segments(pc.Channel, d.Content), country.Of(a.Value)
	}
	// Clamp a future registration time. Otherwise no provider report could be recent enough to
	// suppress the address.
	if a.RegisteredAt.After(now) {
		d.Address.RegisteredAt = now
	}
	d.EffectKey = notifier.EffectKey(d.Tenant, d.Key, pc.Channel, a.Value)
	if d.Terms.Fallback {
		// With the same effect key, the earlier account's claim would block this delivery.
		d.EffectKey = notifier.Child(d.EffectKey, "fallback", name)
	}
	if d.Terms.Unknown == notifier.UnknownResendKeyed {
		if keyed, ok := account.(channels.Keyed); ok {
			d.Terms.KeyWindow, d.Terms.KeyScope = keyed.KeyWindow()
		}
	}
	d.CollapseID = cmp.Or(d.CollapseID, d.EffectKey)
	return nil
}

// unknownAccountError returns the same error for an account that the tenant may not name as for one that does not exist.
// name is empty if the tenant has no default account.
func (r *Rules) unknownAccountError(tenant, name string, a *addressEntry) error {
	available := slices.DeleteFunc(slices.Sorted(maps.Keys(r.Accounts[a.channel])), func(other string) bool { return !r.Access[a.channel].MayName(tenant, other) })
	problem := fmt.Sprintf("unknown account %q", name)
	if name == "" {
		problem = "this tenant has no default account"
	}
	return invalidField(a.fieldPath()+".account",
		fmt.Sprintf("%s for channel %s; available accounts: %s", problem, a.channel, cmp.Or(strings.Join(available, ", "), "none")))
}

// withFieldPrefix adds an address's path to the field of its error.
func withFieldPrefix(at string, err error) error {
	var own *notifier.Error
	if !errors.As(err, &own) {
		return err
	}
	moved := *own
	moved.Field = at + "." + own.Field
	return &moved
}
