package service_test

import (
	"encoding/json"
	"errors"
	"html"
	"io"
	"mime"
	"mime/multipart"
	"net/mail"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// The functions in this file decode the payloads of TestContent_Random as a recipient would, without the channels' code.

func wantField[T any](t *testing.T, field string, got, want T) {
	t.Helper()
	if !cmp.Equal(got, want) {
		t.Errorf("%s:\n got %#v\nwant %#v", field, got, want)
	}
}

var (
	breaksAndTabs = regexp.MustCompile(`[\r\n\t]+`)
	percentEscape = regexp.MustCompile(`%[0-9A-Fa-f]{2}`)
	emailMarkup   = regexp.MustCompile(`^<p>([^<>]*)</p><a href="([^"]*)"><img src="([^"]*)"></a>$`)
)

func asOneLine(s string) string { return breaksAndTabs.ReplaceAllString(s, " ") }

func withUnixBreaks(s string) string { return strings.ReplaceAll(s, "\r\n", "\n") }

// decodeLink returns a link's location, query parameters and fragment. Like a browser, it tolerates a bare percent sign.
func decodeLink(link string) []string {
	rest, fragment, _ := strings.Cut(link, "#")
	location, query, _ := strings.Cut(rest, "?")
	parts := []string{location}
	parts = append(parts, strings.Split(strings.ReplaceAll(query, "+", " "), "&")...)
	parts = append(parts, fragment)
	for i := range parts {
		parts[i] = percentEscape.ReplaceAllStringFunc(parts[i], func(escape string) string {
			decoded, _ := url.PathUnescape(escape) // the pattern matches only valid escapes
			return decoded
		})
	}
	return parts
}

func (s *submission) intendedLink() string {
	if s.form.build == nil {
		return s.link
	}
	return s.form.build(s)
}

func (s *submission) checkLink(t *testing.T, got string) {
	t.Helper()
	if s.form.build == nil {
		wantField(t, "link", got, s.link)
		return
	}
	clickable, _, _ := strings.Cut(got, " ")
	wantField(t, "link", decodeLink(clickable), decodeLink(s.intendedLink()))
}

// pushText is the visible text of a push.
type pushText struct{ Title, Subtitle, Body string }

// pushData is the data that an app receives.
type pushData struct {
	URL   string
	Order submittedOrder
}

// applePush is Apple's aps dictionary.
type applePush struct {
	Alert pushText
	Badge *int
}

func (s *submission) checkPush(t *testing.T, text pushText, badge *int, image string, data pushData) {
	t.Helper()
	wantField(t, "text", text, pushText{Title: asOneLine(s.title), Subtitle: s.name, Body: s.text})
	wantField(t, "badge", badge, &s.count)
	wantField(t, "image", image, s.image)
	wantField(t, "data", data.Order, s.order)
	s.checkLink(t, data.URL)
}

func checkAPNsContent(t *testing.T, s *submission, payload string) {
	var m struct {
		APS        applePush
		Image, URL string
		Data       pushData
	}
	noError(t, json.Unmarshal([]byte(payload), &m))
	s.checkPush(t, m.APS.Alert, m.APS.Badge, m.Image, pushData{URL: m.URL, Order: m.Data.Order})
}

func checkFCMContent(t *testing.T, s *submission, payload string) {
	var request struct {
		Message struct {
			Notification struct{ Title, Body, Image string }
			Data         struct{ URL, Order string }
			APNs         struct{ Payload struct{ APS applePush } }
			WebPush      struct {
				Options struct{ Link string } `json:"fcm_options"`
			}
		}
	}
	noError(t, json.Unmarshal([]byte(payload), &request))
	m := request.Message
	data := pushData{URL: m.Data.URL}
	noError(t, json.Unmarshal([]byte(m.Data.Order), &data.Order))
	s.checkPush(t, m.APNs.Payload.APS.Alert, m.APNs.Payload.APS.Badge, m.Notification.Image, data)
	wantField(t, "Android's title", m.Notification.Title, asOneLine(s.title))
	wantField(t, "Android's body", m.Notification.Body, s.text)
	if _, err := url.Parse(data.URL); err == nil && strings.HasPrefix(data.URL, "https://") {
		withoutSlash := strings.NewReplacer("/#", "#")
		wantField(t, "click target", withoutSlash.Replace(m.WebPush.Options.Link), withoutSlash.Replace(data.URL))
	}
}

func checkExpoContent(t *testing.T, s *submission, payload string) {
	var m struct {
		pushText
		Badge       *int
		RichContent struct{ Image string }
		Data        pushData
	}
	noError(t, json.Unmarshal([]byte(payload), &m))
	s.checkPush(t, m.pushText, m.Badge, m.RichContent.Image, m.Data)
}

func checkWebPushContent(t *testing.T, s *submission, payload string) {
	var m struct {
		pushText
		Badge      *int `json:"app_badge"`
		Image, URL string
		Data       pushData
	}
	noError(t, json.Unmarshal([]byte(payload), &m))
	s.checkPush(t, m.pushText, m.Badge, m.Image, pushData{URL: m.URL, Order: m.Data.Order})
}

func checkWebhookContent(t *testing.T, s *submission, payload string) {
	var m struct {
		Title, Text, Link, Image string
		Order                    submittedOrder
	}
	noError(t, json.Unmarshal([]byte(payload), &m))
	wantField(t, "title", m.Title, s.title)
	wantField(t, "text", m.Text, s.text)
	wantField(t, "image", m.Image, s.image)
	wantField(t, "order", m.Order, s.order)
	s.checkLink(t, m.Link)
}

func checkSMSContent(t *testing.T, s *submission, payload string) {
	// To save segments, an SMS may use a character that looks the same.
	alike := strings.NewReplacer("\u00a0", " ", "\t", " ", "e\u0301", "é")
	text, link, _ := strings.Cut(payload, "\nOpen: ")
	wantField(t, "text", alike.Replace(text), alike.Replace(s.text))
	s.checkLink(t, link)
}

// checkMIMEEmail checks an email that notifier has encoded.
func checkMIMEEmail(t *testing.T, s *submission, payload string) {
	m, err := mail.ReadMessage(strings.NewReader(payload))
	noError(t, err)
	subject, err := new(mime.WordDecoder).DecodeHeader(m.Header.Get("Subject"))
	noError(t, err)
	s.checkEmail(t, m, subject, s.name)
}

// checkAssembledEmail checks an email that the simulator has assembled from an API's fields, without encoding the subject.
func checkAssembledEmail(t *testing.T, s *submission, payload string) {
	m, err := mail.ReadMessage(strings.NewReader(payload))
	noError(t, err)
	toName := s.name
	if strings.Contains(toName, "@") {
		toName = "" // omitted, so that the provider cannot read it as another recipient
	}
	s.checkEmail(t, m, m.Header.Get("Subject"), toName)
}

func (s *submission) checkEmail(t *testing.T, m *mail.Message, subject, wantToName string) {
	wantField(t, "subject", subject, asOneLine(s.title))
	for header, want := range map[string]mail.Address{
		"From":     {Name: s.name, Address: "shop@example.com"},
		"Reply-To": {Name: s.name, Address: "host@example.com"},
		"To":       {Name: wantToName, Address: s.mailbox},
	} {
		got, err := mail.ParseAddress(m.Header.Get(header))
		if err != nil {
			t.Fatalf("%s: %s: %v", header, m.Header.Get(header), err)
		}
		wantField(t, header, *got, want)
	}

	var parts emailParts
	parts.read(t, m.Header.Get("Content-Type"), m.Body)
	wantField(t, "attachment", parts.filename, s.filename)
	text, link, _ := strings.Cut(parts.text, "\nOpen: ")
	wantField(t, "text", text, withUnixBreaks(s.text))
	s.checkLink(t, link)

	markup := emailMarkup.FindStringSubmatch(parts.html)
	if markup == nil {
		t.Fatalf("a value changed the structure of the HTML: %q", parts.html)
	}
	wantField(t, "HTML text", html.UnescapeString(markup[1]), withUnixBreaks(s.text))
	wantField(t, "HTML link", decodeLink(html.UnescapeString(markup[2])), decodeLink(s.intendedLink()))
	wantField(t, "HTML image", decodeLink(html.UnescapeString(markup[3])), decodeLink(s.image))
}

// emailParts holds an email's decoded bodies, and the name of its attachment.
type emailParts struct{ text, html, filename string }

// read adds a MIME part, and the parts within it.
func (p *emailParts) read(t *testing.T, contentType string, body io.Reader) {
	media, params, err := mime.ParseMediaType(contentType)
	noError(t, err)
	if into, ok := map[string]*string{"text/plain": &p.text, "text/html": &p.html}[media]; ok {
		decoded, err := io.ReadAll(body)
		noError(t, err)
		*into = withUnixBreaks(string(decoded))
		return
	}
	parts := multipart.NewReader(body, params["boundary"])
	for {
		part, err := parts.NextPart()
		if errors.Is(err, io.EOF) {
			return
		}
		noError(t, err)
		if part.FileName() != "" {
			p.filename = part.FileName()
			continue
		}
		p.read(t, part.Header.Get("Content-Type"), part)
	}
}
