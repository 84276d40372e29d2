package calls

import (
	"context"
	"fmt"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/request"
	"github.com/notifier/notifier/internal/storage/fanout"
)

// The bounds of a filter and its pages, in bytes.
const (
	MaxReason = 64
	MaxCursor = 128
)

// CancelAll cancels the deliveries that a filter selects, except those in flight. If it
// selects a whole fan-out, it first cancels the fan-out itself.
func (d *Desk) CancelAll(ctx context.Context, who *Caller, o *Wish) (notifier.Acted, error) {
	if err := d.checkActionHome(ctx, who); err != nil {
		return notifier.Acted{}, err
	}
	s, f, err := d.selection(ctx, who, o)
	if err != nil {
		return notifier.Acted{}, err
	}
	s.Since = o.Filter.Since // no default: a delivery can be scheduled weeks ahead
	if f != nil && !o.DryRun && selectsWholeFanout(*o.Filter, f) {
		if err := d.Fanouts.Cancel(f, who.cancellation(o.Why)); err != nil {
			return notifier.Acted{}, err
		}
	}
	got, err := d.Canceller.CancelAll(ctx, s, who.cancellation(o.Why))
	if err != nil {
		return got, missing(fmt.Errorf("cancel by filter: %w", err))
	}
	return got, nil
}

// ResolveAll settles all that a filter selects.
func (d *Desk) ResolveAll(ctx context.Context, who *Caller, o *Wish) (notifier.Acted, error) {
	said, again, err := o.resolution(who)
	if err != nil {
		return notifier.Acted{}, err
	}
	s, _, err := d.selection(ctx, who, o)
	if err != nil {
		return notifier.Acted{}, err
	}
	got, err := d.Resolver.ResolveAll(ctx, s, said, again)
	if err != nil {
		return got, missing(fmt.Errorf("resolve by filter: %w", err))
	}
	return got, nil
}

// RedriveAll has all sent again that a filter selects.
func (d *Desk) RedriveAll(ctx context.Context, who *Caller, o *Wish) (notifier.Acted, error) {
	s, _, err := d.selection(ctx, who, o)
	if err != nil {
		return notifier.Acted{}, err
	}
	got, err := d.Redriver.RedriveAll(ctx, s, notifier.Redrive{ExpiresAt: o.ExpiresAt, By: who.Name, Why: o.Why})
	if err != nil {
		return got, missing(fmt.Errorf("redrive by filter: %w", err))
	}
	return got, nil
}

// selection validates o's filter and also returns the fan-out that it names, if any. An
// API key that is limited to some types must name one of them, or a fan-out.
func (d *Desk) selection(ctx context.Context, who *Caller, o *Wish) (notifier.Selection, *fanout.Fanout, error) {
	if err := o.check(); err != nil {
		return notifier.Selection{}, nil, err
	}
	if o.Filter == nil {
		return notifier.Selection{}, nil, invalid("filter", "a filter is required to select deliveries")
	}
	s := notifier.Selection{Tenant: who.Tenant, Filter: *o.Filter, Cursor: o.Cursor, DryRun: o.DryRun, IncludeRedrivesBefore: o.IncludeRedrivesBefore}
	f, err := d.narrowToFanout(ctx, who, "filter.fanout", &s.Filter)
	if err != nil {
		return notifier.Selection{}, nil, err
	}
	if s.Since.IsZero() {
		s.Since = time.Now().Add(-SearchFor)
	}
	return s, f, who.MayType(s.Type)
}

// check holds a wish to its limits.
func (o *Wish) check() error {
	err := checkTexts(text{"key", o.Key, notifier.MaxKeyBytes}, text{"why", o.Why, MaxWhy}, text{"cursor", o.Cursor, MaxCursor})
	if err != nil || o.Filter == nil {
		return err
	}
	return CheckFilter(o.Filter)
}

// CheckFilter holds a filter to its limits. One that names nothing would mean all
// deliveries, and is more likely a slip.
func CheckFilter(f *notifier.Filter) error {
	err := checkTexts(text{"filter.type", f.Type, request.MaxType}, text{"filter.channel", string(f.Channel), request.MaxLabel}, text{"filter.account", f.Account, request.MaxLabel},
		text{"filter.state", string(f.State), request.MaxLabel}, text{"filter.reason", string(f.Reason), MaxReason},
		text{"filter.recipient", f.Recipient, request.MaxRecipient}, text{"filter.address", f.Address, MaxSuppressed})
	if err != nil {
		return err
	}
	if *f == (notifier.Filter{}) {
		return invalid("filter", "requires at least one of type, channel, account, state, reason, recipient, address, since, until, fanout")
	}
	if err := oneOf("filter.channel", f.Channel, notifier.Channels[:]); err != nil {
		return err
	}
	if !f.Since.IsZero() && !f.Until.IsZero() && !f.Since.Before(f.Until) {
		return invalid("filter.until", "must be later than since")
	}
	if !f.EndedSince.IsZero() && !f.EndedUntil.IsZero() && !f.EndedSince.Before(f.EndedUntil) {
		return invalid("filter.ended_until", "must be later than ended_since")
	}
	return nil
}
