package dashboard

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	requests "github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/policy"
)

// policyExample shows how to use a message type. It is built from the examples in the policy, so it has no personal
// data or secrets.
type policyExample struct {
	Variables []variable
	// Missing lists the required variables without an example.
	Missing []string
	// Command is a curl command that sends the example.
	Command string
	// Locales lists the type's translations, and Locale is the previewed one, or "" for the default.
	Locales  []string
	Locale   string
	Previews []preview
}

type variable struct {
	Name  string
	Rules []string
	// Example is JSON, or "" if there is none.
	Example string
}

// preview is the example message on one channel.
type preview struct {
	Channel notifier.Channel
	// File is the template's path.
	File    string
	Content *contentView
	// Problem explains why Content is nil.
	Problem string
	html    string
}

// newPolicyExample builds the example for p in a locale.
func newPolicyExample(p *policy.Policy, rules *requests.Rules, locale, server string, needsKey bool) (*policyExample, error) {
	example := requests.NewExample(p)
	e := &policyExample{Missing: example.Missing, Locales: localesOf(p, rules)}
	key := "example-1/" + p.Type
	if slices.Contains(e.Locales, locale) {
		e.Locale = locale
		example.Request.Locale = locale
		key += "/" + locale // a different request cannot reuse an idempotency key
	}
	body, err := example.JSON()
	if err != nil {
		return nil, err
	}
	e.Command = curlCommand(server, key, body, needsKey)
	if e.Variables, err = variablesOf(p); err != nil {
		return e, err
	}
	for i := range p.Channels {
		one := renderPreview(rules, p, &p.Channels[i], example.Request)
		if one.html != "" {
			one.Content.Frame = link(policiesPath, "type", p.Type, "locale", e.Locale, "frame", strconv.Itoa(i))
		}
		e.Previews = append(e.Previews, one)
	}
	return e, nil
}

// emailFrame returns the sanitized HTML of the preview with the given index.
func (e *policyExample) emailFrame(index string) (result, error) {
	i, err := strconv.Atoi(index)
	if err != nil || e == nil || i < 0 || i >= len(e.Previews) || e.Previews[i].html == "" {
		return result{}, &notifier.Error{Code: notifier.CodeNotFound, Message: "email not found"}
	}
	return result{preview: sanitizeHTML(e.Previews[i].html)}, nil
}

func renderPreview(rules *requests.Rules, p *policy.Policy, c *policy.Channel, req *notifier.Request) preview {
	m, err := rules.Message(p, c, req)
	if invalid, ok := errors.AsType[*notifier.Error](err); ok {
		return preview{Channel: c.Channel, Problem: invalid.Message}
	} else if err != nil {
		return preview{Channel: c.Channel, Problem: err.Error()}
	}
	content := parseContent(c.Channel, bytes.ReplaceAll(m.Content, []byte(channels.UnsubscribeSlot), []byte("example")))
	return preview{Channel: c.Channel, File: m.File, Content: content, html: content.Frame}
}

func variablesOf(p *policy.Policy) (all []variable, err error) {
	for _, name := range slices.Sorted(maps.Keys(p.Data)) {
		d, shape := p.Data[name], p.Shape(name)
		var marks []string
		for _, mark := range []struct {
			name string
			set  bool
		}{{"secret", d.Secret}, {"code", d.Code}, {"delta", d.Delta}, {"trusted_html", d.TrustedHTML}} {
			if mark.set {
				marks = append(marks, mark.name)
			}
		}
		rows := describeShape(name, shape, marks...)
		if shape.Example != nil {
			var text strings.Builder
			enc := json.NewEncoder(&text)
			enc.SetEscapeHTML(false) // the template escapes it
			err = cmp.Or(err, enc.Encode(shape.Example))
			rows[0].Example = strings.TrimSpace(text.String())
		}
		all = append(all, rows...)
	}
	return all, err
}

// describeShape returns a row for the value at path, followed by those of its fields and items.
func describeShape(path string, s policy.Shape, marks ...string) []variable {
	v := variable{Name: path, Rules: append([]string{s.Presence()}, marks...)}
	if s.OneOf != nil {
		v.Rules = append(v.Rules, "one of: "+strings.Join(s.OneOf, " | "))
	} else if s.Type != "" {
		v.Rules = append(v.Rules, string(s.Type))
	}
	rows := []variable{v}
	for _, name := range s.FieldNames() {
		rows = append(rows, describeShape(path+"."+name, s.Fields[name])...)
	}
	if s.Items != nil {
		rows = append(rows, describeShape(path+"[]", *s.Items)...)
	}
	return rows
}

// localesOf returns the locales into which any of a type's templates is translated, sorted.
func localesOf(p *policy.Policy, rules *requests.Rules) (locales []string) {
	for _, t := range rules.Templates.All() {
		used := func(c policy.Channel) bool { return rules.Templates.Find(c.Template, c.Channel, t.Locale) == t }
		if t.Locale != "" && slices.ContainsFunc(p.Channels, used) {
			locales = append(locales, t.Locale)
		}
	}
	slices.Sort(locales)
	return slices.Compact(locales)
}

// curlCommand returns a shell command that posts a notification. The CLI's environment variable overrides server,
// because a proxy may not expose the API there.
func curlCommand(server, idempotencyKey string, body []byte, needsKey bool) string {
	lines := []string{`curl "${NOTIFIER_SERVER:-` + server + `}/v1/notifications"`}
	if needsKey {
		lines = append(lines, `-H "Authorization: Bearer $NOTIFIER_API_KEY"`)
	}
	quote := func(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" }
	lines = append(lines, "-H 'Content-Type: application/json'", "-H "+quote("Idempotency-Key: "+idempotencyKey), "-d "+quote(string(body)))
	return strings.Join(lines, " \\\n  ")
}
