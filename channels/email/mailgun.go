package email

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"mime/multipart"
	"net/http"
	"strings"
	"time"

	"github.com/notifier/notifier/channels"
)

// https://documentation.mailgun.com/docs/mailgun/api-reference/send/mailgun/messages
var mailgunAPI = api{
	fields:     []string{"api_key", "domain", "region"},
	origins:    map[string]string{"": "https://api.mailgun.net", "us": "https://api.mailgun.net", "eu": "https://api.eu.mailgun.net"},
	showsLists: true,
	responses: []responseRule{
		{status: 200, text: strings.ToLower(mailgunWrongPath), verdict: accountError},
		{status: 400, text: "sandbox subdomains", verdict: recipientError},
		{status: 400, text: "authorized recipients", verdict: recipientError}, // a free account
		{status: 400, verdict: rejected},
		{status: 401, verdict: accountError},
		{status: 403, text: "sandbox subdomains", verdict: recipientError},
		{status: 403, text: "authorized recipients", verdict: recipientError},
		{status: 403, verdict: accountError},
		{status: 404, verdict: accountError},
		{status: 413, verdict: tooLarge},
		{status: 420, verdict: throttled}, // the domain's limit of recipients
		{status: 429, verdict: throttled},
	},
	open: func(t *apiTransport) (provider, error) { return mailgun{t}, nil },
}

// mailgunWrongPath is the text that Mailgun returns, with status 200, for an unknown path.
const mailgunWrongPath = "Mailgun Magnificent API"

type mailgun struct{ t *apiTransport }

// encode names the recipient in the form field "to", which overrides the headers.
func (p mailgun) encode(c *content, call *channels.Call) (*apiRequest, error) {
	m, err := p.t.sender.buildMessage(c, call)
	if err != nil {
		return nil, err
	}
	// The boundary is random, so the email's text cannot add a field. Writes to a buffer do not fail.
	var buffer bytes.Buffer
	form := multipart.NewWriter(&buffer)
	_ = form.WriteField("to", m.to)
	_ = form.WriteField("v:"+deliveryTag, call.Delivery.ID.String())
	if call.Delivery.Terms.SignIn && c.header(mailgunTrackClicks) == "no" { // the API documents only the field
		_ = form.WriteField("o:tracking-clicks", "no")
	}
	_, _ = form.CreateFormFile("message", "message.eml")
	head := buffer.Len()
	_ = form.Close()
	return p.sendRequest(form.FormDataContentType(), body{literal(buffer.Bytes()[:head]), m.writeTo, literal(buffer.Bytes()[head:])}), nil
}

func (p mailgun) sendRequest(contentType string, b body) *apiRequest {
	return &apiRequest{path: "/v3/" + p.t.cfg.Domain + "/messages.mime", header: http.Header{"Content-Type": {contentType}}, body: b}
}

func (p mailgun) authorize(_ context.Context, req *http.Request, _ body) error {
	req.SetBasicAuth("api", p.t.cfg.APIKey)
	return nil
}

func (mailgun) parse(a *channels.Answer) apiReply {
	var v struct{ ID, Message string }
	if json.Unmarshal(a.Body, &v) != nil && bytes.Contains(a.Body, []byte(mailgunWrongPath)) {
		v.Message = mailgunWrongPath + " (wrong path; check the account's endpoint)"
	}
	_, date, _ := strings.Cut(v.Message, "try again after ")
	retryAt, _ := time.Parse(time.RFC1123, date) // zero without a date
	// Events have the ID without angle brackets.
	return apiReply{accepted: a.Status == http.StatusOK && v.ID != "", id: strings.Trim(v.ID, "<>"), message: v.Message, retryAt: retryAt}
}

// verify reads the state of the domain. A domain sending key cannot, so it is tested with a
// request that has neither a recipient nor a message, for which a valid key gets 400.
func (p mailgun) verify(ctx context.Context) ([]string, error) {
	var v struct{ Domain struct{ State string } }
	switch reply, err := p.t.query(ctx, &apiRequest{path: "/v4/domains/" + p.t.cfg.Domain}, &v); {
	case reply.status == http.StatusUnauthorized || reply.status == http.StatusForbidden:
	case err != nil:
		return nil, err
	case v.Domain.State != "active":
		return nil, fmt.Errorf("the Mailgun domain %s has the state %q; it must be active", p.t.cfg.Domain, channels.ShortStatus(v.Domain.State))
	default:
		return p.unalignedSender(), nil
	}
	empty := p.sendRequest("application/x-www-form-urlencoded", body{literal("o:testmode=yes")})
	if reply, err := p.t.query(ctx, empty, &v); err != nil && (reply.status != http.StatusBadRequest || !reply.fromProvider()) {
		return nil, err
	}
	return append(p.unalignedSender(), "the domain, because the API key cannot read it"), nil
}

// unalignedSender returns a note unless the sender is at the account's domain or a parent of it.
func (p mailgun) unalignedSender() []string {
	_, domain, _ := strings.Cut(p.t.sender.from.Address, "@")
	if strings.HasSuffix(strings.ToLower("."+p.t.cfg.Domain), strings.ToLower("."+domain)) {
		return nil
	}
	return []string{"the sender, because it is not at the domain " + p.t.cfg.Domain}
}
