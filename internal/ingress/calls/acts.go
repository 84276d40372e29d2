package calls

import (
	"context"
	"fmt"
	"time"

	"github.com/notifier/notifier"
)

// Canceller cancels unfinished deliveries. Both methods are idempotent.
type Canceller interface {
	// Cancel returns the notification as it stands afterwards.
	Cancel(ctx context.Context, tenant string, id notifier.ID, by notifier.Cancellation) (*notifier.Notification, error)
	// CancelAll does as many as a request has time for. Refused are those on the wire.
	CancelAll(ctx context.Context, s notifier.Selection, by notifier.Cancellation) (notifier.Acted, error)
}

// Resolver records manual resolutions. Both methods are idempotent.
type Resolver interface {
	// Resolve returns the delivery as it stands afterwards; with already, that very
	// word had been kept before.
	Resolve(ctx context.Context, tenant string, r notifier.Resolution) (d *notifier.DeliveryState, already bool, err error)
	// ResolveAll does as many as a request has time for, and with again has those that
	// were not sent sent again.
	ResolveAll(ctx context.Context, s notifier.Selection, r notifier.Resolution, again *notifier.Redrive) (notifier.Acted, error)
}

// Redriver resends failed deliveries. Both methods are idempotent.
type Redriver interface {
	// Redrive returns the new delivery; with already it had been made before. A dry
	// run returns the old one.
	Redrive(ctx context.Context, tenant string, r notifier.Redrive) (d *notifier.DeliveryState, already bool, err error)
	// RedriveAll does as many as a request has time for.
	RedriveAll(ctx context.Context, s notifier.Selection, r notifier.Redrive) (notifier.Acted, error)
}

// Wish is what a person wants done about one delivery or many. Each call takes some
// of its fields.
type Wish struct {
	// Key is the idempotency key of a notification to cancel.
	Key string
	// Filter selects deliveries; nil: none was given.
	Filter *notifier.Filter
	Cursor string
	// Sent is the operator's resolution, or nil if none was given.
	Sent      *bool
	Force     bool
	Redrive   bool
	ExpiresAt time.Time
	Why       string
	DryRun    bool
	// IncludeRedrivesBefore is as in notifier.Selection.
	IncludeRedrivesBefore time.Time
}

// cancellation says who cancels. A key that may operate is an operator's, as is
// everybody where there are no keys.
func (c *Caller) cancellation(why string) notifier.Cancellation {
	by := notifier.Cancellation{Reason: notifier.ReasonCaller, By: c.Name, Why: why}
	if c.May(ScopeOperate) == nil {
		by.Reason = notifier.ReasonOperator
	}
	return by
}

// Cancel cancels unfinished deliveries of the notification with an id; without one, of
// that with the key in the wish.
func (d *Desk) Cancel(ctx context.Context, who *Caller, id string, o *Wish) (*notifier.Notification, error) {
	return withHomeCheck(ctx, d, who, func() (*notifier.Notification, error) { return d.cancelNotification(ctx, who, id, o) })
}

func (d *Desk) cancelNotification(ctx context.Context, who *Caller, id string, o *Wish) (n *notifier.Notification, err error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	if id == "" {
		if o.Filter != nil {
			return nil, invalid("filter", "cannot be combined with key; specify only one of them")
		}
		if n, err = d.Reader.ByKey(ctx, who.Tenant, o.Key); err != nil {
			return nil, missing(fmt.Errorf("read notification by key: %w", err))
		}
		if err := who.MayType(n.Type); err != nil {
			return nil, err
		}
	} else if n, err = d.whole(ctx, who, id); err != nil { // the id of one delivery must not cancel them all
		return nil, err
	}
	if o.DryRun {
		return n, nil
	}
	if n, err = d.Canceller.Cancel(ctx, who.Tenant, n.ID, who.cancellation(o.Why)); err != nil {
		return nil, missing(fmt.Errorf("cancel notification: %w", err))
	}
	return n, nil
}

// Resolved is the result of a manual resolution.
type Resolved struct {
	Delivery *notifier.DeliveryState
	// Redrivable says that it may be sent again. Redriven is the delivery as which it
	// was, by the same wish; nil: it was not.
	Redrivable bool
	Redriven   *notifier.DeliveryState
	// Already says that the same had been said before.
	Already bool
}

// Resolve settles a delivery that ended unknown, and has it sent again if that is
// wished.
func (d *Desk) Resolve(ctx context.Context, who *Caller, id string, o *Wish) (out Resolved, err error) {
	said, again, err := o.resolution(who)
	if err != nil {
		return out, err
	}
	var n *notifier.Notification
	if said.ID, n, err = d.delivery(ctx, who, id); err != nil {
		return out, err
	}
	if out.Delivery, out.Already, err = d.Resolver.Resolve(ctx, who.Tenant, said); err != nil {
		return out, missing(fmt.Errorf("resolve delivery: %w", err))
	}
	out.Redrivable = out.Delivery.Redrivable(n.Order)
	if again == nil || o.DryRun || d.Redriver == nil {
		return out, nil
	}
	again.ID, out.Redrivable = said.ID, false
	if out.Redriven, _, err = d.Redriver.Redrive(ctx, who.Tenant, *again); err != nil {
		return out, missing(fmt.Errorf("redrive delivery: %w", err)) // its word is kept: the same again goes on here
	}
	return out, nil
}

// Redrive has a delivery sent again. already says that it had been before.
func (d *Desk) Redrive(ctx context.Context, who *Caller, id string, o *Wish) (made *notifier.DeliveryState, already bool, err error) {
	if err := o.check(); err != nil {
		return nil, false, err
	}
	of, _, err := d.delivery(ctx, who, id)
	if err != nil {
		return nil, false, err
	}
	made, already, err = d.Redriver.Redrive(ctx, who.Tenant, notifier.Redrive{ID: of, ExpiresAt: o.ExpiresAt, By: who.Name, Why: o.Why, DryRun: o.DryRun})
	if err != nil {
		return nil, false, missing(fmt.Errorf("redrive delivery: %w", err))
	}
	return made, already, nil
}

// delivery finds a delivery and its notification, for a caller who may act on its type.
func (d *Desk) delivery(ctx context.Context, who *Caller, name string) (id notifier.DeliveryID, n *notifier.Notification, err error) {
	none := &notifier.Error{Code: notifier.CodeNotFound, Field: "id", Message: "delivery not found"}
	if id, err = notifier.ParseDeliveryID(name); err != nil {
		return id, nil, none
	}
	if n, err = d.Reader.Notification(ctx, who.Tenant, id.Notification); err != nil {
		return id, nil, missing(fmt.Errorf("read notification of %s: %w", name, err))
	}
	if int(id.Ordinal) >= len(n.Deliveries) {
		return id, nil, none
	}
	return id, n, who.MayType(n.Type)
}

// resolution is what is said of unknown deliveries.
func (o *Wish) resolution(who *Caller) (r notifier.Resolution, again *notifier.Redrive, err error) {
	if err := o.check(); err != nil {
		return r, nil, err
	}
	switch {
	case o.Sent == nil:
		return r, nil, invalid("sent", "is required and must be true or false")
	case *o.Sent && o.Redrive:
		return r, nil, invalid("redrive", "requires sent to be false: a sent delivery cannot be redriven")
	case !o.Redrive && !o.ExpiresAt.IsZero():
		return r, nil, invalid("expires_at", "requires redrive to be true")
	case !o.Redrive && !o.IncludeRedrivesBefore.IsZero():
		return r, nil, invalid("include_redrives_before", "requires redrive to be true")
	}
	if o.Redrive {
		again = &notifier.Redrive{ExpiresAt: o.ExpiresAt, By: who.Name, Why: o.Why}
	}
	return notifier.Resolution{Sent: *o.Sent, By: who.Name, Why: o.Why, Force: o.Force, DryRun: o.DryRun}, again, nil
}
