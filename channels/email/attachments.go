package email

import (
	"bufio"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"mime"
	"slices"
	"strings"

	"github.com/emersion/go-message/textproto"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

// base64Line is the number of bytes that encode to one 76-character line.
const base64Line = 57

// entity is a MIME part whose body is encoded as it is written. Concurrent attempts can
// therefore share one copy of a file.
type entity struct {
	header    textproto.Header
	writeBody func(io.Writer) error
}

// addAttachments adds the MIME body with attachments to a message whose other headers are in w. The structure is
// mixed(related(text, inline files), other files). A multipart with only one part is replaced by that part.
func (m *message) addAttachments(w *writer, c *content, call *channels.Call, token unsubscribeToken) error {
	files, err := attachedFiles(call)
	if err != nil {
		return err
	}
	key := call.Delivery.EffectKey
	root, err := textEntity(c, key, token)
	if err != nil {
		return err
	}
	var related, mixed []entity
	for _, f := range files {
		parts, disposition := &mixed, "attachment"
		if c.showsInline(f) {
			parts, disposition = &related, "inline"
		}
		part, err := fileEntity(f, disposition)
		if err != nil {
			return err
		}
		*parts = append(*parts, part)
	}
	root = multipartEntity("mixed", key, multipartEntity("related", key, root, related), mixed)
	if err := textproto.WriteHeader(w, root.header); err != nil {
		return err
	}
	// Encode the body once without keeping it, to measure it for SMTP's SIZE parameter and to fail before connecting.
	m.writeRest = root.writeBody
	return m.writeRest(&m.restSize)
}

// attachedFiles returns the files of a call, or an error if its delivery has lost them.
func attachedFiles(call *channels.Call) ([]notifier.Attachment, error) {
	switch {
	case !call.Delivery.Terms.Attachments:
		return nil, nil
	case call.Attachments == nil || len(*call.Attachments) == 0:
		return nil, errors.New("the attachments are no longer stored")
	}
	return *call.Attachments, nil
}

// showsInline reports whether f is displayed within the HTML body.
func (c *content) showsInline(f notifier.Attachment) bool { return f.ContentID != "" && c.HTML != "" }

type byteCounter int64

func (n *byteCounter) Write(b []byte) (int, error) {
	*n += byteCounter(len(b))
	return len(b), nil
}

// textEntity returns the body that the email would have without attachments.
func textEntity(c *content, effectKey string, token unsubscribeToken) (entity, error) {
	var text writer
	text.writeBody(c, effectKey, token)
	r := bufio.NewReader(&text)
	header, err := textproto.ReadHeader(r)
	if err != nil {
		return entity{}, err
	}
	body, err := io.ReadAll(r)
	return entity{header, literal(body)}, err
}

// fileEntity returns the MIME part for an attachment. It avoids go-message's Writer, which rejects text files that are
// not UTF-8 and does not encode file names as RFC 2231 specifies.
func fileEntity(f notifier.Attachment, disposition string) (entity, error) {
	media, params, err := mime.ParseMediaType(f.ContentType)
	if err != nil {
		return entity{}, fmt.Errorf("invalid attachment type: %w", err)
	}
	var h textproto.Header
	if f.ContentID != "" {
		h.Set("Content-ID", "<"+f.ContentID+">")
	}
	h.Set("Content-Transfer-Encoding", "base64")
	// The headers are raw, because automatic folding could alter spaces in a quoted name.
	name := quoteParameter(f.Filename)
	if isASCII(f.Filename) {
		disposition += "; filename=" + name
	} else {
		disposition = mime.FormatMediaType(disposition, map[string]string{"filename": f.Filename})
		// Some versions of Outlook and Exchange ignore RFC 2231 and read only RFC 2047 encoded words.
		name = `"` + strings.ReplaceAll(mime.BEncoding.Encode("utf-8", f.Filename), " ", crlf+" ") + `"`
	}
	h.AddRaw([]byte("Content-Disposition: " + disposition + crlf))
	delete(params, "name")
	// ParseMediaType reads "*0=x" as a parameter without a name, which makes FormatMediaType return "".
	delete(params, "")
	h.AddRaw([]byte("Content-Type: " + mime.FormatMediaType(media, params) + ";" + crlf + " name=" + name + crlf))
	return entity{h, func(w io.Writer) error {
		var line []byte
		for chunk := range slices.Chunk(f.Content, base64Line) {
			line = append(base64.StdEncoding.AppendEncode(line[:0], chunk), crlf...)
			if _, err := w.Write(line); err != nil {
				return err
			}
		}
		return nil
	}}, nil
}

// quoteParameter quotes a MIME parameter even if it is a valid token. Unquoted, an apostrophe or
// an asterisk is mistaken for the syntax of RFC 2231, which truncates the name.
func quoteParameter(s string) string {
	return `"` + quoteEscaper.Replace(s) + `"`
}

var quoteEscaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

// multipartEntity returns a multipart entity of first and rest, or first if rest is empty.
func multipartEntity(subtype, effectKey string, first entity, rest []entity) entity {
	if len(rest) == 0 {
		return first
	}
	// Neither base64 nor quoted-printable output contains "=_".
	params := map[string]string{"boundary": "=_" + notifier.Child(subtype, effectKey)[:32]}
	if subtype == "related" {
		params["type"], _, _ = mime.ParseMediaType(first.header.Get("Content-Type")) // RFC 2387 section 3.1
	}
	var h textproto.Header
	h.Set("Content-Type", mime.FormatMediaType("multipart/"+subtype, params))
	return entity{h, func(w io.Writer) error {
		parts := textproto.NewMultipartWriter(w)
		if err := parts.SetBoundary(params["boundary"]); err != nil {
			return err
		}
		for _, part := range append([]entity{first}, rest...) {
			body, err := parts.CreatePart(part.header)
			if err == nil {
				err = part.writeBody(body)
			}
			if err != nil {
				return err
			}
		}
		return parts.Close()
	}}
}
