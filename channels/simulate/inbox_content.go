package simulate

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"io"
	"mime"
	"mime/multipart"
	"mime/quotedprintable"
	netmail "net/mail"
	"net/textproto"
	"strings"
)

// inboxMessage is a message in the HTTP inbox.
type inboxMessage struct {
	Message
	Type string `json:"type,omitempty"`
	// Text is an SMS or the plain text of an email.
	Text string `json:"text,omitempty"`
	// HTML, Headers and Attachments belong to an email. The names of headers are in lower case.
	HTML        string            `json:"html,omitempty"`
	Headers     map[string]string `json:"headers,omitempty"`
	Attachments []string          `json:"attachments,omitempty"`
	// Body and Data belong to a push.
	Body string          `json:"body,omitempty"`
	Data json.RawMessage `json:"data,omitempty"`
	// LiveActivity is set for a Live Activity.
	LiveActivity *activityState `json:"live_activity,omitempty"`
	// Payload is the whole JSON of a push or webhook.
	Payload json.RawMessage `json:"payload,omitempty"`
}

// decodeMessage adds the content of e to m.
func decodeMessage(m Message, e *Entry) *inboxMessage {
	full := &inboxMessage{Message: m, Type: e.Type}
	switch {
	case e.Channel == channelEmail:
		full.decodeEmail(e.Text)
	case e.Channel == channelSMS:
		full.Text = cmp.Or(e.Title, e.Text)
	case !json.Valid([]byte(e.Text)):
		full.Text = e.Text
	case e.Channel == channelWebhook:
		full.Payload = json.RawMessage(e.Text)
	default:
		full.decodePush([]byte(e.Text))
		if p := parseActivityPush(e); p != nil {
			full.LiveActivity = &activityState{Event: p.Event, ContentState: p.ContentState}
		}
	}
	return full
}

// decodePush reads the format of APNs, FCM, Expo or notifier's Web Push messages.
func (m *inboxMessage) decodePush(payload []byte) {
	type alert struct{ Body string }
	var v struct {
		APS     struct{ Alert alert }
		Body    string
		Data    json.RawMessage
		Message struct {
			Notification alert
			Data         json.RawMessage
		}
	}
	_ = json.Unmarshal(payload, &v) // a field of another type stays empty
	m.Payload, m.Body, m.Data = payload, cmp.Or(v.APS.Alert.Body, v.Message.Notification.Body, v.Body), v.Data
	if m.Channel == channelFCM {
		m.Data = v.Message.Data
	}
}

func (m *inboxMessage) decodeEmail(raw string) {
	email, err := netmail.ReadMessage(strings.NewReader(raw))
	if err != nil {
		m.Text = raw
		return
	}
	m.Headers = map[string]string{}
	for name, values := range email.Header {
		value := strings.Join(values, ", ")
		if decoded, err := new(mime.WordDecoder).DecodeHeader(value); err == nil {
			value = decoded
		}
		m.Headers[strings.ToLower(name)] = value
	}
	m.decodePart(textproto.MIMEHeader(email.Header), email.Body, 0)
}

// decodePart adds a MIME part and the parts within it. Text has \n between lines and none at its end,
// so it is the same through every provider.
func (m *inboxMessage) decodePart(h textproto.MIMEHeader, body io.Reader, depth int) {
	const maxDepth = 10
	media, params, _ := mime.ParseMediaType(h.Get("Content-Type")) // the default is plain text
	if _, disposition, _ := mime.ParseMediaType(h.Get("Content-Disposition")); disposition["filename"] != "" {
		m.Attachments = append(m.Attachments, disposition["filename"])
		return
	}
	if strings.HasPrefix(media, "multipart/") {
		for parts := multipart.NewReader(body, params["boundary"]); depth < maxDepth; {
			part, err := parts.NextRawPart()
			if err != nil {
				break
			}
			m.decodePart(part.Header, part, depth+1)
		}
		return
	}
	switch strings.ToLower(h.Get("Content-Transfer-Encoding")) {
	case "quoted-printable":
		body = quotedprintable.NewReader(body)
	case "base64":
		body = base64.NewDecoder(base64.StdEncoding, body)
	}
	decoded, _ := io.ReadAll(body) // after an error, keep the part that was decoded
	text := strings.TrimRight(strings.ReplaceAll(string(decoded), "\r\n", "\n"), "\n")
	if media == "text/html" {
		m.HTML = cmp.Or(m.HTML, text)
	} else {
		m.Text = cmp.Or(m.Text, text)
	}
}
