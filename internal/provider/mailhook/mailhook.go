// Package mailhook authenticates the webhooks of email providers and converts their events
// to receipts.
package mailhook

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/provider/mailevent"
)

// Config holds the receipt settings of an email account.
type Config struct {
	Provider mailevent.Provider
	// Secrets holds the keys or passwords for all providers except SES.
	Secrets []string
	// Topics holds the ARNs of the SNS topics from which SES events are accepted.
	Topics []string
}

// IDHeader returns the email header that makes the provider include the delivery ID in its
// events, in the syntax of the id_header setting. It returns "" if X-Delivery is sufficient.
func (c Config) IDHeader() string {
	return map[mailevent.Provider]string{
		mailevent.SES:      "X-SES-MESSAGE-TAGS: delivery={id}",
		mailevent.SendGrid: `X-SMTPAPI: {"unique_args": {"delivery": "{id}"}}`,
		mailevent.Mailgun:  `X-Mailgun-Variables: {"delivery": "{id}"}`,
		mailevent.Postmark: "X-PM-Metadata-delivery: {id}",
		mailevent.Resend:   "",
	}[c.Provider]
}

// Receiver processes the webhook requests of one account. It is safe for concurrent use.
type Receiver struct {
	provider mailevent.Provider
	verifier verifier
}

// verifier authenticates a request. Its errors are of type *notifier.Error.
type verifier interface {
	verify(header http.Header, body []byte) error
}

// New returns a Receiver, or an error for each invalid setting. It does no I/O. The Receiver
// uses transport for requests to Amazon SNS.
func New(c Config, transport http.RoundTripper) (*Receiver, []*channels.FieldError) {
	const secrets = "receipt_secrets"
	r := &Receiver{provider: c.Provider}
	var errs []*channels.FieldError
	switch c.Provider {
	case mailevent.SES:
		topics := parseList(&errs, "receipt_topics", "the ARN of the SNS topic", c.Topics, parseTopic)
		r.verifier = &sns{topics: topics, transport: transport, download: make(chan struct{}, 1)}
		if len(c.Secrets) > 0 {
			errs = append(errs, channels.FieldErrorf(secrets, "is not used with ses, whose events are authenticated by receipt_topics; remove it"))
		}
	case mailevent.SendGrid:
		r.verifier = sendGrid(parseList(&errs, secrets, "the webhook's verification key", c.Secrets, parseSendGridKey))
	case mailevent.Mailgun:
		r.verifier = &mailgun{keys: parseList(&errs, secrets, "the HTTP webhook signing key", c.Secrets, validateSecret)}
	case mailevent.Postmark:
		r.verifier = postmark(parseList(&errs, secrets, "the webhook's basic authentication password", c.Secrets, validateSecret))
	case mailevent.Resend:
		r.verifier = resend(parseList(&errs, secrets, "the webhook's signing secret", c.Secrets, channels.WebhookKey))
	default:
		errs = append(errs, channels.FieldErrorf("receipt_provider", "invalid value %q: must be one of %s", c.Provider, strings.Join(mailevent.Names(), ", ")))
	}
	if len(errs) > 0 {
		return nil, errs
	}
	return r, nil
}

// parseList parses the values of a required setting and appends any errors to errs.
func parseList[T any](errs *[]*channels.FieldError, field, description string, values []string, parse func(string) (T, error)) []T {
	if len(values) == 0 {
		*errs = append(*errs, channels.FieldErrorf(field, "is required with this receipt_provider: list %s", description))
	}
	parsed := make([]T, len(values))
	for i, value := range values {
		var err error
		if parsed[i], err = parse(strings.TrimSpace(value)); err != nil {
			*errs = append(*errs, channels.FieldErrorf(fmt.Sprintf("%s[%d]", field, i), "%v", err))
		}
	}
	return parsed
}

// UsesReplyID reports whether the provider's events are known to identify an email by the ID
// in its SMTP reply.
func (r *Receiver) UsesReplyID() bool {
	return r.provider == mailevent.SES || r.provider == mailevent.SendGrid
}

// Receipts implements [channels.Receiver]. It skips authentic events that it cannot use,
// because an error would make the provider retry or drop the whole batch, or disable the webhook.
func (r *Receiver) Receipts(_ string, header http.Header, body []byte) ([]notifier.Receipt, error) {
	if err := r.verifier.verify(header, body); err != nil {
		return nil, err
	}
	events, err := mailevent.Parse(r.provider, body)
	if err != nil {
		if !json.Valid(body) {
			return nil, &notifier.Error{Code: notifier.CodeInvalid, Field: "body", Message: err.Error()}
		}
		slog.Warn("malformed email events skipped", "provider", string(r.provider), "err", channels.ShortStatus(err.Error()))
	}
	var receipts []notifier.Receipt
	for _, e := range events {
		receipt := notifier.Receipt{At: e.At, Address: e.Recipient, ProviderID: channels.ShortStatus(e.MessageID), ProviderStatus: channels.ShortStatus(e.Status)}
		switch e.Kind {
		case mailevent.Other:
			if !e.OptOut && !e.OptIn {
				continue
			}
			receipt.OptOut, receipt.OptIn, receipt.List, receipt.Groups = e.OptOut, e.OptIn, channels.ShortStatus(e.List), e.Groups
		case mailevent.Accepted, mailevent.Deferred:
			receipt.State = notifier.StateSent
		case mailevent.Delivered:
			receipt.State = notifier.StateDelivered
		case mailevent.Complaint:
			receipt.State, receipt.Complaint = notifier.StateDelivered, true
		case mailevent.HardBounce:
			receipt.State, receipt.Reason = notifier.StateRejected, notifier.ReasonInvalidAddress
		case mailevent.SoftBounce, mailevent.Dropped:
			receipt.State, receipt.Reason = notifier.StateRejected, notifier.ReasonRefused
		}
		if id, err := notifier.ParseDeliveryID(e.Delivery); err == nil {
			receipt.Delivery = id
		}
		receipts = append(receipts, receipt)
	}
	return receipts, nil
}

func unauthenticatedError(field, message string) error {
	return &notifier.Error{Code: notifier.CodeUnauthenticated, Field: field, Message: message}
}
