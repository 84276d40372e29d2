// Package mailevent parses the delivery events of email providers. It does no I/O and no
// authentication, so it reads both webhook requests and saved events.
package mailevent

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"regexp"
	"strings"
	"time"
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

// Providers returns the supported providers.
func Providers() []Provider { return []Provider{SES, SendGrid, Mailgun, Postmark, Resend} }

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

// Event is a provider's report about one email. Fields that the provider omitted are empty.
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
	At        time.Time
	Recipient string
	// Status is the provider's name for the event, followed by the enhanced status code.
	Status string

	// code is the enhanced status code of a failure (RFC 3463), such as 5.1.1.
	code string
}

// Parse parses a webhook body, a bare event, or a JSON array of either. If some elements of
// an array are invalid, it returns the valid events together with an error.
func Parse(p Provider, data []byte) ([]Event, error) {
	if !bytes.HasPrefix(bytes.TrimSpace(data), []byte("[")) {
		e, err := parseEvent(p, data)
		if err != nil {
			return nil, fmt.Errorf("invalid %s event: %w", p, err)
		}
		return []Event{e}, nil
	}
	var batch []json.RawMessage
	if err := json.Unmarshal(data, &batch); err != nil {
		return nil, fmt.Errorf("invalid %s event batch: %w", p, err)
	}
	var events []Event
	var errs []error
	for i, raw := range batch {
		e, err := parseEvent(p, raw)
		if err != nil {
			errs = append(errs, fmt.Errorf("invalid %s event at index %d: %w", p, i, err))
			continue
		}
		events = append(events, e)
	}
	return events, errors.Join(errs...)
}

func parseEvent(p Provider, data []byte) (e Event, err error) {
	switch p {
	case SES:
		e, err = parseSES(data)
	case SendGrid:
		e, err = parseSendGrid(data)
	case Mailgun:
		e, err = parseMailgun(data)
	case Postmark:
		e, err = parsePostmark(data)
	case Resend:
		e, err = parseResend(data)
	default:
		err = errors.New("unsupported provider")
	}
	if mismatch, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		if mismatch.Field == "" {
			return Event{}, errors.New("must be a JSON object")
		}
		return Event{}, fmt.Errorf("%s: unexpected %s", mismatch.Field, mismatch.Value)
	}
	if err != nil {
		return Event{}, err
	}
	if e.Kind != Other && e.At.IsZero() {
		return Event{}, errors.New("the timestamp is missing or out of range")
	}
	if e.Kind == HardBounce && unrelatedToAddress.MatchString(e.code) {
		e.Kind = SoftBounce
	}
	e.At = e.At.UTC()
	e.Status = strings.Join(strings.Fields(e.Status+" "+e.code), " ")
	return e, nil
}

var (
	// unrelatedToAddress matches the codes for a transient failure, an invalid sender, a full
	// mailbox, and rejections for size, content or policy. Providers sometimes classify these as
	// hard bounces, but they do not justify suppressing the address.
	unrelatedToAddress = regexp.MustCompile(`^(4\..*|5\.1\.[78]|5\.2\.[23]|5\.3\.4|5\.[67]\..*)$`)
	// codeInText matches an enhanced status code that is not part of an IP address.
	codeInText = regexp.MustCompile(`(?:^|[^0-9.])([45]\.[0-7]\.[0-9]{1,3})(?:$|[^0-9.])`)
)

// findCode returns the first enhanced status code of a failure in texts, or "".
func findCode(texts ...string) string {
	if m := codeInText.FindStringSubmatch(strings.Join(texts, " ")); m != nil {
		return m[1]
	}
	return ""
}

// unixTime converts Unix seconds to a time. It returns the zero time if they are out of range.
func unixTime(seconds float64) time.Time {
	if seconds <= 0 || seconds > 1e11 {
		return time.Time{}
	}
	return time.UnixMicro(int64(math.Round(seconds * 1e6)))
}

// headers holds the headers of the original email.
type headers []struct{ Name, Value string }

func (h headers) delivery() string {
	for _, header := range h {
		if strings.EqualFold(header.Name, "X-Delivery") {
			return strings.TrimSpace(header.Value)
		}
	}
	return ""
}

func first(values []string) string {
	if len(values) == 0 {
		return ""
	}
	return values[0]
}
