package api

import (
	"encoding/json/jsontext"
	"fmt"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/strictjson"
	"github.com/notifier/notifier/internal/provider/channeltable"
	"github.com/notifier/notifier/internal/text/nearest"
)

// decodeAddress decodes a channel's address at the given index, from an object or a string.
func decodeAddress(d *strictjson.Decoder, ch notifier.Channel, index int) (a notifier.Address, err error) {
	if d.Null() { // an outer join yields [null] for a user without devices
		return a, nil
	}
	if isShortAddress(d, ch) {
		err = d.String(&a.Value)
		return a, err
	}
	if d.Peek() != jsontext.KindBeginObject {
		return a, d.WrongShape("must be a JSON object, such as %s%s", exampleAddress(ch), shortFormHint(ch))
	}
	value := channeltable.Rows[ch].Address.Value
	hasValue := false
	err = d.Members(func(name string) error {
		hasValue = hasValue || name == value
		return decodeAddressField(d, ch, &a, name)
	})
	if err == nil && !hasValue {
		err = &notifier.Error{Code: notifier.CodeInvalid, Field: fmt.Sprintf("to.%s[%d].%s", ch, index, value), Message: value + " is required"}
	}
	return a, err
}

// isShortAddress reports whether the next value is a string that ch accepts as an address.
func isShortAddress(d *strictjson.Decoder, ch notifier.Channel) bool {
	form := channeltable.Rows[ch].Address
	return d.Peek() == jsontext.KindString && form.HasShortForm()
}

// exampleAddress returns an address object for an error message.
func exampleAddress(ch notifier.Channel) string {
	row := channeltable.Rows[ch]
	keys := ""
	if row.Address.Has(channeltable.FieldKeys) {
		keys = `, "keys": {"p256dh": "…", "auth": "…"}`
	}
	return fmt.Sprintf("{%q: %q%s}", row.Address.Value, row.Example.Value, keys)
}

func shortFormHint(ch notifier.Channel) string {
	if form := channeltable.Rows[ch].Address; form.HasShortForm() {
		return ", or the " + form.Value + " as a string"
	}
	return ""
}

// decodeAddressField decodes the named field of an address into a, if channel ch allows that field.
func decodeAddressField(d *strictjson.Decoder, ch notifier.Channel, a *notifier.Address, name string) error {
	form := channeltable.Rows[ch].Address
	if name == form.Value {
		return d.String(&a.Value)
	}
	if field := channeltable.AddressField(name); form.Has(field) {
		switch field {
		case channeltable.FieldRegisteredAt:
			return d.Time(&a.RegisteredAt)
		case channeltable.FieldAccount:
			return d.String(&a.Account)
		case channeltable.FieldKeys:
			return decodePushKeys(d, &a.Keys)
		case channeltable.FieldExpirationTime:
			return skipExpirationTime(d)
		case channeltable.FieldName:
			return d.String(&a.Name)
		case channeltable.FieldRole:
			return d.String((*string)(&a.Role))
		case channeltable.FieldSecret:
			return d.String(&a.Secret)
		}
	}
	return d.Errorf(notifier.CodeUnknownField, "unknown field for %s addresses; allowed: %s%s", ch, form.Names(), nearest.Hint(name, form.Fields()))
}

// decodePushKeys decodes the keys of a Web Push subscription. Package webpush validates them later.
func decodePushKeys(d *strictjson.Decoder, into *notifier.PushKeys) error {
	if d.Null() {
		return nil
	}
	return d.Members(func(name string) error {
		switch name {
		case "p256dh":
			return d.String(&into.P256dh)
		case "auth":
			return d.String(&into.Auth)
		}
		return d.Errorf(notifier.CodeUnknownField, "unknown field in subscription keys; allowed: p256dh, auth")
	})
}

// skipExpirationTime skips the field that browsers add next to endpoint and keys
// (https://www.w3.org/TR/push-api/#dom-pushsubscription-tojson), so that callers can
// forward a subscription unchanged. The push service reports expiry itself.
func skipExpirationTime(d *strictjson.Decoder) error {
	if d.Null() {
		return nil
	}
	tok, err := d.Token()
	if err == nil && tok.Kind() != jsontext.KindNumber {
		err = d.Invalid("must be null or a number, as provided by the browser")
	}
	return err
}
