package dashboard

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier"
)

// contentView is a message as its recipient sees it.
type contentView struct {
	// Hidden explains why the content is not shown. If it is set, the other fields are empty.
	Hidden string
	// An email's subject is its Title.
	Title, Subtitle, Text string
	// Facts are further labelled fields, such as an email's sender.
	Facts [][2]string
	// Frame is the path of an email's HTML preview, if any.
	Frame string
	// Raw is a webhook's body.
	Raw string
}

// headline returns the subject or title, or else the start of the text, with addresses masked.
func (c *contentView) headline() string {
	const maxLength = 120
	text := []rune(maskAddresses(cmp.Or(c.Title, c.Text)))
	if len(text) > maxLength {
		return string(text[:maxLength]) + "…"
	}
	return string(text)
}

// contentTimeout limits the time to read the details of all deliveries on a page.
const contentTimeout = 5 * time.Second

const contentRemoved = "The content has been removed."

const contentUnavailable = "The content is temporarily unavailable."

// loadContent returns a delivery's message unless it may contain secrets.
func (d *Dashboard) loadContent(ctx context.Context, v *request, n *notifier.Notification, delivery *notifier.DeliveryState) *contentView {
	if reason := d.whyHidden(n.Type); reason != "" {
		return &contentView{Hidden: reason}
	}
	if ctx.Err() != nil {
		return &contentView{Hidden: contentUnavailable}
	}
	c, err := d.cfg.Engine.Content(ctx, v.who.Tenant, delivery.ID)
	apiErr, ok := errors.AsType[*notifier.Error](err)
	if ok && apiErr.Code == notifier.CodeForbidden {
		return &contentView{Hidden: formatSentence(apiErr.Message)}
	}
	if ok && apiErr.Code == notifier.CodeNotFound || err == nil && len(c) == 0 {
		return &contentView{Hidden: contentRemoved}
	}
	if err != nil {
		d.reportError(v.Request, err)
		return &contentView{Hidden: contentUnavailable}
	}
	v.addViewed(n.ID)
	view := parseStoredContent(delivery.Channel, c)
	if view.Frame != "" {
		view.Frame = previewPath(delivery.ID)
	}
	return view
}

// addViewed marks a notification for the audit record of the page, which shows its content.
func (v *request) addViewed(id notifier.ID) {
	if !slices.Contains(v.viewed, id) {
		v.viewed = append(v.viewed, id)
	}
}

// whyHidden explains why the content of a type is hidden, or returns "" if it is not.
func (d *Dashboard) whyHidden(name string) string {
	p := d.policy(name)
	if p == nil {
		return "The content is hidden because its type has no policy and may contain secrets."
	}
	if names := p.SecretData(); len(names) > 0 {
		return "The content is hidden because it contains secrets (" + strings.Join(names, ", ") + ")."
	}
	return ""
}

// contentFields is the union of the displayed fields of all channels.
type contentFields struct {
	Title, Subtitle, Body, Image, URL string
	// Email and SMS.
	Subject, Text, HTML, From string
	ReplyTo                   string   `json:"reply_to"`
	MoreReplyTo               []string `json:"more_reply_to"`
	// APNs uses Payload. FCM uses the remaining fields.
	Payload      *applePayload
	Notification *struct{ Title, Body, Image string }
	APNs         *struct{ Payload applePayload }
	WebPush      *struct {
		Options struct{ Link string } `json:"fcm_options"`
	}
}

type applePayload struct {
	APS struct {
		Alert *struct{ Title, Subtitle, Body string }
	}
	Image, URL string
}

// parseStoredContent is like parseContent for a recipient's message, whose URLs it masks. emailPreview masks the Frame.
func parseStoredContent(channel notifier.Channel, c notifier.Content) *contentView {
	view := parseContent(channel, c)
	for _, text := range []*string{&view.Title, &view.Subtitle, &view.Text} {
		*text = maskURLs(*text)
	}
	view.Raw = maskJSONURLs(view.Raw)
	for i := range view.Facts {
		value := &view.Facts[i][1]
		*value = maskURLs(*value)
		if strings.HasPrefix(*value, "/") { // the link of a push can be relative
			*value = "/" + urlMask
		}
	}
	return view
}

// parseContent extracts the visible parts of a channel's content.
func parseContent(channel notifier.Channel, c notifier.Content) *contentView {
	var s contentFields
	if channel == notifier.ChannelWebhook || json.Unmarshal(c, &s) != nil {
		return &contentView{Raw: indentJSON(c)}
	}
	if channel == notifier.ChannelExpo {
		s.Image, s.URL = parseExpoLinks(c)
	}
	if p := s.Payload; p != nil {
		s.setAlert(p)
		s.Image, s.URL = p.Image, p.URL
	}
	if s.APNs != nil {
		s.setAlert(&s.APNs.Payload)
	}
	if n := s.Notification; n != nil {
		s.Title, s.Body, s.Image = n.Title, n.Body, n.Image
	}
	if s.WebPush != nil {
		s.URL = s.WebPush.Options.Link
	}
	out := &contentView{Title: s.Title + s.Subject, Subtitle: s.Subtitle, Text: s.Body + s.Text}
	replyTo := strings.Join(append([]string{s.ReplyTo}, s.MoreReplyTo...), ", ")
	for _, f := range [][2]string{{"From", s.From}, {"Reply to", replyTo}, {"Image", s.Image}, {"Link", s.URL}} {
		if f[1] != "" {
			out.Facts = append(out.Facts, f)
		}
	}
	if s.HTML != "" {
		out.Frame = s.HTML
	}
	if out.Title+out.Subtitle+out.Text+out.Frame == "" {
		out.Raw = indentJSON(c)
	}
	return out
}

func parseExpoLinks(c notifier.Content) (image, link string) {
	var stored struct {
		RichContent struct{ Image string }
		Data        struct{ URL string }
	}
	_ = json.Unmarshal(c, &stored) // a template's own data.url need not be a string
	return stored.RichContent.Image, stored.Data.URL
}

func (s *contentFields) setAlert(p *applePayload) {
	if a := p.APS.Alert; a != nil {
		s.Title, s.Subtitle, s.Body = a.Title, a.Subtitle, a.Body
	}
}

func indentJSON(c notifier.Content) string {
	var b bytes.Buffer
	if json.Indent(&b, c, "", "  ") != nil {
		return string(c)
	}
	return b.String()
}
