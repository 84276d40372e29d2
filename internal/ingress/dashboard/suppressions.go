package dashboard

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/admin"
	requests "github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/storage/reach"
	"github.com/notifier/notifier/policy"
)

type suppressionsPage struct {
	Query url.Values
	Types []string
	Rows  []suppressionRow
	Pager pager
	Error string
	// Recipient is the masked recipient that the parameter recipientOf selects.
	Recipient string
	// BackPath is the path of the delivery that linked to this page, if any.
	BackPath string
	// In a search by address, HasRecipients is true if Rows has suppressions by recipient ID, and MayLackRecipients if the
	// search may have missed some.
	HasRecipients, MayLackRecipients bool
}

// causes explains each cause of a suppression, as a lowercase clause.
var causes = map[notifier.SuppressionCause]string{
	notifier.CauseUnsubscribe:    "the recipient unsubscribed",
	notifier.CauseStop:           "the recipient replied STOP",
	notifier.CauseInvalidAddress: "the address bounced or is invalid",
	notifier.CauseComplaint:      "the recipient reported a message as spam",
	notifier.CauseOperator:       "an operator blocked the address or recipient",
}

// suppressionNote states whether a suppression blocks a delivery. Path links to it if so.
type suppressionNote struct{ Text, Path string }

func (n *suppressionNote) isLifted() bool { return n.Path == "" }

func newSuppressionNote(d *notifier.DeliveryState, details admin.Details) *suppressionNote {
	switch {
	case details.BlockedBy != "":
		return &suppressionNote{describeBlock(d, details.Cause), link(suppressionsPath, "id", details.BlockedBy, "delivery", d.ID.String())}
	case details.Address == "" || reach.Has(d, notifier.ActRedrive): // the suppressions were not checked
		return nil
	case d.Reason == notifier.ReasonSuppression:
		return &suppressionNote{Text: "No suppression blocks this delivery any more."}
	case d.Reason == notifier.ReasonInvalidAddress && d.Cause != notifier.CauseStop: // after a STOP, the provider blocks it too
		return &suppressionNote{Text: "No suppression blocks this address."}
	}
	return nil
}

// describeBlock describes the active suppression of d's address, without repeating the cause in d's summary.
func describeBlock(d *notifier.DeliveryState, cause notifier.SuppressionCause) string {
	switch {
	case d.Reason == notifier.ReasonSuppression && cause == d.Cause:
		return ""
	case d.Reason == notifier.ReasonInvalidAddress && cause == cmp.Or(d.Cause, notifier.CauseInvalidAddress):
		return "Further messages to this address are blocked."
	}
	return "Further messages are blocked because " + cmp.Or(causes[cause], "of a suppression with the cause "+string(cause)) + "."
}

type suppressionRow struct {
	notifier.Suppression
	Removable bool
}

// Person returns the recipient who is blocked, or whose delivery caused the suppression.
func (r suppressionRow) Person() recipientView {
	return newRecipientView(cmp.Or(r.Recipient, r.DeliveryRecipient), r.Delivery.Notification)
}

// Note returns the masked evidence in three parts, of which the second is the ID of Delivery, if that is set.
func (r suppressionRow) Note() (parts [3]string) {
	var found bool
	if parts[0], parts[2], found = strings.Cut(maskAddresses(r.Evidence), r.Delivery.String()); found {
		parts[1] = r.Delivery.String()
	}
	return parts
}

// RemovalNote returns the masked reason for the removal.
func (r suppressionRow) RemovalNote() string { return maskAddresses(r.EndedWhy) }

func (d *Dashboard) showSuppressions(v *request) (result, error) {
	q := v.trimmedQuery()
	body := &suppressionsPage{Query: q, Types: d.allowedTypes(v.who)}
	out := result{page: "suppressions", title: "Suppressions", body: body}
	if q.Get("address") != "" {
		q.Del(recipientOf) // a new search replaces the linked recipient
	}
	recipient, err := d.searchedRecipient(v, q, "recipient")
	if err != nil {
		return result{}, err
	}
	if body.BackPath = backPath(q); q.Has(recipientOf) {
		body.Recipient = maskAddresses(recipient)
	}
	filter := suppressionFilter(q, recipient)
	channel, typ := filter.Channel, filter.Type
	forCustomer := filter.Address != "" || filter.Recipient != ""
	if forCustomer {
		widenFilter(&filter, v.who)
	}
	list, next, err := d.findSuppressions(v, q.Get("id"), filter)
	body.Pager, body.Error = newPager(suppressionsPath, q, next), d.sectionError(v, err)
	if err == nil && q.Get("address") != "" && q.Get("cursor") == "" {
		byRecipient, complete, err := d.calls.RecipientSuppressions(v.Context(), v.who, filter)
		body.MayLackRecipients = d.sectionError(v, err) != "" || !complete
		list = slices.Concat(byRecipient, list)
	}
	for _, s := range list {
		if forCustomer && !blocks(s, channel, typ, d.policies()) {
			continue
		}
		body.HasRecipients = body.HasRecipients || filter.Address != "" && s.Recipient != ""
		body.Rows = append(body.Rows, suppressionRow{s, s.EndedAt.IsZero() && v.who.May(calls.ManageSuppressions) && v.who.RequireType(s.Type) == nil})
	}
	return out, nil
}

// widenFilter removes the channel and type from a search for a customer, who can also be blocked on all channels or for
// all types. The API matches both exactly, because scripts remove what it returns. An invalid value stays, for its error.
func widenFilter(f *notifier.SuppressionFilter, who *calls.Caller) {
	if slices.Contains(notifier.AllChannels(), f.Channel) {
		f.Channel = ""
	}
	if who.RequireType(f.Type) == nil {
		f.Type = ""
	}
}

// blocks reports whether s applies to its customer's messages on a channel and of a type. An empty value matches all.
func blocks(s notifier.Suppression, channel notifier.Channel, typ string, policies *policy.Set) bool {
	if slices.Contains(policies.Aliases(typ), s.Type) {
		s.Type = typ
	}
	d := notifier.Delivery{Tenant: s.Tenant, Recipient: s.Recipient, Address: s.Address, Type: cmp.Or(typ, s.Type),
		Lane: notifier.Lane{Channel: cmp.Or(channel, s.Channel)}}
	if p := policies.Policy(typ); p != nil {
		d.Terms = notifier.Terms{IgnoreComplaints: p.IgnoreComplaints, IgnoreUnsubscribes: p.IgnoreUnsubscribes}
	}
	fitsChannel := channel == "" || channel == s.Channel || s.Recipient != "" || requests.MayUse(channel, s.Address.Value)
	return fitsChannel && s.Matches(&d)
}

func (d *Dashboard) findSuppressions(v *request, id string, f notifier.SuppressionFilter) (list []notifier.Suppression, next string, err error) {
	if id == "" {
		return d.calls.Suppressions(v.Context(), v.who, f)
	}
	if !strings.HasPrefix(id, notifier.SuppressionPrefix) {
		return nil, "", nil
	}
	// There is no lookup by ID, so list the newest active suppression whose ID is at most id.
	list, _, err = d.calls.Suppressions(v.Context(), v.who, notifier.SuppressionFilter{Before: id + "0", Limit: 1})
	return slices.DeleteFunc(list, func(s notifier.Suppression) bool { return s.ID != id }), "", err
}

func suppressionFilter(q url.Values, recipient string) notifier.SuppressionFilter {
	return notifier.SuppressionFilter{
		Address:   withoutDisplayName(q.Get("address")),
		Recipient: recipient,
		Channel:   notifier.Channel(q.Get("channel")),
		Type:      q.Get("type"),
		Cause:     notifier.SuppressionCause(q.Get("cause")),
		Ended:     q.Get("ended") != "",
		Before:    q.Get("cursor"),
		Limit:     pageSize,
	}
}

// backPath returns the path of the delivery that a query names, or "".
func backPath(q url.Values) string {
	if id, err := notifier.ParseDeliveryID(q.Get("delivery")); err == nil {
		return deliveryPath(id)
	}
	return ""
}

func (d *Dashboard) addOrRemoveSuppression(v *request, form url.Values) (result, error) {
	if id, ok := strings.CutPrefix(form.Get("form"), "remove "); ok {
		return d.removeSuppression(v, id, form.Get("why"))
	}
	// Any word is a valid FCM token, so a typo would be stored as one and block nothing.
	address := strings.TrimSpace(form.Get("address"))
	if form.Get("channel") == "" && requests.InferChannel(address) == notifier.ChannelFCM {
		return result{}, invalidFieldError("address",
			"is not an email address, because it has no @. For a recipient ID, use the next field. For a push token, choose its channel")
	}
	recipient := strings.TrimSpace(form.Get("recipient"))
	// A failed read must not prevent the suppression, whose validation also explains invalid input better.
	active, _, _ := d.calls.Suppressions(v.Context(), v.who, notifier.SuppressionFilter{Address: address, Recipient: recipient, Limit: pageSize})
	created, err := d.calls.Suppress(v.Context(), v.who, notifier.Suppression{
		Address: notifier.Address{Value: address}, Recipient: recipient,
		Channel: notifier.Channel(form.Get("channel")), Type: form.Get("type"), Cause: notifier.CauseOperator, Evidence: form.Get("why")})
	if err != nil {
		return result{}, err
	}
	out := confirmed(suppressionsPath, "Suppression added.")
	if slices.ContainsFunc(active, func(s notifier.Suppression) bool { return s.ID == created.ID }) {
		out = alreadyDone(suppressionsPath, "this suppression had been added before")
	}
	if recipient != "" && d.isUnusedRecipient(v, recipient) {
		return warned(suppressionsPath, out.flash.Text+" However, no notification has used this recipient ID, so it may block nothing. "+
			"To block an email address or a phone number, enter it under Address."), nil
	}
	if len(d.calls.ListBlockedSecretTypes(created)) > 0 {
		out.flash.Text += " It blocks messages with codes or other secrets, which can lock the recipient out."
	}
	return out, nil
}

// isUnusedRecipient reports whether the caller is known to have no notification with a recipient ID.
func (d *Dashboard) isUnusedRecipient(v *request, recipient string) bool {
	found, err := d.searchUntilFound(v, notifier.Search{Filter: notifier.Filter{Recipient: recipient, Since: epoch}, Limit: 1})
	return d.sectionError(v, err) == "" && len(found.Notifications) == 0
}

func (d *Dashboard) removeSuppression(v *request, id, why string) (result, error) {
	active, _, err := d.findSuppressions(v, id, notifier.SuppressionFilter{})
	if err != nil {
		return result{}, err
	}
	ended, err := d.calls.Unsuppress(v.Context(), v.who, id, why)
	q := v.URL.Query()
	to := cmp.Or(backPath(q), linkWithParam(suppressionsPath, q, "cursor", ""))
	if len(active) == 0 {
		return alreadyDone(to, ended.EndedBy+" had removed the suppression before"), err
	}
	return confirmed(to, "Suppression removed."), err
}
