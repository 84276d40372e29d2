package api

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/ingress/strictjson"
)

const allowedFields = "type, recipient, to, data, locale, send_at, expires_at, created_at, entity, version, cancel, time_zone, home, attachments, key"

// sendBody is the decoded body of a send request. The request has no tenant yet.
type sendBody struct {
	req    notifier.Request
	hasKey bool
}

// parseRequest decodes and validates the body of POST /v1/notifications. Syntax errors are reported
// before invalid values.
func parseRequest(body []byte) (sendBody, error) {
	var p sendBody
	if err := checkSizeWithoutAttachments(body); err != nil {
		return p, err
	}
	d := strictjson.NewDecoder(body)
	if err := d.Document(func(name string) error { return p.decodeField(d, name) }); err != nil {
		return p, err
	}
	return p, request.Check(&p.req)
}

// peekType returns the type of a request that may be invalid, or "" if it has none.
func peekType(body []byte) string {
	var req struct {
		Type string `json:"type"`
	}
	// Unmarshal keeps what it read before an error. Finding duplicate names would store every name of a large body.
	_ = json.Unmarshal(bytes.TrimPrefix(body, []byte("\ufeff")), &req, jsontext.AllowDuplicateNames(true))
	return req.Type
}

func (p *sendBody) decodeField(d *strictjson.Decoder, name string) error {
	switch name {
	case "key":
		return p.decodeKey(d)
	case "type":
		return d.String(&p.req.Type)
	case "recipient":
		return d.ID(&p.req.Recipient)
	case "to":
		return p.decodeAddresses(d)
	case "data":
		return p.decodeData(d)
	case "locale":
		return d.String(&p.req.Locale)
	case "send_at":
		return d.Time(&p.req.SendAt)
	case "expires_at":
		return d.Time(&p.req.ExpiresAt)
	case "created_at":
		return d.Time(&p.req.CreatedAt)
	case "entity":
		return d.ID(&p.req.Entity)
	case "version":
		return p.decodeVersion(d)
	case "cancel":
		return p.decodeCancel(d)
	case "attachments":
		return p.decodeAttachments(d)
	case "home":
		return d.String(&p.req.Home)
	case "time_zone":
		return d.String(&p.req.TimeZone)
	default:
		return d.UnknownField(name, strings.Split(allowedFields, ", ")...)
	}
}

func (p *sendBody) decodeKey(d *strictjson.Decoder) error {
	if err := d.ID(&p.req.Key); err != nil {
		return err
	}
	if p.hasKey = p.req.Key != ""; !p.hasKey {
		return nil
	}
	return notifier.CheckKey(p.req.Key)
}

// decodeVersion also accepts a string of digits, because many JSON encoders write 64-bit integers
// that way.
func (p *sendBody) decodeVersion(d *strictjson.Decoder) error {
	if d.Null() {
		return nil
	}
	v, err := d.Value()
	if err != nil {
		return err
	}
	if p.req.Version, err = strconv.ParseInt(fmt.Sprint(v), 10, 64); err != nil || p.req.Version < 1 {
		return d.Invalid(request.VersionRange)
	}
	return nil
}

func (p *sendBody) decodeCancel(d *strictjson.Decoder) error {
	if d.Null() {
		return nil
	}
	return d.Bool(&p.req.Cancel)
}

func (p *sendBody) decodeData(d *strictjson.Decoder) (err error) {
	if d.Null() {
		return nil
	}
	p.req.Data, err = d.Object()
	return err
}

// decodeAddresses stops at the first address over the limit, so that a small body cannot allocate
// thousands of them.
func (p *sendBody) decodeAddresses(d *strictjson.Decoder) error {
	if d.Null() {
		return nil
	}
	if d.Peek() != jsontext.KindBeginObject {
		return d.WrongShape(`must be a JSON object with the addresses by channel, such as {"email": "ann@example.com"}`)
	}
	n := 0
	p.req.To = map[notifier.Channel][]notifier.Address{}
	return d.Members(func(name string) error {
		ch := notifier.Channel(name)
		if !slices.Contains(notifier.AllChannels(), ch) {
			return request.UnknownChannel(ch)
		}
		if d.Null() {
			return nil
		}
		decodeOne := func() error {
			a, err := decodeAddress(d, ch, len(p.req.To[ch]))
			p.req.To[ch] = append(p.req.To[ch], a)
			n++
			if err == nil && n > request.MaxAddresses {
				return request.Check(&p.req)
			}
			return err
		}
		switch {
		case isShortAddress(d, ch):
			return decodeOne()
		case d.Peek() == jsontext.KindBeginArray:
			return d.Items(decodeOne)
		}
		return d.WrongShape("must be a JSON array, such as [%s]%s", exampleAddress(ch), shortFormHint(ch))
	})
}
