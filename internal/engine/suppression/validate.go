package suppression

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/text/phrase"
)

// validateSuppression checks a suppression against the configuration, so that a typo is reported
// instead of creating a suppression that matches nothing.
func validateSuppression(rules *request.Rules, s *notifier.Suppression) error {
	invalid := func(field, format string, args ...any) error {
		return &notifier.Error{Code: notifier.CodeInvalid, Field: field, Message: fmt.Sprintf(format, args...)}
	}
	switch {
	case (s.Address.Value == "") == (s.Recipient == ""):
		return invalid("address", "a suppression requires exactly one of address, recipient")
	case !slices.Contains(notifier.AllSuppressionCauses(), s.Cause):
		return invalid("cause", "unknown cause %q; allowed: %s", s.Cause, phrase.List(notifier.AllSuppressionCauses()))
	case s.Cause == notifier.CauseInvalidAddress && s.Address.Value == "":
		return invalid("cause", "invalid_address requires an address, not a recipient")
	case s.Channel != "" && !slices.Contains(notifier.AllChannels(), s.Channel):
		return invalid("channel", "unknown channel %q; allowed: %s", s.Channel, phrase.List(notifier.AllChannels()))
	case s.Channel == notifier.ChannelExpo && len(rules.Accounts[s.Channel]) == 0:
		// Clients that were generated before this channel existed could not decode the list of suppressions.
		return invalid("channel", "channel %q has no configured account; add the account first, or omit the channel", s.Channel)
	case s.Channel == "" && request.InferChannel(s.Address.Value) == notifier.ChannelFCM && strings.Contains(s.Address.Value, "."):
		return invalid("address", "is not an email address, because it has no @; for a device token, set the channel")
	}
	if s.Address.Value != "" {
		if err := CheckAddress(rules, s.Channel, s.Address.Value); err != nil {
			return err
		}
	}
	if s.Type != "" && rules.Policies.Current(s.Type) == nil {
		return request.NoPolicy(s.Type, rules.Policies.Types())
	}
	return nil
}

// CheckAddress rejects an address that could never match a delivery, such as a phone
// number with spaces. If channel is empty, it is inferred from the address.
func CheckAddress(rules *request.Rules, channel notifier.Channel, address string) error {
	kind := rules.Kinds[cmp.Or(channel, request.InferChannel(address))]
	if kind == nil {
		return nil
	}
	// Ignore missing Web Push keys: they are needed to send, but not to identify an address.
	var invalid *notifier.Error
	if !errors.As(kind.CheckAddress(notifier.Address{Value: address}), &invalid) || strings.HasPrefix(invalid.Field, "keys.") {
		return nil
	}
	return &notifier.Error{Code: notifier.CodeInvalid, Field: "address", Message: invalid.Message}
}
