package sms

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/provider/providertext"
	"github.com/notifier/notifier/internal/text/asciijson"
	"github.com/notifier/notifier/internal/text/spelling"
)

// gateway builds the requests and interprets the responses of an account with a definition.
type gateway struct {
	*definition
	cfg Config
	// account holds the placeholders that are the same in every request.
	account bindings
	// credentials holds the values that a response must not reveal.
	credentials []string
	// receiptKey signs callback URLs. Without it, no receipts are requested or accepted.
	receiptKey []byte
}

func newGateway(cfg Config, d *definition) *gateway {
	g := &gateway{definition: d, cfg: cfg, account: bindings{"from": cfg.From, "from_digits": cfg.From}}
	if number.MatchString(cfg.From) {
		g.account["from_digits"] = cfg.From[1:]
	}
	for name, v := range cfg.vars() {
		g.account[varPrefix+name] = v
		g.credentials = append(g.credentials, v)
	}
	if len(d.BasicAuth) > 0 {
		login, _ := g.account.fill(strings.Join(d.BasicAuth, ":"))
		g.credentials = append(g.credentials, login)
	}
	return g
}

// sendRequest builds the request for a message. Only {ttl} differs between attempts.
func (g *gateway) sendRequest(ctx context.Context, d *notifier.Delivery, text string) (*http.Request, error) {
	b := maps.Clone(g.account)
	b["to"] = spelling.Number(d.Address.Value)
	b["to_digits"] = strings.TrimPrefix(b["to"], "+")
	b["text"], b["delivery"], b["receipt_url"] = text, d.ID.String(), g.callbackURL(d.ID)
	if !d.ExpiresAt.IsZero() {
		b["ttl"] = g.TTL.format(time.Until(d.ExpiresAt))
	}
	b["encoding"] = g.Encodings.Unicode
	if encoding, _ := countSegments(text); encoding == gsm7 {
		b["encoding"] = g.Encodings.GSM
	}
	contentType, body, err := g.encodeBody(b)
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, g.resolve(g.URL), bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", contentType)
	g.setHeaders(req, b)
	return req, nil
}

// encodeBody fills the placeholders before encoding, so that no value can add a field.
func (g *gateway) encodeBody(b bindings) (contentType string, body []byte, err error) {
	if g.Form == nil {
		var out bytes.Buffer
		enc := json.NewEncoder(&out)
		enc.SetEscapeHTML(false)
		err := enc.Encode(b.fillFields(g.JSON))
		if g.charset != nil {
			return "application/json", []byte(asciijson.Escape(out.String())), err
		}
		return "application/json", out.Bytes(), err
	}
	form := url.Values{}
	for name, v := range b.fillFields(g.Form) {
		value, _ := g.encodeFormValue(fmt.Sprint(v))
		form.Set(name, value)
	}
	return formContentType, []byte(form.Encode()), nil
}

// resolve fills a URL of the definition and applies the account's endpoint.
func (g *gateway) resolve(u string) string {
	origin, rest := splitOrigin(u)
	if g.cfg.Endpoint != "" {
		origin = strings.TrimRight(g.cfg.Endpoint, "/")
	}
	return origin + g.account.fillURL(rest)
}

func (g *gateway) setHeaders(req *http.Request, b bindings) {
	setCommonHeaders(req)
	if g.cfg.Endpoint != "" {
		// The simulator cannot recognize a gateway by its path.
		req.Header.Set("X-Channel", string(notifier.ChannelSMS))
		req.Header.Set("X-Provider", g.cfg.Provider)
	}
	if len(g.BasicAuth) > 0 {
		user, _ := b.fill(g.BasicAuth[0])
		password, _ := b.fill(g.BasicAuth[1])
		req.SetBasicAuth(user, password)
	}
	for name, v := range g.Headers {
		if v, ok := b.fill(v); ok {
			req.Header.Set(name, normalizeHeader(v))
		}
	}
}

// normalizeHeader replaces the unusual spaces, and removes the invisible characters, that come with
// text copied from a web page.
func normalizeHeader(value string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) {
			return ' '
		}
		return mapInvisibleRune(r)
	}, value)
}

// classify returns the Result of sending text for d.
func (g *gateway) classify(a *channels.Answer, d *notifier.Delivery, text string, now time.Time) channels.Result {
	doc := parseJSON(a.Body)
	res, note := g.applyRules(a, doc)
	if res.Outcome == sent && g.ID != "" && len(g.ID.present(doc)) == 0 {
		// A wrong URL can return a successful status too.
		res, note = channels.Result{}, "without a message ID at "+string(g.ID)
	}
	if res.Outcome == unknown {
		res.Reason = notifier.ReasonProviderError
	}
	if res.Outcome == sent {
		// The parts of a long SMS may have an ID each, none of which identifies the message.
		res.ProviderID = g.sanitize(g.ID.single(doc))
		if _, exact := g.encodeFormValue(text); !exact {
			note = strings.TrimSpace(note + " with ? for characters outside " + g.charset.String())
		}
	}
	redactor := providertext.Redactor{Delivery: d, Credentials: g.credentials, Sender: g.cfg.From}
	res.ProviderStatus = g.sanitize(redactor.RemoveQuotes(g.describe(a, doc)) + " " + note)
	res.RetryAfter, _ = channels.ParseRetryAfter(a.Header.Get("Retry-After"), now)
	res.Congested = res.Reason == notifier.ReasonThrottled && a.Status == http.StatusTooManyRequests
	res = g.cfg.VerifyRejection(res, a, func([]byte) bool { return g.hasListedCode(doc) })
	return redactor.Explain(res, tokenInURL.ReplaceAllLiteral(a.Body, []byte("…")))
}

// hasListedCode reports whether a response has a code of the definition, which shows that the
// gateway wrote it and not a proxy.
func (g *gateway) hasListedCode(doc any) bool {
	codes := g.Code.present(doc)
	return slices.ContainsFunc(g.Responses, func(r gatewayRule) bool { return containsAny(r.Code, codes) })
}

// describe returns a response's status and codes, as in "400 40310".
func (g *gateway) describe(a *channels.Answer, doc any) string {
	return strings.TrimSpace(strconv.Itoa(a.Status) + " " + strings.Join(g.Code.present(doc), ","))
}

// sanitize prepares a code or ID from the gateway for logs and timelines. A gateway may quote the
// request, so it removes the account's vars and the callback's token.
func (g *gateway) sanitize(s string) string {
	s = tokenInURL.ReplaceAllLiteralString(s, "…")
	return channels.ShortStatus(providertext.RemoveCredentials(s, g.credentials...))
}
