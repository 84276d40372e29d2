// Package mailevent parses the delivery events of email providers. It does no I/O and no
// authentication, so it reads both webhook requests and saved events.
package mailevent

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier/internal/provider/smtpreply"
	"github.com/notifier/notifier/internal/text/spelling"
)

// Provider identifies an email provider.
type Provider string

// The supported providers.
const (
	SES      Provider = "ses"
	SendGrid Provider = "sendgrid"
	Mailgun  Provider = "mailgun"
	Postmark Provider = "postmark"
	Resend   Provider = "resend"
)

// Names returns the names of the supported providers. Validation, the JSON Schema and reconcile all use this list.
func Names() []string {
	return []string{string(SES), string(SendGrid), string(Mailgun), string(Postmark), string(Resend)}
}

// Kind is the provider-independent meaning of an event.
type Kind string

// The kinds of events.
const (
	Other      Kind = ""            // an open, a click, an automatic reply or an unknown event
	Accepted   Kind = "accepted"    // the provider queued the email
	Deferred   Kind = "deferred"    // the provider is still retrying
	Delivered  Kind = "delivered"   // the recipient's server accepted the email
	HardBounce Kind = "hard_bounce" // the address is invalid
	SoftBounce Kind = "soft_bounce" // the provider gave up, but the address may be valid
	Dropped    Kind = "dropped"     // the provider never attempted delivery
	Complaint  Kind = "complaint"   // the recipient reported the email as spam
)

// Event is a provider's report about one recipient of an email. Fields that the provider omitted are empty.
type Event struct {
	Kind Kind
	// Delivery is the delivery ID that was sent with the email. It is not validated.
	Delivery string
	// MessageID is the provider's ID for the email. Mailgun uses the Message-ID header, which
	// all attempts of a delivery share.
	MessageID string
	// ID identifies the event. Postmark and Resend do not put one in the body.
	ID string
	// At is the event time in UTC. It can be zero only if Kind is Other.
	At time.Time
	// Recipient is the address that the event is about. It can differ from the address that the
	// email was sent to, for example if a mailing list forwarded the email.
	Recipient string
	// Status is the provider's name for the event, followed by the reason for a drop and the enhanced status code.
	Status string
	// OptOut is true if the recipient unsubscribed at the provider, and OptIn if that was revoked. Kind is
	// then Other. List identifies the provider's stream, group or contact list, if the event is limited to one.
	OptOut, OptIn bool
	List          string
	// Groups names the SendGrid group or the SES topics that an opt-out or opt-in is limited to, separated by spaces.
	Groups string

	// diagnostic is the status code and text with which the recipient's server reported a failure.
	diagnostic string
}

// Parse parses a webhook body, a bare event, or a JSON array of either. A report about several
// recipients yields one Event for each. If some elements of an array are invalid, Parse returns
// the valid events together with an error.
func Parse(p Provider, data []byte) ([]Event, error) {
	if !bytes.HasPrefix(bytes.TrimSpace(data), []byte("[")) {
		events, err := parseReport(p, data)
		if err != nil {
			return nil, fmt.Errorf("invalid %s event: %w", p, err)
		}
		return events, nil
	}
	var batch []json.RawMessage
	if err := json.Unmarshal(data, &batch); err != nil {
		return nil, fmt.Errorf("invalid %s event batch: %w", p, err)
	}
	var events []Event
	var errs []error
	for i, raw := range batch {
		parsed, err := parseReport(p, raw)
		if err != nil {
			errs = append(errs, fmt.Errorf("invalid %s event at index %d: %w", p, i, err))
			continue
		}
		events = append(events, parsed...)
	}
	return events, errors.Join(errs...)
}

func parseReport(p Provider, data []byte) (events []Event, err error) {
	switch p {
	case SES:
		events, err = parseSES(data)
	case SendGrid:
		events, err = asSlice(parseSendGrid(data))
	case Mailgun:
		events, err = asSlice(parseMailgun(data))
	case Postmark:
		events, err = asSlice(parsePostmark(data))
	case Resend:
		events, err = parseResend(data)
	default:
		err = errors.New("unsupported provider")
	}
	if mismatch, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		if mismatch.Field == "" {
			return nil, errors.New("must be a JSON object")
		}
		return nil, fmt.Errorf("%s: unexpected %s", mismatch.Field, mismatch.Value)
	}
	if err != nil {
		return nil, err
	}
	for i := range events {
		e := &events[i]
		if e.Kind != Other && e.At.IsZero() {
			return nil, errors.New("the timestamp is missing or out of range")
		}
		code := smtpreply.FindEnhancedCode(e.diagnostic)
		if e.Kind == HardBounce && !e.provesDeadMailbox() {
			e.Kind = SoftBounce
		}
		e.At, e.Recipient = e.At.UTC(), BareAddress(e.Recipient)
		e.Status = strings.Join(strings.Fields(e.Status+" "+code), " ")
	}
	return events, nil
}

func (e *Event) provesDeadMailbox() bool {
	failure := smtpreply.Failure{Code: smtpreply.FindEnhancedCode(e.diagnostic), Text: e.diagnostic, HardBounce: e.Kind == HardBounce}
	return failure.ProvesDeadMailbox()
}

func asSlice(e Event, err error) ([]Event, error) { return []Event{e}, err }

// copyPerRecipient returns a copy of e for each address, or e alone if there are none.
func (e Event) copyPerRecipient(addresses []string) []Event {
	events := slices.Repeat([]Event{e}, max(1, len(addresses)))
	for i, address := range addresses {
		events[i].Recipient = address
	}
	return events
}

// BareAddress removes a display name, and the address type of a delivery status notification
// (RFC 3464 section 2.3.2), as in "rfc822; Ann <ann@example.com>".
func BareAddress(s string) string {
	if kind, rest, ok := strings.Cut(s, ";"); ok && strings.EqualFold(strings.TrimSpace(kind), "rfc822") {
		s = rest
	}
	if _, address, ok := spelling.NamedMailbox(s); ok {
		return address
	}
	return strings.TrimSpace(s)
}

// unixTime converts Unix seconds to a time. It returns the zero time if they are out of range.
func unixTime(seconds float64) time.Time {
	if seconds <= 0 || seconds > 1e11 {
		return time.Time{}
	}
	return time.UnixMicro(int64(math.Round(seconds * 1e6)))
}

type headers []struct{ Name, Value string }

func (h headers) deliveryID() string {
	for _, header := range h {
		if strings.EqualFold(header.Name, "X-Delivery") {
			return strings.TrimSpace(header.Value)
		}
	}
	return ""
}

func firstOrEmpty(values []string) string {
	if len(values) == 0 {
		return ""
	}
	return values[0]
}
