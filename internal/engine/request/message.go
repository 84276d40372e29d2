package request

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/text/safetemplate"
	"github.com/notifier/notifier/policy"
	"github.com/notifier/notifier/templates"
)

// Message is the rendered content for one channel. Every address and attempt uses it.
type Message struct {
	// File is the path of the template.
	File string
	// Version is the template's version.
	Version string
	Content notifier.Content
	// CollapseID is empty if the policy sets none. The effect key is used instead.
	CollapseID string
}

// Message renders one channel of a type with the request's data, locale and time zone.
func (r *Rules) Message(p *policy.Policy, pc *policy.Channel, req *notifier.Request) (m Message, err error) {
	if r.Kinds[pc.Channel] == nil {
		return m, &notifier.Error{Code: notifier.CodeInternal, Message: fmt.Sprintf("the channel %s is not configured", pc.Channel)}
	}
	t := r.Templates.Find(pc.Template, pc.Channel, req.Locale)
	if t == nil {
		return m, &notifier.Error{Code: notifier.CodeTemplateFailed, Field: "type",
			Message: fmt.Sprintf("the type %q has no template %q for %s", p.Type, pc.Template, pc.Channel)}
	}
	m = Message{File: t.File, Version: t.Version()}
	if m.Content, err = r.renderContent(t, p, pc, req); err != nil {
		return m, err
	}
	m.CollapseID, err = pc.CollapseID(markTableCells(p, req, req.Data))
	return m, err
}

// renderContent renders t, and has the channel validate and encode the result.
func (r *Rules) renderContent(t *templates.Template, p *policy.Policy, pc *policy.Channel, req *notifier.Request) (notifier.Content, error) {
	fields, err := renderTemplate(t, req, markTableCells(p, req, TemplateData(p, pc.Channel, r.PublicURL, req.Data)))
	if err != nil {
		return nil, err
	}
	content, err := r.Kinds[pc.Channel].Prepare(fields)
	if err != nil {
		return nil, withTemplateFile(t.Place(), err)
	}
	return content, nil
}

// renderTemplate renders t. If it fails only because the time zone is unknown, the error names the request's time_zone
// field instead of the template.
func renderTemplate(t *templates.Template, req *notifier.Request, data map[string]any) (map[string]any, error) {
	fields, err := t.RenderFor(req.Locale, req.TimeZone, data)
	if err == nil {
		return fields, nil
	}
	if unknownZone := checkTimeZone(req.TimeZone); unknownZone != nil {
		_, err = t.RenderFor(req.Locale, "UTC", data)
		err = cmp.Or(err, unknownZone)
	}
	return nil, err
}

// Fields renders a template for a type's channel, without the channel's validation of the result.
func (r *Rules) Fields(t *templates.Template, p *policy.Policy, ch notifier.Channel, data map[string]any) (map[string]any, error) {
	return t.Render(TemplateData(p, ch, r.PublicURL, data))
}

// TemplateData returns the variables for a type's template on a channel. For email, it
// marks the trusted HTML variable and adds the unsubscribe link. It does not modify data.
func TemplateData(p *policy.Policy, ch notifier.Channel, publicURL string, data map[string]any) map[string]any {
	if ch != notifier.ChannelEmail {
		return data
	}
	link := publicURL + notifier.UnsubscribePath + channels.UnsubscribeSlot
	for name, d := range p.Data {
		if page, ok := data[name].(string); ok && d.TrustedHTML {
			if HasLink(p, ch) {
				page = fillUnsubscribeLinks(page, link)
			}
			data = maps.Clone(data)
			data[name] = safetemplate.TrustedHTML(page)
		}
	}
	if !HasLink(p, ch) {
		return data
	}
	with := map[string]any{policy.DatumUnsubscribe: link}
	for name, value := range data {
		with[name] = withoutSlots(value)
	}
	return with
}

// HasLink reports whether a type's messages on a channel get an unsubscribe link.
func HasLink(p *policy.Policy, ch notifier.Channel) bool {
	return p.Unsubscribe && ch == notifier.ChannelEmail && slices.ContainsFunc(p.Channels, func(c policy.Channel) bool { return c.Channel == ch })
}

// withTemplateFile adds the template's path to a channel's error about rendered content.
func withTemplateFile(file string, err error) error {
	var own *notifier.Error
	if !errors.As(err, &own) || own.Code == notifier.CodeInternal {
		return err
	}
	moved := *own
	switch {
	case moved.Field == "":
		moved.Field = file
	case !strings.Contains(moved.Field, ": "):
		moved.Field = file + ": " + moved.Field
	}
	return &moved
}
