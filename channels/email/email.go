// Package email sends email through an SMTP server, or through the HTTP API of Amazon SES,
// SendGrid, Mailgun, Postmark or Resend.
//
// Each message has one envelope recipient, even if its headers list several. Retries are
// identical except for the X-Attempt header: the Date is the delivery's due time, and the
// Message-ID and MIME boundary derive from the effect key, which identifies a delivery
// across attempts.
//
// Over SMTP, the outcome of a failure depends on the final dot, the line that ends the DATA command.
// Before it is written, the message is provably unsent. Afterwards, only the server's
// reply can determine the outcome (RFC 5321 section 4.2.5). See replies.go.
// Each HTTP provider has a file with its encoder, response table and live check.
//
// SMTPUTF8 (RFC 6531) is not supported, because any relay without it would bounce the
// message after it was recorded as sent. Local parts must be ASCII, international domains
// are converted to Punycode, and display names may use any script.
package email

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"net/mail"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/provider/adapter"
	"github.com/notifier/notifier/internal/provider/channeltable"
	"github.com/notifier/notifier/internal/text/spelling"
)

const (
	maxContent = 10 << 20
	maxSubject = 998
	maxName    = 200
	maxLocal   = 64 // RFC 5321 section 4.5.3.1
	maxAddress = 254
	maxLabel   = 63
)

// Kind implements the parts of the email channel that do not depend on an account.
type Kind struct{}

// Channel returns [notifier.ChannelEmail].
func (Kind) Channel() notifier.Channel { return notifier.ChannelEmail }

// SendTimeout returns the default timeout of one attempt.
func (Kind) SendTimeout() time.Duration { return channeltable.Rows[notifier.ChannelEmail].SendTimeout }

// CheckAddress validates an email address. It requires an ASCII local part, which may be
// quoted, a valid domain, and a single-line display name.
func (Kind) CheckAddress(a notifier.Address) error {
	if msg := describeInvalidMailbox(spelling.Mailbox(a.Value)); msg != "" {
		return &notifier.Error{Code: notifier.CodeInvalid, Field: "address", Message: msg}
	}
	if msg := describeInvalidName(a.Name); msg != "" {
		return &notifier.Error{Code: notifier.CodeInvalid, Field: "name", Message: msg}
	}
	return nil
}

func describeInvalidMailbox(s string) string {
	local, domain := s, ""
	if at := strings.LastIndexByte(s, '@'); at >= 0 {
		local, domain = s[:at], s[at+1:]
	}
	unquoted := s
	_, quoted := spelling.UnquoteLocal(local)
	if quoted {
		unquoted = domain
	}
	switch {
	case s == "":
		return "an email address is required"
	case !utf8.ValidString(s) || strings.ContainsFunc(unquoted, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }):
		return "the email address contains a space, line break or control character; use the form ann@example.com"
	case !isASCII(local):
		return "the part before @ must be ASCII because SMTPUTF8 is not supported; use another address"
	case !isASCII(domain):
		return "invalid international domain: it cannot be converted to a DNS name (xn--…)"
	case quoted && (strings.ContainsAny(local, "@<>") || strings.Contains(local, "://")):
		// A mail relay that removes the quotes could deliver to a different address. Also, the
		// suppression list would mistake an address containing "://" for a URL.
		return "a quoted local part must not contain @, <, > or ://"
	case isDomain(domain) && !isDotAtom(local) && isDotAtom(strings.ReplaceAll(local, ".", "")):
		return `the part before @ has a leading, trailing or repeated dot; if that is intended, quote it: "ann..lee"@example.com`
	case !quoted && !isDotAtom(local) || !isDomain(domain):
		return "invalid email address; use the form ann@example.com"
	case len(local) > maxLocal:
		return fmt.Sprintf("the part before @ has %d bytes; at most %d are allowed", len(local), maxLocal)
	case len(s) > maxAddress:
		return fmt.Sprintf("the email address has %d bytes; at most %d are allowed", len(s), maxAddress)
	}
	return ""
}

func isASCII(s string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool { return r > unicode.MaxASCII })
}

// isDotAtom reports whether the printable ASCII string s needs no quoting (RFC 5322
// section 3.2.3).
func isDotAtom(s string) bool {
	for atom := range strings.SplitSeq(s, ".") {
		if atom == "" || strings.ContainsAny(atom, `()<>[]:;@\,"`) {
			return false
		}
	}
	return true
}

func isDomain(s string) bool {
	for label := range strings.SplitSeq(s, ".") {
		if label == "" || len(label) > maxLabel || label[0] == '-' || label[len(label)-1] == '-' ||
			strings.TrimFunc(label, func(r rune) bool {
				return r == '-' || r >= '0' && r <= '9' || r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z'
			}) != "" {
			return false
		}
	}
	return true
}

func describeInvalidName(s string) string {
	if len(s) > maxName {
		return fmt.Sprintf("the display name has %d bytes; at most %d are allowed", len(s), maxName)
	}
	return describeInvalidHeaderText(s)
}

// describeInvalidHeaderText describes why s cannot be used in a header, or returns "" if it can.
func describeInvalidHeaderText(s string) string {
	if !utf8.ValidString(s) {
		return "not valid UTF-8"
	}
	if i := strings.IndexFunc(s, func(r rune) bool { return unicode.IsControl(r) || r == '\u2028' || r == '\u2029' }); i >= 0 {
		return fmt.Sprintf("contains a control character or line break at byte %d; must be a single line of text", i)
	}
	return ""
}

// content is the rendered email that is stored when a notification is accepted.
type content struct {
	Subject string `json:"subject"`
	Text    string `json:"text,omitempty"`
	HTML    string `json:"html,omitempty"`
	// From overrides the account's sender. From and ReplyTo have the form "Name <a@b>".
	From    string `json:"from,omitempty"`
	ReplyTo string `json:"reply_to,omitempty"`
	// MoreReplyTo holds the reply addresses after the first. Stored content has a single address in reply_to.
	MoreReplyTo []string `json:"more_reply_to,omitempty"`
	// Headers are the template's custom headers.
	Headers map[string]string `json:"headers,omitempty"`
	// To and Cc are added at acceptance if the request's addresses have roles. They never
	// contain a bcc address. If both are empty, the To header shows the delivery's address.
	To []notifier.Address `json:"to,omitempty"`
	Cc []notifier.Address `json:"cc,omitempty"`
}

// Prepare validates the rendered fields subject, text, html, from, reply_to and headers, and
// encodes them for storage. A subject and at least one of text and html are required. reply_to can be a list.
func (Kind) Prepare(fields map[string]any) (notifier.Content, error) {
	var c content
	into := map[string]*string{"subject": &c.Subject, "text": &c.Text, "html": &c.HTML, "from": &c.From, "reply_to": &c.ReplyTo}
	for name, v := range fields {
		if name == channeltable.HeadersField.Name {
			if err := c.setHeaders(v); err != nil {
				return nil, err
			}
			continue
		}
		if list, isList := v.([]any); isList && name == "reply_to" {
			if err := c.setReplyAddresses(list); err != nil {
				return nil, err
			}
			continue
		}
		p, ok := into[name]
		if !ok {
			return nil, templateError(name, "unknown email field; allowed: subject, text, html, from, reply_to, headers")
		}
		if *p, ok = v.(string); !ok && v != nil {
			return nil, templateError(name, fmt.Sprintf("must be a string, got %T", v))
		}
	}
	if err := c.check(); err != nil {
		return nil, err
	}
	// Unlike encoding/json, this does not escape HTML, which is faster and smaller.
	b, err := json.Marshal(&c, json.Deterministic(true), jsontext.AllowInvalidUTF8(true))
	if err != nil {
		return nil, fmt.Errorf("encode email: %w", err)
	}
	return b, nil
}

func (c *content) check() error {
	if c.Subject == "" {
		return templateError("subject", "a subject is required")
	}
	if c.Text == "" && c.HTML == "" {
		return templateError("text", "at least one of text and html is required")
	}
	if len(c.Subject) > maxSubject {
		return templateError("subject", fmt.Sprintf("has %d bytes; at most %d are allowed", len(c.Subject), maxSubject))
	}
	if msg := describeInvalidHeaderText(c.Subject); msg != "" {
		return templateError("subject", msg)
	}
	for _, f := range []struct{ name, value string }{{"text", c.Text}, {"html", c.HTML}} {
		if strings.ContainsRune(f.value, 0) || !utf8.ValidString(f.value) {
			return templateError(f.name, "must be valid UTF-8 without NUL bytes")
		}
	}
	if c.From != "" {
		if _, err := parseMailbox(c.From); err != nil {
			return templateError("from", err.Error())
		}
	}
	if _, err := c.replyAddresses(); err != nil {
		return templateError("reply_to", err.Error())
	}
	if size := len(c.Subject) + len(c.Text) + len(c.HTML); size > maxContent {
		return adapter.TooLarge(notifier.ChannelEmail, "email", size, maxContent)
	}
	return c.checkHeaders()
}

// parseMailbox parses and validates "Name <a@b>" or "a@b". The name needs no quoting.
func parseMailbox(s string) (*mail.Address, error) {
	if msg := describeInvalidHeaderText(s); msg != "" {
		return nil, fmt.Errorf("%s", msg)
	}
	name, address, ok := spelling.NamedMailbox(s)
	if !ok {
		return nil, fmt.Errorf("invalid address %q: must have the form Shop <no-reply@example.com>", s)
	}
	a := &mail.Address{Name: name, Address: spelling.Mailbox(address)}
	if msg := cmp.Or(describeInvalidMailbox(a.Address), describeInvalidName(a.Name)); msg != "" {
		return nil, fmt.Errorf("%q: %s", s, msg)
	}
	return a, nil
}

func templateError(field, message string) error {
	return &notifier.Error{Code: notifier.CodeTemplateFailed, Field: field, Message: message}
}
