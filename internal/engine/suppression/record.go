package suppression

import (
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/reach"
)

// A recipient's choice at a provider is stored in two forms.
//
// Its record is a suppression of the empty tenant, so that it applies even if no message to the address is stored.
// There is one record for each address, account, list and kind, and for each rejoined topic. Records never end: an
// opt-out is in effect unless an opt-in is later, so concurrent and late reports need no lock.
//
// An opt-out is also listed as an ordinary suppression of each tenant and type that it is found to block.
//
//	                  Type              Evidence
//	opt-out record    REPORTER          STATUS NOTES
//	opt-in record     REPORTER TOPIC    the tenant, if any
//	listed opt-out    the type          STATUS NOTES; DELIVERY REPORTER

// Stored opt-outs and opt-ins contain these phrases, so they must not change.
const (
	accountPrefix   = ", via account "
	listPrefix      = ", list "
	deliveryPrefix  = "; "
	exceptCodesNote = " (codes exempt)"
	senderNote      = " (sender "
	topicNote       = " (topic "
	noteEnd         = ")"
)

// choiceKind is stored as the cause of a record.
type choiceKind string

const (
	optedIn  choiceKind = "opt_in"
	optedOut choiceKind = "opt_out"
	// optedOutExceptCodes is an informal reply, which the provider did not recognize.
	optedOutExceptCodes choiceKind = "opt_out_except_codes"
	// optedOutOfBackups is a reply that may not be an opt-out at all.
	optedOutOfBackups choiceKind = "opt_out_of_backups"
)

// Choice is a recipient's opt-out or opt-in.
type Choice struct {
	id      string
	kind    choiceKind
	channel notifier.Channel
	address string
	// via reported the choice. It is zero for a suppression that a person or an early release added.
	via source
	// list is the provider's stream, group or contact list, if the choice is limited to one.
	list string
	// topic is the group or topic within the list that an opt-in is limited to, or that ends a listed opt-out.
	topic string
	// left names the groups or topics that a new opt-out is limited to, separated by spaces. It is not stored.
	left string
	// status is the provider's description of an opt-out.
	status string
	// chosenAt is when the recipient made the choice, and storedAt is when the ledger stored it.
	chosenAt, storedAt time.Time
	// tenant owns a listed opt-out, or limits an opt-in.
	tenant string

	// listed is true for a tenant's suppression. The remaining fields are zero for a record.
	listed bool
	// typ is the suppressed type, or "" for all types.
	typ string
	// delivery is the ID of the delivery for which a record was listed.
	delivery string
	// byPerson is true unless a provider reported the opt-out.
	byPerson bool
}

// IsStored is false for an opt-out whose report has no address. Only the suppressions that OptOut adds record it.
func (c *Choice) IsStored() bool { return c.id != "" }

// isRefusal reports whether a STOP is known only because a provider refused an SMS, and not from the reply itself.
func (c *Choice) isRefusal() bool { return c.listed && !c.byPerson && c.delivery == "" }

// listFor returns the opt-out c as a suppression of d's tenant, address and type.
func (c *Choice) listFor(d *notifier.Delivery) *Choice {
	listed := *c
	listed.listed = true
	listed.tenant = d.Tenant
	listed.address = d.Address.Value
	listed.typ = d.Type
	return &listed
}

// encode returns the row that stores a choice which a provider reported.
func (c *Choice) encode() notifier.Suppression {
	s := notifier.Suppression{
		Address: notifier.Address{Value: c.address}, Channel: c.channel, Type: c.formatReporter(),
		Cause: notifier.SuppressionCause(c.kind), Evidence: c.status, By: reach.ByChoice, Since: c.chosenAt,
	}
	s.Evidence += formatNote(senderNote, c.via.sender) + formatNote(topicNote, c.topic)
	if c.kind == optedOutExceptCodes {
		s.Evidence += exceptCodesNote
	}
	switch {
	case c.kind == optedIn:
		s.Type += formatNote(topicNote, c.topic)
		s.Evidence = c.tenant
	case c.listed:
		s.Tenant = c.tenant
		s.Type = c.typ
		s.Cause = optOutCause(c.channel)
		s.By = notifier.ByProvider
		s.Evidence += formatOptional(deliveryPrefix, c.delivery) + c.formatReporter()
	}
	return s
}

// decode parses a record, or a tenant's suppression with the cause stop or unsubscribe.
func decode(s *notifier.Suppression) *Choice {
	c := &Choice{id: s.ID, kind: choiceKind(s.Cause), channel: s.Channel, address: s.Address.Value, chosenAt: s.Since, storedAt: s.At}
	status := s.Evidence
	reporter := strings.TrimPrefix(s.Type, accountPrefix)
	switch {
	case s.By != reach.ByChoice:
		c.listed = true
		c.kind = optedOut
		c.tenant = s.Tenant
		c.typ = s.Type
		if s.By != notifier.ByProvider {
			c.byPerson = true
			return c // the evidence is free text
		}
		status, reporter, _ = strings.CutLast(status, accountPrefix)
		before, id, _ := strings.CutLast(status, deliveryPrefix)
		if _, err := notifier.ParseDeliveryID(id); err == nil { // a refusal names its delivery within the status
			status = before
			c.delivery = id
		}
	case c.kind == optedIn:
		c.tenant = s.Evidence
		reporter, c.topic = cutNote(reporter, topicNote)
	}
	c.via.account, c.list, _ = strings.Cut(reporter, listPrefix)
	if c.kind == optedIn {
		return c
	}
	status, exceptCodes := strings.CutSuffix(status, exceptCodesNote)
	if exceptCodes {
		c.kind = optedOutExceptCodes
	}
	status, c.topic = cutNote(status, topicNote)
	c.status, c.via.sender = cutNote(status, senderNote)
	return c
}

func (c *Choice) formatReporter() string {
	return accountPrefix + c.via.account + formatOptional(listPrefix, c.list)
}

func formatOptional(prefix, value string) string {
	if value == "" {
		return ""
	}
	return prefix + value
}

func formatNote(note, value string) string {
	if value == "" {
		return ""
	}
	return note + value + noteEnd
}

// cutNote removes a note from the end of a status, and returns its value.
func cutNote(status, note string) (rest, value string) {
	rest, value, _ = strings.CutLast(status, note)
	return rest, strings.TrimSuffix(value, noteEnd)
}
