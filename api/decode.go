package api

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/strictjson"
	"github.com/notifier/notifier/internal/provider/channeltable"
	"github.com/notifier/notifier/internal/request"
)

const allowedFields = "type, recipient, to, data, locale, send_at, expires_at, created_at, entity, version, time_zone, home, attachments, key"

// parsed is a request as the body has it: without tenant, and with the key
// only if the body has one.
type parsed struct {
	req   notifier.Request
	keyed bool
}

// parseRequest reads the body of POST /v1/notifications. What is wrong with the
// JSON is found before anything that is wrong with the request.
func parseRequest(body []byte) (parsed, error) {
	var p parsed
	if err := checkSize(body); err != nil {
		return p, err
	}
	d := strictjson.NewDecoder(body)
	if err := d.Whole(func(name string) error { return p.member(d, name) }); err != nil {
		return p, err
	}
	return p, request.Check(&p.req)
}

func (p *parsed) member(d *strictjson.Decoder, name string) error {
	switch name {
	case "key":
		return p.key(d)
	case "type":
		return d.String(&p.req.Type)
	case "recipient":
		return d.ID(&p.req.Recipient)
	case "to":
		return p.to(d)
	case "data":
		return p.data(d)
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
		return p.version(d)
	case "attachments":
		return p.attachments(d)
	case "home":
		return d.String(&p.req.Home)
	case "time_zone":
		return d.String(&p.req.TimeZone)
	default:
		return d.Fault(notifier.CodeUnknownField, "unknown field; allowed: %s", allowedFields)
	}
}

func (p *parsed) key(d *strictjson.Decoder) error {
	if err := d.ID(&p.req.Key); err != nil {
		return err
	}
	if p.keyed = p.req.Key != ""; !p.keyed {
		return nil
	}
	return notifier.CheckKey(p.req.Key)
}

// version also accepts a string of digits, because many JSON encoders write 64-bit
// integers that way.
func (p *parsed) version(d *strictjson.Decoder) error {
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

func (p *parsed) data(d *strictjson.Decoder) (err error) {
	if d.Null() {
		return nil
	}
	p.req.Data, err = d.Object()
	return err
}

// to reads the addresses. Once there are too many it reads no further, so that a
// small body cannot have thousands made.
func (p *parsed) to(d *strictjson.Decoder) error {
	if d.Null() {
		return nil
	}
	n := 0
	p.req.To = map[notifier.Channel][]notifier.Address{}
	return d.Members(func(name string) error {
		ch := notifier.Channel(name)
		if !slices.Contains(notifier.Channels[:], ch) {
			return request.UnknownChannel(ch)
		}
		if d.Null() {
			return nil
		}
		return d.Items(func() error {
			var a notifier.Address
			value, named := channeltable.Rows[ch].Address.Value, false
			err := d.Members(func(name string) error {
				named = named || name == value
				return addressMember(d, ch, &a, name)
			})
			if err == nil && !named {
				err = &notifier.Error{Code: notifier.CodeInvalid, Field: fmt.Sprintf("to.%s[%d].%s", ch, len(p.req.To[ch]), value), Message: value + " is required"}
			}
			p.req.To[ch] = append(p.req.To[ch], a)
			if n++; err == nil && n > request.MaxAddresses {
				return request.Check(&p.req)
			}
			return err
		})
	})
}
