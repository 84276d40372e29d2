package api

import (
	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/ingress/strictjson"
)

// checkSizeWithoutAttachments limits the size of a request body, excluding its attachments. It runs before decoding,
// because decoded data takes many times its encoded size.
func checkSizeWithoutAttachments(body []byte) error {
	size := len(body)
	if size <= calls.MaxBody {
		return nil
	}
	d := strictjson.NewEnvelope(body)
	err := d.Document(func(name string) error {
		value, err := d.Raw()
		if name == "attachments" {
			size -= len(value)
		}
		return err
	})
	if err != nil {
		return err
	}
	return calls.CheckSize(size)
}

func (p *sendBody) decodeAttachments(d *strictjson.Decoder) error {
	if d.Null() {
		return nil
	}
	return d.Items(func() error {
		var f notifier.Attachment
		err := d.Members(func(name string) error {
			switch name {
			case "filename":
				return d.String(&f.Filename)
			case "content_type":
				return d.String(&f.ContentType)
			case "content_id":
				return d.String(&f.ContentID)
			case "content":
				return d.Base64(&f.Content)
			}
			return d.UnknownField(name, "filename", "content_type", "content_id", "content")
		})
		if p.req.Attachments = append(p.req.Attachments, f); err == nil && len(p.req.Attachments) > request.MaxAttachments {
			return request.Check(&p.req)
		}
		return err
	})
}
