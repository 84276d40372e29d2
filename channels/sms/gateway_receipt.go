package sms

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/provider/adapter"
	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// A callback URL ends with a token: an HMAC of the delivery ID, preceded by that ID and a dot
// unless the gateway returns the ID in a field. The HMAC is truncated because gateways limit the
// URL's length, Vonage to 100 characters.
const (
	tokenParameter = "t"
	macBytes       = 12
)

var (
	// tokenInQuery also stops at "?", which some gateways append even if the URL has a query.
	tokenInQuery = lazyregexp.New(`(?:^|&)` + tokenParameter + `=((?:dlv_\w+\.)?[\w-]{16})(?:$|[&?])`)
	tokenInURL   = lazyregexp.New(`(?i)(\?|%3F)` + tokenParameter + `(=|%3D)[\w.-]+`)
)

// SetReceiptSecret sets the secret with which a gateway's callback URLs are signed. Without one,
// the Sender neither requests nor accepts receipts. The secret must be the same on all nodes and
// outlive the account's credentials. Call it before using the Sender. It has no effect on Twilio,
// which signs its own callbacks.
func (s *Sender) SetReceiptSecret(secret []byte) {
	if s.gateway != nil && len(secret) > 0 {
		// The URL ends with the account's name, so a token is valid for only one account.
		s.gateway.receiptKey = computeMAC(secret, "notifier sms receipts "+path.Base(s.cfg.ReceiptURL))
	}
}

func computeMAC(key []byte, message string) []byte {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(message))
	return mac.Sum(nil)
}

func (g *gateway) sign(id notifier.DeliveryID) string {
	return base64.RawURLEncoding.EncodeToString(computeMAC(g.receiptKey, id.String())[:macBytes])
}

// callbackURL returns the value of {receipt_url}, or "" if receipts are disabled.
func (g *gateway) callbackURL(id notifier.DeliveryID) string {
	if g.Receipts == nil || g.cfg.ReceiptURL == "" || g.receiptKey == nil {
		return ""
	}
	return g.Receipts.formatURL(g.cfg.ReceiptURL, id, g.sign(id))
}

func (f *receiptFormat) formatURL(base string, id notifier.DeliveryID, mac string) string {
	if f.Delivery == "" {
		mac = id.String() + "." + mac
	}
	return base + "?" + tokenParameter + "=" + mac
}

// urlLength returns the length of every callback URL that starts with base.
func (f *receiptFormat) urlLength(base string) int {
	return len(f.formatURL(base, notifier.DeliveryID{}, "")) + base64.RawURLEncoding.EncodedLen(macBytes)
}

// parseReceipt authenticates and parses a callback. Any status proves that the gateway accepted
// the message.
func (g *gateway) parseReceipt(callback string, body []byte) ([]notifier.Receipt, error) {
	f := g.Receipts
	if f == nil {
		return nil, &notifier.Error{Code: notifier.CodeNotFound, Field: "account", Message: "this account's definition has no receipts"}
	}
	_, query, _ := strings.Cut(callback, "?")
	var token string
	if m := tokenInQuery.FindStringSubmatch(query); m != nil {
		token, query = m[1], strings.Replace(query, m[0], "&", 1)
	}
	doc := callbackFields(query, body)
	id, err := g.authenticate(token, doc)
	if err != nil {
		return nil, err
	}
	statuses, codes := f.Status.present(doc), f.Code.present(doc)
	if len(statuses) == 0 {
		return nil, adapter.InvalidField(string(f.Status), "is required: check receipts.status in the gateway's definition")
	}
	r := notifier.Receipt{Delivery: id, State: notifier.StateSent, ProviderID: g.sanitize(f.ID.single(doc))}
	r.Part = g.sanitize(f.Part.single(doc))
	status := strings.Join(statuses, ",")
	switch {
	case containsAny(f.Failed, statuses):
		r.State, r.Reason = notifier.StateRejected, notifier.ReasonRefused
		if containsAny(f.Stop, codes) {
			r.Reason, r.Cause = notifier.ReasonInvalidAddress, notifier.CauseStop
		} else if containsAny(f.InvalidAddress, codes) {
			r.Reason = notifier.ReasonInvalidAddress
		}
		// "expired" is SMPP's status for a phone that stayed off, and most gateways pass it on.
		r.Unreachable = strings.EqualFold(status, "expired") || containsAny(unreachableCodes(g.cfg.Provider), codes)
		status += " " + strings.Join(codes, ",")
	case !slices.ContainsFunc(statuses, func(s string) bool { return !isListed(f.Delivered, s) }):
		r.State = notifier.StateDelivered
	}
	r.ProviderStatus = g.sanitize(status)
	return []notifier.Receipt{r}, nil
}

// authenticate returns the delivery for which token was issued.
func (g *gateway) authenticate(token string, doc any) (notifier.DeliveryID, error) {
	name, mac, inURL := strings.Cut(token, ".")
	if !inURL {
		name, mac = g.Receipts.Delivery.single(doc), token
	}
	id, err := notifier.ParseDeliveryID(name)
	if err == nil && g.receiptKey != nil && hmac.Equal([]byte(mac), []byte(g.sign(id))) {
		return id, nil
	}
	message := "missing or invalid token: use the callback URL that was sent with the message"
	if g.Receipts.Delivery != "" {
		message += ", and return its delivery ID in " + string(g.Receipts.Delivery)
	}
	return notifier.DeliveryID{}, &notifier.Error{Code: notifier.CodeUnauthenticated, Field: tokenParameter, Message: message}
}

// callbackFields returns the fields of a JSON or form body together with those of the query. It
// ignores Content-Type, which gateways do not set reliably.
func callbackFields(query string, body []byte) any {
	fields := map[string]any{}
	switch doc := parseJSON(body).(type) {
	case []any:
		return doc
	case map[string]any:
		fields = doc
	default:
		query = strings.TrimSpace(string(body)) + "&" + query
	}
	form, _ := url.ParseQuery(query) // a malformed pair must not hide the others
	for name := range form {
		if _, ok := fields[name]; !ok {
			fields[name] = form.Get(name)
		}
	}
	return fields
}
