package channeltable

import (
	"slices"
	"strings"
)

// MaxAddress is the longest address of any channel, in bytes: a token of FCM's,
// of which Google promises no length.
const MaxAddress = 4096

// Address is how requests write an address of a channel.
type Address struct {
	// Value is the name of the field with the address itself: the token, the number.
	Value string
	// MaxBytes is the longest value that is stored. What a provider can take is for
	// the channel to say.
	MaxBytes int
	// Also are the other fields that an address may have, as messages list them.
	Also []AddressField
}

// AddressField is the name of a field that means the same on every channel that has it.
type AddressField string

// The fields that an address may have beside the address itself.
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

// Names lists the fields for people.
func (a *Address) Names() string {
	names := []string{a.Value}
	for _, f := range a.Also {
		names = append(names, string(f))
	}
	return strings.Join(names, ", ")
}
