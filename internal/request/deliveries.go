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
	"github.com/notifier/notifier/internal/text/spelling"
	"github.com/notifier/notifier/policy"
)

// maxContents bounds what one notification may add to the ledger: the largest
// mail to a single address, and ordinary ones to a hundred.
const maxContents = 12 << 20

// deliveries makes one delivery for each address on a channel that the policy
// uses, in the policy's order of channels. It reads in.ExpiresAt and sets in.ExtendedContent
// and in.Attachments.
//
// An address that its channel does not take spoils none of the others: its delivery is
// made as well, and ends as rejected before any call, so that people find it. A route
// skips a channel without a valid address. The request is rejected if no main recipient has one.
func (r *Rules) deliveries(p *policy.Policy, req *notifier.Request, in *notifier.Intent, now time.Time) (all []notifier.Delivery, ignored []string, err error) {
	var wrong error // with the first address that is not taken
	size, good := 0, 0
	hasMain := hasMainAddress(p, req)
	hopStart := 0 // the index in all of the current hop's first delivery
	for i := range p.Channels {
		pc := &p.Channels[i]
		if !pc.SameHop {
			hopStart = len(all)
		}
		addresses, doubles := unique(pc.Channel, req.To[pc.Channel])
		fallback := isFallback(p, i)
		if fallback {
			addresses = r.fallbackAddresses(addresses)
			doubles = nil // reported for the channel's first entry
		}
		if ignored = append(ignored, doubles...); len(addresses) == 0 {
			continue
		}
		m, err := r.Message(p, pc, req)
		if err != nil {
			return nil, nil, err
		}
		lists, err := r.listAddresses(p, i, addresses, m.Content)
		if err != nil {
			return nil, nil, err
		}
		in.ExtendedContent = in.ExtendedContent || m.Extended || lists.content != nil
		d := r.shared(p, pc, req, m)
		d.ExpiresAt = in.ExpiresAt
		if pc.Channel == notifier.ChannelEmail && len(req.Attachments) > 0 {
			d.Terms.Attachments, in.Attachments = true, req.Attachments
		}
		if p.Route == policy.RouteFirst {
			d.Terms.Hop, d.Terms.GiveUpAfter, d.Terms.Fallback = lastHop(all[:hopStart])+1, pc.GiveUpAfter, fallback
		}
		// Each delivery keeps the content for itself.
		if size += max(len(d.Content), len(lists.content)) * len(addresses); size > maxContents {
			return nil, nil, tooLarge(size)
		}
		first, goodBefore := len(all), good
		for i := range addresses {
			a := &addresses[i]
			d.Terms.Copy = isCopy(a.Address)
			refused := r.Kinds[pc.Channel].CheckAddress(a.Address)
			switch {
			case refused == nil && hasMain && d.Terms.Copy:
			case refused == nil:
				good++
			case isAboutName(refused):
				return nil, nil, placed(a.at(), refused)
			default:
				wrong, ignored = cmp.Or(wrong, placed(a.at(), refused)), append(ignored, a.at())
			}
			all = append(all, d)
			if lists.shownTo(a) {
				all[len(all)-1].Content = lists.content
			}
			if err := r.address(&all[len(all)-1], pc, a, now); err != nil {
				return nil, nil, cmp.Or(wrong, err)
			}
		}
		if p.Route == policy.RouteFirst && good == goodBefore { // never fall back to a hop that cannot be sent
			all = all[:first]
			for i := range addresses {
				ignored = appendNew(ignored, addresses[i].at())
			}
		}
	}
	if good == 0 {
		return nil, nil, cmp.Or(wrong, noAddress(p))
	}
	endRoute(all)
	if len(in.Attachments) < len(req.Attachments) {
		ignored = append(ignored, "attachments")
	}
	ignored = append(ignored, unused(p, req)...)
	slices.Sort(ignored)
	return all, ignored, nil
}

// isAboutName reports whether a mistake is in the name beside an address. The address may
// well be good, and a person who gets no mail for that would never know.
func isAboutName(err error) bool {
	own, ok := errors.AsType[*notifier.Error](err)
	return ok && own.Field == string(channeltable.FieldName)
}

func tooLarge(size int) error {
	return &notifier.Error{Code: notifier.CodePayloadTooLarge, Field: "to",
		Message: fmt.Sprintf("the rendered content totals %d bytes across all addresses; the limit is %d", size, maxContents),
		Details: map[string]any{"size": size, "limit": maxContents}}
}

func noAddress(p *policy.Policy) error {
	return &notifier.Error{Code: notifier.CodeNoAddress, Field: "to",
		Message: fmt.Sprintf("type %q requires an address on at least one of its channels: %v", p.Type, channelNames(p))}
}

// unused names the channels with addresses that the policy does not use.
func unused(p *policy.Policy, req *notifier.Request) []string {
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
		names = appendNew(names, p.Channels[i].Channel)
	}
	return names
}

// entry is an address with its place in the request.
type entry struct {
	notifier.Address
	channel notifier.Channel
	index   int
}

// at names the place, as in to.email[0].
func (e *entry) at() string { return fmt.Sprintf("to.%s[%d]", e.channel, e.index) }

// unique leaves out addresses that stand twice: one address is one delivery. It
// goes to the first spelling of the address, and counts as registered when the
// latest was: apps that spell a token in different ways register it at different times.
// Where two entries say something else beside the address, such as another name, the one
// that was registered later counts, else the first. ignored names the others, and those
// that have no address.
func unique(ch notifier.Channel, to []notifier.Address) (out []entry, ignored []string) {
	if len(to) == 1 && spelling.Trim(to[0].Value) != "" { // as mostly: there is nothing to compare it with
		return []entry{{to[0], ch, 0}}, nil
	}
	seen := make(map[string]int, len(to))
	out = make([]entry, 0, len(to))
	for i, a := range to {
		now := entry{a, ch, i}
		folded := notifier.Folded(a.Value)
		if folded == "" {
			ignored = append(ignored, now.at())
			continue
		}
		first, twice := seen[folded]
		if !twice {
			seen[folded] = len(out)
			out = append(out, now)
			continue
		}
		known := &out[first]
		later := a.RegisteredAt.After(known.RegisteredAt)
		switch {
		case alike(a, known.Address) && later:
			known.RegisteredAt = a.RegisteredAt
		case alike(a, known.Address):
		case later:
			ignored = append(ignored, known.at())
			now.Value = known.Value
			*known = now
		default:
			ignored = append(ignored, now.at())
		}
	}
	return out, ignored
}

// shared makes what the deliveries of one channel have in common: the content,
// rendered once, and the terms.
func (r *Rules) shared(p *policy.Policy, pc *policy.Channel, req *notifier.Request, m Message) notifier.Delivery {
	var d notifier.Delivery
	d.Content, d.CollapseID = m.Content, m.CollapseID
	d.Tenant, d.Key, d.Type, d.Recipient, d.Order = req.Tenant, req.Key, req.Type, req.Recipient, p.Order
	d.Lane = notifier.Lane{Channel: pc.Channel, Priority: p.Priority}
	d.Terms = notifier.Terms{
		Lease: p.Lease, SendTimeout: pc.SendTimeout, Unknown: p.Unknown, RedisDown: p.RedisDown, Tombstone: p.Tombstone,
		Retry:     p.RetryFor(pc.Channel),
		Caps:      p.CapsFor(req.Tenant, req.Recipient, pc.Channel, req.Data),
		Secret:    hasSecretData(p),
		Versioned: req.Version > 0,
		Fanout:    !req.FanoutClosesAt.IsZero(),
		Quiet:     p.QuietHoursIn(req.TimeZone),
	}
	d.Terms.IgnoreComplaints = p.IgnoreComplaints
	if HasLink(p, pc.Channel) {
		d.Terms.Unsubscribe = r.PublicURL + notifier.UnsubscribePath
	}
	if d.Terms.SendTimeout == 0 {
		d.Terms.SendTimeout = r.Kinds[pc.Channel].SendTimeout()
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

// address completes a delivery with where it goes and through which account.
func (r *Rules) address(d *notifier.Delivery, pc *policy.Channel, a *entry, now time.Time) error {
	accounts := r.Accounts[pc.Channel]
	name := a.Account
	if name == "" {
		name = pc.Account
	}
	if name == "" && len(accounts) == 1 {
		for only := range accounts {
			name = only
		}
	}
	account, ok := accounts[name]
	if !ok {
		return &notifier.Error{Code: notifier.CodeInvalid, Field: a.at() + ".account",
			Message: fmt.Sprintf("unknown account %q for channel %s; available accounts: %s", name, pc.Channel, strings.Join(slices.Sorted(maps.Keys(accounts)), ", "))}
	}
	if c, ok := account.(channels.AddressChecker); ok {
		if err := c.CheckAddress(a.Address); err != nil {
			return placed(a.at(), err)
		}
	}
	d.Lane.Account = name
	d.Address = a.Address
	// Nobody knows an address to be good at a later time than now; said to be, it
	// could never be found dead.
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
	if d.CollapseID == "" {
		d.CollapseID = d.EffectKey
	}
	return nil
}

// placed says where in the request the address at fault stands.
func placed(at string, err error) error {
	var own *notifier.Error
	if !errors.As(err, &own) {
		return err
	}
	moved := *own
	moved.Field = at + "." + own.Field
	return &moved
}
