package channeltable

import (
	"slices"

	"github.com/notifier/notifier/internal/text/phrase"
)

// MaxAddress is the longest address of any channel, in bytes. It allows for FCM tokens, whose
// length Google does not limit.
const MaxAddress = 4096

// Address describes a channel's address object in requests.
type Address struct {
	// Value names the field that holds the address itself, such as "token".
	Value string
	// MaxBytes is the longest value that is stored. The channel checks the provider's own limits.
	MaxBytes int
	// Also lists the other allowed fields, in the order used in error messages.
	Also []AddressField
}

// AddressField names an optional address field, which has the same meaning on every channel.
type AddressField string

// The optional address fields.
const (
	FieldKeys           AddressField = "keys"
	FieldExpirationTime AddressField = "expirationTime"
	FieldRegisteredAt   AddressField = "registered_at"
	FieldAccount        AddressField = "account"
	FieldName           AddressField = "name"
	FieldRole           AddressField = "role"
	FieldSecret         AddressField = "secret"
)

// Has reports whether an address may have the field.
func (a *Address) Has(f AddressField) bool { return slices.Contains(a.Also, f) }

// HasShortForm reports whether a request may give the address as a string, which is its value. An address that requires
// keys has no such form.
func (a *Address) HasShortForm() bool { return !a.Has(FieldKeys) }

// Fields returns the names of all fields.
func (a *Address) Fields() []string { return append([]string{a.Value}, phrase.Strings(a.Also)...) }

// Names lists the fields for an error message.
func (a *Address) Names() string {
	return phrase.List(a.Fields())
}
