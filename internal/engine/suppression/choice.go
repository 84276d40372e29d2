package suppression

import (
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// A recipient's choice at a provider is stored in two forms. Its record is a ledger.Consent. An opt-out is also listed as
// an ordinary suppression of each tenant and type that it is found to block.

// Choice is a recipient's opt-out or opt-in, in either form.
type Choice struct {
	kind    ledger.ConsentKind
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
	// status is the provider's description of an opt-out. It is not read back from a suppression.
	status string
	// chosenAt is when the recipient made the choice, and storedAt is when the ledger stored it.
	chosenAt, storedAt time.Time
	// tenant owns a listed opt-out, or limits an opt-in.
	tenant string

	// listed is true for a tenant's suppression. The remaining fields are zero for a record.
	listed bool
	// typ is the suppressed type, or "" for all types.
	typ string
	// delivery is the delivery for which the opt-out was listed.
	delivery notifier.DeliveryID
	// refusal is true if a STOP is known only because a provider refused an SMS, and not from the reply itself.
	refusal bool
	// byPerson is true unless a provider reported the opt-out.
	byPerson bool
}

// IsStored is false for an opt-out whose report has no address. Only the suppressions that OptOut adds record it.
func (c *Choice) IsStored() bool { return c.address != "" }

// listFor returns the opt-out c as a suppression of d's tenant, address and type.
func (c *Choice) listFor(d *notifier.Delivery) *Choice {
	listed := *c
	listed.listed = true
	listed.tenant = d.Tenant
	listed.address = d.Address.Value
	listed.typ = d.Type
	listed.delivery = d.ID
	return &listed
}

func fromConsent(c *ledger.Consent) *Choice {
	return &Choice{
		kind: c.Kind, channel: c.Channel, address: c.Address, via: source{c.Account, c.Sender}, list: c.List, topic: c.Topic,
		status: c.Status, chosenAt: c.ChosenAt, storedAt: c.StoredAt, tenant: c.Tenant,
	}
}

func (c *Choice) toConsent() ledger.Consent {
	return ledger.Consent{
		Kind: c.kind, Channel: c.channel, Address: c.address, Account: c.via.account, Sender: c.via.sender, List: c.list, Topic: c.topic,
		Tenant: c.tenant, Status: c.status, ChosenAt: c.chosenAt,
	}
}

// fromSuppression converts a suppression with the cause stop or unsubscribe.
func fromSuppression(s *notifier.Suppression) *Choice {
	o := &s.Origin
	c := &Choice{
		kind: ledger.OptOut, channel: s.Channel, address: s.Address.Value, via: source{o.Account, o.Sender}, list: o.List, topic: o.Topic,
		chosenAt: s.Since, storedAt: s.At, tenant: s.Tenant,
		listed: true, typ: s.Type, delivery: o.Delivery, refusal: o.Refusal, byPerson: s.By != notifier.ByProvider,
	}
	if o.SparesCodes {
		c.kind = ledger.OptOutExceptCodes
	}
	return c
}

// toSuppression converts a listed opt-out that a provider reported.
func (c *Choice) toSuppression() notifier.Suppression {
	return notifier.Suppression{
		Tenant: c.tenant, Address: notifier.Address{Value: c.address}, Channel: c.channel, Type: c.typ,
		Cause: optOutCause(c.channel), Evidence: c.formatEvidence(), By: notifier.ByProvider, Since: c.chosenAt,
		Origin: notifier.SuppressionOrigin{
			Delivery: c.delivery, Account: c.via.account, Sender: c.via.sender, List: c.list, Topic: c.topic,
			Refusal: c.refusal, SparesCodes: c.kind == ledger.OptOutExceptCodes,
		},
	}
}

// formatEvidence describes a listed opt-out to operators.
func (c *Choice) formatEvidence() string {
	text := c.status
	if c.via.sender != "" {
		text += " (sender " + c.via.sender + ")"
	}
	if c.topic != "" {
		text += " (topic " + c.topic + ")"
	}
	if c.kind == ledger.OptOutExceptCodes {
		text += " (codes exempt)"
	}
	if !c.refusal { // a refusal's status names the delivery
		text += "; " + c.delivery.String()
	}
	return text + c.formatReporter()
}

func (c *Choice) formatReporter() string {
	text := ", via account " + c.via.account
	if c.list != "" {
		text += ", list " + c.list
	}
	return text
}
