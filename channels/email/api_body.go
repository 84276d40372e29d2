package email

import (
	"bufio"
	"encoding/base64"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"io"
	"net/http"
	"net/mail"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/text/spelling"
)

// body is a request body whose parts are encoded as they are written, so that concurrent attempts
// share one copy of an attachment. It writes the same bytes every time.
type body []func(io.Writer) error

func (b body) writeTo(w io.Writer) error {
	buffered := bufio.NewWriterSize(w, 16<<10)
	for _, part := range b {
		if err := part(buffered); err != nil {
			return err
		}
	}
	return buffered.Flush()
}

func (b body) size() int64 {
	var n byteCounter
	_ = b.writeTo(&n) // a part fails only if its writer does
	return int64(n)
}

func literal[T string | []byte](text T) func(io.Writer) error {
	data := []byte(text)
	return func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	}
}

func inBase64(part func(io.Writer) error) func(io.Writer) error {
	return func(w io.Writer) error {
		encoder := base64.NewEncoder(base64.StdEncoding, w)
		if err := part(encoder); err != nil {
			return err
		}
		return encoder.Close()
	}
}

// unclosedObject encodes a struct as JSON without the closing brace, so that fields can follow.
func unclosedObject[T any](fields T) func(io.Writer) error {
	b, _ := json.Marshal(fields, json.Deterministic(true), jsontext.AllowInvalidUTF8(true)) // strings always encode
	return literal(b[:len(b)-1])
}

func jsonRequest(path string, b body) *apiRequest {
	return &apiRequest{path: path, header: http.Header{"Content-Type": {"application/json"}}, body: b}
}

// emailBody returns the JSON object email, with an array named filesField if there are files.
// Each of its elements has the fields that describe returns, and the file's bytes in contentField.
func emailBody[E, F any](email E, files []notifier.Attachment, filesField, contentField string, describe func(notifier.Attachment) F) body {
	b := body{unclosedObject(email)}
	if len(files) == 0 {
		return append(b, literal("}"))
	}
	separator := `,"` + filesField + `":[`
	for _, f := range files {
		b = append(b, literal(separator), unclosedObject(describe(f)), literal(`,"`+contentField+`":"`), inBase64(literal(f.Content)), literal(`"}`))
		separator = ","
	}
	return append(b, literal("]}"))
}

// emailFields is an email for an API that builds the MIME message itself. It has no To or Cc list.
type emailFields struct {
	from, to            *mail.Address
	replyTo             []*mail.Address
	subject, text, html string
	headers             map[string]string
	files               []notifier.Attachment
}

func (s *Sender) buildFields(c *content, call *channels.Call) (*emailFields, error) {
	from, err := s.fromAddress(c)
	if err != nil {
		return nil, err
	}
	token, to := unsubscribeTokenFromLink(call.Unsubscribe), call.Delivery.Address
	e := &emailFields{
		from: token.fillName(from), to: &mail.Address{Name: to.Name, Address: spelling.Mailbox(to.Value)}, headers: map[string]string{},
		subject: token.fillPlaceholders(c.Subject), text: token.fillPlaceholders(c.Text), html: token.fillPlaceholders(c.HTML),
	}
	// A provider that misreads the quoting of such a name could find a second recipient in it.
	if strings.Contains(to.Name, "@") {
		e.to.Name = ""
	}
	replyTo, err := c.replyAddresses()
	if err != nil {
		return nil, err
	}
	e.replyTo = token.fillNames(replyTo)
	var w writer
	if err := s.writeExtraHeaders(&w, c, call, from.Address); err != nil {
		return nil, err
	}
	for line := range strings.Lines(strings.ReplaceAll(w.String(), crlf+" ", " ")) {
		name, value, _ := strings.Cut(strings.TrimSuffix(line, crlf), ": ")
		e.headers[name] = value
	}
	e.files, err = attachedFiles(call)
	return e, err
}

// formatMailbox returns `"Name" <a@b>`. The provider encodes non-ASCII names.
func formatMailbox(a *mail.Address) string {
	if a.Name == "" {
		return a.Address
	}
	return quoteParameter(a.Name) + " <" + a.Address + ">"
}

// deliveryTag is the name under which providers return the delivery ID in their events.
const deliveryTag = "delivery"
