package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"mime/quotedprintable"
	"net/mail"
	"net/textproto"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/net/html"

	"github.com/notifier/notifier/channels/simulate"
)

// parts is a message taken apart: what stands at each of its places. What the
// caller said is taken out, so that two messages of one structure are equal.
type parts struct {
	t    *testing.T
	said string
	at   map[string]string
}

// lines has one kind of line end, and no signs that turn the direction of writing: mail,
// HTML and text messages make all of them alike.
func lines(s string) string {
	return strings.NewReplacer("\r\n", "\n", "\r", "\n", "\u2028", "\n", "\u2029", "\n", "\u202e", "", "\u2066", "").Replace(s)
}

// put notes a text. One that differs between messages of one structure, an id or
// a time, is only held to be one word.
func (p *parts) put(path, text string) {
	name := path[strings.LastIndexAny(path, ". ")+1:]
	if slices.Contains([]string{"authorization", "apns-id", "apns-collapse-id", "apns-expiration", "content-length", "x-delivery", "x-attempt",
		"webhook-id", "webhook-timestamp", "webhook-signature", "idempotency-key", "topic", "ttl", "notifier_id", "tag", "id",
		"validityperiod", "message-id", "references", "date"}, strings.ToLower(name)) {
		if text != "" && len(text) < 1000 && strings.IndexFunc(text, func(r rune) bool { return r < ' ' || r > '~' }) < 0 {
			text = "…"
		}
	}
	if _, twice := p.at[path]; twice {
		path += " again"
	}
	if p.said != "" {
		text = strings.ReplaceAll(strings.ReplaceAll(lines(text), lines(p.said), ""), url.QueryEscape(p.said), "")
	}
	p.at[path] = text
}

// deliveryID is in the URL that a text's provider is to call.
var deliveryID = regexp.MustCompile(`dlv_[0-9a-v]+`)

var mailSize = regexp.MustCompile(` SIZE=[0-9]+`)

func takeApart(t *testing.T, r *simulate.Request, said string) map[string]string {
	t.Helper()
	p := &parts{t, said, map[string]string{}}
	p.put("target", mailSize.ReplaceAllString(r.Target, ""))
	for name, values := range r.Header {
		for _, v := range values {
			p.put("header "+name, v)
		}
	}
	switch r.Channel {
	case "email":
		p.mail(string(r.Body))
	case "sms":
		form, err := url.ParseQuery(string(r.Body))
		p.must(err)
		for name, values := range form {
			for _, v := range values {
				p.put("form "+name, deliveryID.ReplaceAllString(v, "dlv_…"))
			}
		}
	default:
		p.json("json", string(r.Body))
	}
	return p.at
}

func (p *parts) must(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Errorf("take the message apart: %v", err)
	}
}

func (p *parts) json(path, text string) {
	var v any
	p.must(json.Unmarshal([]byte(text), &v))
	p.value(path, v)
}

// value also looks into JSON that is written as text.
func (p *parts) value(path string, v any) {
	switch v := v.(type) {
	case map[string]any:
		for name, inner := range v {
			p.value(path+"."+name, inner)
		}
	case []any:
		for i, inner := range v {
			p.value(fmt.Sprint(path, ".", i), inner)
		}
	case string:
		if strings.HasPrefix(v, "{") || strings.HasPrefix(v, "[") {
			p.json(path, v)
			return
		}
		p.put(path, v)
	default:
		p.put(path, fmt.Sprintf("%T %v", v, v))
	}
}

func (p *parts) mail(text string) {
	m, err := mail.ReadMessage(strings.NewReader(text))
	if err != nil {
		p.must(err)
		return
	}
	p.put("order of the headers", strings.Join(headerNames(text), " "))
	for name, values := range m.Header {
		for _, v := range values {
			p.header(name, v)
		}
	}
	kind, params, err := mime.ParseMediaType(m.Header.Get("Content-Type"))
	p.must(err)
	p.put("kind", kind)
	for r := multipart.NewReader(m.Body, params["boundary"]); ; {
		part, err := r.NextRawPart()
		if err == io.EOF {
			return
		}
		if err != nil {
			p.must(err)
			return
		}
		p.part(part.Header, part)
	}
}

func headerNames(text string) (names []string) {
	head, _, _ := strings.Cut(text, "\r\n\r\n")
	for line := range strings.SplitSeq(head, "\r\n") {
		if !strings.HasPrefix(line, " ") {
			name, _, _ := strings.Cut(line, ":")
			names = append(names, name)
		}
	}
	return names
}

func (p *parts) header(name, v string) {
	switch name {
	case "Content-Type":
		return
	case "From", "To", "Reply-To":
		list, err := mail.ParseAddressList(v)
		p.must(err)
		for i, a := range list {
			p.put(fmt.Sprint(name, " name ", i), a.Name)
			p.put(fmt.Sprint(name, " address ", i), a.Address)
		}
		return
	}
	decoded, err := new(mime.WordDecoder).DecodeHeader(v)
	p.must(err)
	p.put("mail "+name, decoded)
}

func (p *parts) part(h textproto.MIMEHeader, body io.Reader) {
	kind := h.Get("Content-Type")
	b, err := io.ReadAll(quotedprintable.NewReader(body))
	p.must(err)
	p.put("part "+kind+" headers", fmt.Sprint(len(h)))
	if !strings.HasPrefix(kind, "text/html") {
		p.put("part "+kind, string(b))
		return
	}
	page, err := html.Parse(strings.NewReader(string(b)))
	p.must(err)
	p.page("html", page)
}

// page notes elements, attributes and text as a browser sees them.
func (p *parts) page(path string, n *html.Node) {
	i := 0
	for c := range n.ChildNodes() {
		i++
		at := fmt.Sprintf("%s/%d", path, i)
		switch {
		case c.Type == html.TextNode && n.Data == "script":
			// A string of JavaScript in JSON's own spelling.
			quoted, ok := strings.CutPrefix(strings.TrimSpace(c.Data), "let v = ")
			var s string
			if p.must(json.Unmarshal([]byte(quoted), &s)); ok {
				p.put(at, s)
			}
		case c.Type == html.ElementNode:
			p.put(at, "<"+c.Data+">")
			for _, a := range c.Attr {
				v := a.Val
				if a.Key == "href" {
					u, err := url.Parse(v)
					p.must(err)
					v = u.Scheme + " " + u.Host + u.Path + " " + fmt.Sprint(len(u.Query())) + u.Fragment + u.Query().Get("v")
				}
				p.put(at+" "+a.Key, v)
			}
		default:
			p.put(at, c.Data)
		}
		p.page(at, c)
	}
}
