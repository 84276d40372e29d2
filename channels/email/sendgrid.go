package email

import (
	"context"
	"encoding/json"
	"maps"
	"mime"
	"net/http"
	"net/mail"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

// https://www.twilio.com/docs/sendgrid/api-reference/mail-send
var sendGridAPI = api{
	fields:  []string{"api_key", "region"},
	origins: map[string]string{"": "https://api.sendgrid.com", "us": "https://api.sendgrid.com", "eu": "https://api.eu.sendgrid.com"},
	responses: []responseRule{
		{status: 400, verdict: rejected},
		{status: 401, verdict: accountError},
		{status: 403, text: "sender identity", verdict: senderError},
		{status: 403, verdict: accountError},
		{status: 404, verdict: accountError},
		{status: 405, verdict: accountError},
		{status: 406, verdict: accountError},
		{status: 413, verdict: tooLarge},
		{status: 429, verdict: throttled},
	},
	open: func(t *apiTransport) (provider, error) { return sendGrid{t}, nil },
}

const sendGridPath = "/v3/mail/send"

type sendGrid struct{ t *apiTransport }

type sendGridEmail struct {
	Personalizations []sendGridRecipient `json:"personalizations"`
	From             sendGridAddress     `json:"from"`
	ReplyTo          sendGridAddress     `json:"reply_to,omitzero"`
	ReplyToList      []sendGridAddress   `json:"reply_to_list,omitempty"`
	Subject          string              `json:"subject"`
	Content          []sendGridContent   `json:"content"`
	Headers          map[string]string   `json:"headers,omitempty"`
	sendGridSettings
}

type sendGridRecipient struct {
	To         []sendGridAddress `json:"to"`
	CustomArgs map[string]string `json:"custom_args,omitempty"`
}

type sendGridAddress struct {
	Email string `json:"email"`
	Name  string `json:"name,omitempty"`
}

type sendGridContent struct {
	Type  string `json:"type"`
	Value string `json:"value"`
}

type sendGridFile struct {
	Filename    string `json:"filename"`
	Type        string `json:"type"`
	Disposition string `json:"disposition"`
	ContentID   string `json:"content_id,omitempty"`
}

func newSendGridEmail(e *emailFields, customArgs map[string]string) sendGridEmail {
	address := func(a *mail.Address) sendGridAddress { return sendGridAddress{a.Address, a.Name} }
	email := sendGridEmail{
		Personalizations: []sendGridRecipient{{[]sendGridAddress{address(e.to)}, customArgs}},
		From:             address(e.from), Subject: e.subject, Headers: e.headers,
	}
	if len(e.replyTo) == 1 {
		email.ReplyTo = address(e.replyTo[0])
	} else {
		for _, a := range e.replyTo {
			email.ReplyToList = append(email.ReplyToList, address(a))
		}
	}
	// SendGrid requires this order, and rejects an empty value.
	for _, part := range []sendGridContent{{"text/plain", e.text}, {"text/html", e.html}} {
		if part.Value != "" {
			email.Content = append(email.Content, part)
		}
	}
	return email
}

func (p sendGrid) encode(c *content, call *channels.Call) (*apiRequest, error) {
	e, err := p.t.sender.buildFields(c, call)
	if err != nil {
		return nil, err
	}
	settings, args, _ := translateSendGridHeader(unsubscribeTokenFromLink(call.Unsubscribe).fillPlaceholders(c.header(sendGridHeader)))
	args[deliveryTag] = call.Delivery.ID.String()
	maps.DeleteFunc(e.headers, func(name, _ string) bool { return strings.EqualFold(name, sendGridHeader) })
	email := newSendGridEmail(e, args)
	email.sendGridSettings = settings
	return jsonRequest(sendGridPath, emailBody(email, e.files, "attachments", "content", func(f notifier.Attachment) sendGridFile {
		// SendGrid rejects a type with parameters, except for the one that marks an invitation.
		media, params, _ := mime.ParseMediaType(f.ContentType) // validated at acceptance
		if media == "text/calendar" && strings.EqualFold(params["method"], "REQUEST") {
			media += "; method=REQUEST"
		}
		file := sendGridFile{Filename: f.Filename, Type: media, Disposition: "attachment"}
		if c.showsInline(f) {
			file.Disposition, file.ContentID = "inline", f.ContentID
		}
		return file
	})), nil
}

func (p sendGrid) authorize(_ context.Context, req *http.Request, _ body) error {
	req.Header.Set("Authorization", "Bearer "+p.t.cfg.APIKey)
	return nil
}

func (sendGrid) parse(a *channels.Answer) apiReply {
	r := apiReply{accepted: a.Status == http.StatusAccepted, id: a.Header.Get("X-Message-Id")}
	var v struct{ Errors []struct{ Message string } }
	if json.Unmarshal(a.Body, &v) == nil && len(v.Errors) > 0 {
		r.message = v.Errors[0].Message
	}
	return r
}

// verify submits an email in sandbox mode, which validates it, delivers nothing and returns 200.
// https://www.twilio.com/docs/sendgrid/for-developers/sending-email/sandbox-mode
func (p sendGrid) verify(ctx context.Context) ([]string, error) {
	from := p.t.sender.from
	email := newSendGridEmail(&emailFields{from: from, to: &mail.Address{Address: from.Address}, subject: "Check", text: "Check"}, nil)
	sandboxed := body{unclosedObject(email), literal(`,"mail_settings":{"sandbox_mode":{"enable":true}}}`)}
	if _, err := p.t.query(ctx, jsonRequest(sendGridPath, sandboxed), nil); err != nil {
		return nil, err
	}
	return []string{"the sender identity, because SendGrid's sandbox mode may accept any sender"}, nil
}
