package request

import (
	"fmt"
	"slices"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/provider/channeltable"
)

// MaxAddresses is for all channels together. A person has a few; a mailing list
// in one notification would be rendered, stored and looked up as one.
const MaxAddresses = 100

// MaxAddress is the longest address of any channel, in bytes.
const MaxAddress = channeltable.MaxAddress

// The longest of what an address may have besides, in bytes. Accounts and secrets
// are labels.
const (
	maxMailboxName = 255
	maxPushKey     = 128
)

// checkTo holds the addresses to what their channels take and to their number,
// in which mere doubles count.
func checkTo(to map[notifier.Channel][]notifier.Address) error {
	n := 0
	names := make([]notifier.Channel, 0, len(notifier.Channels))
	for ch := range to {
		names = append(names, ch)
	}
	slices.Sort(names)
	for _, ch := range names {
		if _, known := channeltable.Rows[ch]; !known {
			return UnknownChannel(ch)
		}
		for i, a := range to[ch] {
			if field, code, problem := addressProblem(ch, &a); problem != "" {
				return &notifier.Error{Code: code, Field: fmt.Sprintf("to.%s[%d].%s", ch, i, field), Message: problem}
			}
			if n++; n > MaxAddresses {
				return invalid("to", fmt.Sprintf("has more than %d addresses; send a separate notification to each recipient", MaxAddresses))
			}
		}
	}
	return nil
}

// UnknownChannel is the error of addresses on a channel that does not exist.
func UnknownChannel(ch notifier.Channel) error {
	return &notifier.Error{Code: notifier.CodeUnknownField, Field: Clip("to." + string(ch)),
		Message: "unknown channel; allowed: " + channeltable.Names()}
}

// addressProblem says what is wrong with an address, and in which field; empty: nothing.
// An entry without the address itself is none: programs write one for whatever their
// record of a person may have.
func addressProblem(ch notifier.Channel, a *notifier.Address) (field string, code notifier.Code, problem string) {
	form := channeltable.Rows[ch].Address
	if problem := TextProblem(a.Value, form.MaxBytes); problem != "" {
		return form.Value, notifier.CodeInvalid, problem
	}
	for _, part := range [...]struct {
		of          channeltable.AddressField
		below, text string
		limit       int
	}{
		{channeltable.FieldKeys, ".p256dh", a.Keys.P256dh, maxPushKey}, {channeltable.FieldKeys, ".auth", a.Keys.Auth, maxPushKey},
		{channeltable.FieldAccount, "", a.Account, MaxLabel}, {channeltable.FieldName, "", a.Name, maxMailboxName},
		{channeltable.FieldSecret, "", a.Secret, MaxLabel}, {channeltable.FieldRole, "", string(a.Role), MaxLabel},
	} {
		if part.text != "" && !form.Has(part.of) {
			return string(part.of) + part.below, notifier.CodeUnknownField, noSuchField(ch)
		}
		if problem := TextProblem(part.text, part.limit); problem != "" {
			return string(part.of) + part.below, notifier.CodeInvalid, problem
		}
	}
	if problem := roleProblem(a.Role); problem != "" {
		return string(channeltable.FieldRole), notifier.CodeInvalid, problem
	}
	switch {
	case a.RegisteredAt.IsZero():
	case !form.Has(channeltable.FieldRegisteredAt):
		return string(channeltable.FieldRegisteredAt), notifier.CodeUnknownField, noSuchField(ch)
	default:
		if problem := TimeProblem(a.RegisteredAt); problem != "" {
			return string(channeltable.FieldRegisteredAt), notifier.CodeInvalid, problem
		}
	}
	return "", "", ""
}

func noSuchField(ch notifier.Channel) string {
	return fmt.Sprintf("unknown field for %s addresses", ch)
}

// alike reports whether two entries of one address say the same beside it, whenever
// either was registered.
func alike(a, b notifier.Address) bool {
	b.Value, b.RegisteredAt = a.Value, a.RegisteredAt
	return a == b
}
