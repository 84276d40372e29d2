package request

import (
	"fmt"
	"slices"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/provider/channeltable"
)

// MaxAddresses limits a notification's addresses across all channels. One recipient has only a few;
// mailing lists belong in fan-outs.
const MaxAddresses = 100

// MaxAddress is the longest address of any channel, in bytes.
const MaxAddress = channeltable.MaxAddress

// Length limits in bytes for the other fields of an address. Accounts and secrets use MaxLabel.
const (
	maxMailboxName = 255
	maxPushKey     = 128
)

// checkTo validates the addresses and their number. Duplicates count toward the limit.
func checkTo(to map[notifier.Channel][]notifier.Address) error {
	n := 0
	names := make([]notifier.Channel, 0, 8) // a constant capacity avoids an allocation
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
				return invalidField("to", fmt.Sprintf("has more than %d addresses; send a separate notification to each recipient", MaxAddresses))
			}
		}
	}
	return nil
}

// UnknownChannel returns the error for addresses on a channel that does not exist.
func UnknownChannel(ch notifier.Channel) error {
	return &notifier.Error{Code: notifier.CodeUnknownField, Field: Truncate("to." + string(ch)),
		Message: "unknown channel; allowed: " + channeltable.Names()}
}

// addressProblem returns an address's invalid field and its problem, or empty strings. An empty
// address is valid, because applications often list every channel, whether or not the user has an
// address on it.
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
			return string(part.of) + part.below, notifier.CodeUnknownField, unknownFieldProblem(ch)
		}
		if problem := TextProblem(part.text, part.limit); problem != "" {
			return string(part.of) + part.below, notifier.CodeInvalid, problem
		}
	}
	if problem := roleProblem(a.Role); problem != "" {
		return string(channeltable.FieldRole), notifier.CodeInvalid, problem
	}
	switch problem := TimeProblem(a.RegisteredAt); {
	case a.RegisteredAt.IsZero():
	case !form.Has(channeltable.FieldRegisteredAt):
		return string(channeltable.FieldRegisteredAt), notifier.CodeUnknownField, unknownFieldProblem(ch)
	case problem != "":
		return string(channeltable.FieldRegisteredAt), notifier.CodeInvalid, problem
	}
	return "", "", ""
}

func unknownFieldProblem(ch notifier.Channel) string {
	return fmt.Sprintf("unknown field for %s addresses", ch)
}

// sameDetails reports whether two entries are equal apart from the address's spelling and
// registration time.
func sameDetails(a, b notifier.Address) bool {
	b.Value, b.RegisteredAt = a.Value, a.RegisteredAt
	return a == b
}
