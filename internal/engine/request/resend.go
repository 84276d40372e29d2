package request

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/reach"
	"github.com/notifier/notifier/policy"
)

// Resend is an operator's request to send a delivery's stored content as a new notification. Unlike a redrive, that has
// new message IDs, so a mailbox does not discard it as a duplicate.
type Resend struct {
	Tenant string
	ID     notifier.DeliveryID
	// Key is the operator's idempotency key.
	Key string
	// Address replaces the original address, unless it is empty.
	Address string
	By, Why string
	// DryRun validates the request without storing anything.
	DryRun bool
	// IfRevision is as in notifier.Redrive.
	IfRevision *int
}

// Original is the stored message that a Resend copies.
type Original struct {
	Resend
	Type, Recipient string
	State           *notifier.DeliveryState
	// Delivery has Address, Terms and Content set.
	Delivery *notifier.Delivery
	// Attachments is nil in a dry run.
	Attachments []notifier.Attachment
}

// Request returns the fields that identify the resend. They omit the recipient, so that a replay succeeds after an erasure.
func (o *Original) Request() notifier.Request {
	return notifier.Request{Tenant: o.Tenant, Key: reach.ResendKey(o.ID, o.Key), Type: o.Type,
		Data: map[string]any{"delivery": o.ID.String(), "address": notifier.Folded(o.Address)}}
}

// ResendIntent is like Intent for a resend. It copies what depends on the original request: the recipient, account, content,
// attachments, quiet hours and recipient's caps. The other terms come from the current policy, without a route.
func (r *Rules) ResendIntent(o *Original, now, nodeNow time.Time) (ledger.Intent, error) {
	p := r.Policies.Policy(o.Type)
	d, err := r.resendDelivery(p, o, now, nodeNow)
	if err != nil {
		return ledger.Intent{}, err
	}
	req := o.Request()
	in, err := ReplayIntent(&req)
	if err != nil {
		return ledger.Intent{}, err
	}
	in.ReplayOnly = false
	in.Resend = &notifier.ResendView{ResendOf: o.ID, By: o.By, Why: o.Why}
	in.ResendIfRevision = o.IfRevision

	in.Type = o.Type
	in.Recipient = o.Recipient
	in.Attachments = o.Attachments

	in.Order = p.Order
	in.PolicyVersion = p.Version
	in.KeepFor = p.DedupeWindow

	in.ExpiresAt = d.ExpiresAt
	in.Deliveries = []notifier.Delivery{d}
	addScopedCaps(p, in.Deliveries)
	return in, nil
}

// resendDelivery returns the only delivery of a resend. p is nil if the original's type no longer has a policy.
func (r *Rules) resendDelivery(p *policy.Policy, o *Original, now, nodeNow time.Time) (notifier.Delivery, error) {
	pc, err := r.checkResend(p, o)
	if err != nil {
		return notifier.Delivery{}, err
	}
	address, err := r.resendAddress(p, o)
	if err != nil {
		return notifier.Delivery{}, err
	}
	content, err := withoutAddressLists(o.Delivery.Content)
	if err != nil {
		return notifier.Delivery{}, err
	}

	req := o.Request()
	req.Recipient = o.Recipient
	d := r.baseDelivery(p, &pc, &req, Message{Content: content})
	d.ExpiresAt = now.Add(p.ExpiresAfter)
	inheritTerms(&d.Terms, &o.Delivery.Terms)
	if err := r.setAddress(&d, &pc, &addressEntry{Address: address, channel: pc.Channel}, nodeNow); err != nil {
		return notifier.Delivery{}, resendAddressError(err)
	}
	return d, nil
}

// inheritTerms copies the terms that depend on the original request, and so cannot be derived from the policy.
func inheritTerms(resend, original *notifier.Terms) {
	resend.Quiet = original.Quiet
	resend.TemplateVersion = original.TemplateVersion
	resend.Attachments = original.Attachments
	resend.Caps = slices.DeleteFunc(slices.Clone(original.Caps), func(c notifier.Cap) bool {
		return c.Scope != notifier.ScopeRecipient
	})
	// The stored content may have a placeholder for the unsubscribe link.
	resend.Unsubscribe = cmp.Or(original.Unsubscribe, resend.Unsubscribe)
}

// checkResend returns the policy's settings for the original's channel and account, or a conflict if it must not be resent.
func (r *Rules) checkResend(p *policy.Policy, o *Original) (pc policy.Channel, err error) {
	if err := reach.CheckResend(o.State); err != nil {
		return pc, err
	}
	ch, account, stored := o.State.Channel, o.State.Account, &o.Delivery.Terms
	if p == nil {
		return pc, resendConflict("", "the type %s no longer has a policy", o.Type)
	}
	for _, c := range p.Channels {
		if c.Channel == ch && (pc.Channel == "" || c.Account == account) {
			pc = c
		}
	}
	pc.Account = account
	switch {
	case stored.Secret || hasSecretData(p):
		err = resendConflict("", "the message may contain a secret: have the application send a new one")
	case p.Resend == policy.ResendNever:
		err = resendConflict("", `the type %s has "resend: never", which is the default with claim_first`, p.Type)
	case stored.Versioned:
		err = resendConflict("", "the message is a version of an entity and may be outdated: have the application send a new version")
	case o.Delivery.Content == nil || stored.Attachments && !o.DryRun && len(o.Attachments) == 0:
		err = resendConflict("", "the content was erased: have the application send a new notification")
	case pc.Channel == "":
		err = resendConflict("", "the type %s no longer uses the channel %s", p.Type, ch)
	case r.Accounts[ch][account] == nil || !r.Access[ch].Allows(o.Tenant, account):
		err = resendConflict("", "this tenant may no longer use the account %s: have the application send a new notification", account)
	}
	return pc, err
}

// resendAddress returns the address of a resend. Another address does not inherit the display name.
func (r *Rules) resendAddress(p *policy.Policy, o *Original) (notifier.Address, error) {
	a := o.Delivery.Address
	a.Role = ""
	if o.Address != "" && notifier.Folded(o.Address) != notifier.Folded(a.Value) {
		// Stored content can contain a link that gives access to the recipient's account.
		if p.Resend != policy.ResendAnyAddress && !reach.SameAddress(o.Address, a.Value) {
			return a, resendConflict("address", `the type %s can be resent only to the original address, unless its policy has "resend: any_address"`, p.Type)
		}
		a = notifier.Address{Value: o.Address, Account: a.Account}
	}
	if _, _, problem := addressProblem(o.State.Channel, &a); problem != "" {
		return a, invalidField("address", problem)
	}
	return a, resendAddressError(r.Kinds[o.State.Channel].CheckAddress(a))
}

// resendAddressError reports a channel's error about an address under the resend's field.
func resendAddressError(err error) error {
	if own, ok := errors.AsType[*notifier.Error](err); ok {
		return invalidField("address", own.Message)
	}
	return err
}

func resendConflict(field, format string, args ...any) error {
	return &notifier.Error{Code: notifier.CodeStateConflict, Field: field, Message: fmt.Sprintf(format, args...)}
}

// withoutAddressLists reverses buildAddressLists, because the other addresses do not get the resend.
func withoutAddressLists(content notifier.Content) (notifier.Content, error) {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(content, &fields); err != nil {
		return nil, resendConflict("", "the stored content is unreadable: have the application send a new notification")
	}
	delete(fields, string(notifier.RoleTo))
	delete(fields, string(notifier.RoleCc))
	return json.Marshal(fields)
}
