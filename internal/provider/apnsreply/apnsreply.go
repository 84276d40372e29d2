// Package apnsreply classifies the responses of APNs, which reach a sender directly or inside an FCM error.
package apnsreply

import (
	"slices"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

// Rule maps a response to an outcome.
type Rule struct {
	Status int
	// Name is the "reason" field of an APNs error response, such as "BadDeviceToken". An
	// empty name matches any reason.
	Name    string
	Outcome notifier.Outcome
	Reason  notifier.Reason
}

const (
	unknown  = notifier.OutcomeUnknown
	sent     = notifier.OutcomeSent
	rejected = notifier.OutcomeRejected
	dead     = notifier.OutcomeInvalidAddress
	notSent  = notifier.OutcomeNotSent
)

// The names that require more of a channel than reporting the outcome.
const (
	ExpiredProviderToken = "ExpiredProviderToken"
	TooManyRequests      = "TooManyRequests"
	TooManyTokenUpdates  = "TooManyProviderTokenUpdates"
)

// rules classifies APNs responses. The first matching row applies, and channels.ClassifyStatus
// handles the rest.
// https://developer.apple.com/documentation/usernotifications/handling-notification-responses-from-apns
var rules = [...]Rule{
	// APNs accepted the push. That does not guarantee that the device displays it.
	{200, "", sent, notifier.ReasonNone},

	// The device token is invalid, or is a sandbox token used in production or vice versa.
	// The address is not added to the suppression list, because it may work with another
	// account.
	{400, "BadDeviceToken", rejected, notifier.ReasonForbiddenAddress},
	// The device token belongs to another app, and Apple advises against retrying. Only
	// this delivery fails, so that one wrong token cannot block the whole account.
	{400, "DeviceTokenNotForTopic", rejected, notifier.ReasonForbiddenAddress},
	// The configured topic (the app's bundle ID) is wrong, which affects every push from
	// this account.
	{400, "TopicDisallowed", notSent, notifier.ReasonBadCredentials},
	{400, "BadTopic", notSent, notifier.ReasonBadCredentials},
	{400, "MissingTopic", notSent, notifier.ReasonBadCredentials},
	// The request is invalid, so a retry cannot succeed.
	{400, "BadCollapseId", rejected, notifier.ReasonRefused},
	{400, "BadExpirationDate", rejected, notifier.ReasonRefused},
	{400, "BadMessageId", rejected, notifier.ReasonRefused},
	{400, "BadPriority", rejected, notifier.ReasonRefused},
	{400, "DuplicateHeaders", rejected, notifier.ReasonRefused},
	{400, "InvalidPushType", rejected, notifier.ReasonRefused},
	{400, "MissingDeviceToken", rejected, notifier.ReasonRefused},
	{400, "PayloadEmpty", rejected, notifier.ReasonBadContent},
	// The connection timed out before the request was complete.
	{400, "IdleTimeout", notSent, notifier.ReasonUnreachable},

	// The token that authenticates the sender to APNs is over an hour old.
	{403, ExpiredProviderToken, notSent, notifier.ReasonBadCredentials},
	// APNs rejected the account's credentials. Deliveries wait until an operator fixes them.
	{403, "InvalidProviderToken", notSent, notifier.ReasonBadCredentials},
	{403, "MissingProviderToken", notSent, notifier.ReasonBadCredentials},
	{403, "BadCertificate", notSent, notifier.ReasonBadCredentials},
	{403, "BadCertificateEnvironment", notSent, notifier.ReasonBadCredentials},
	{403, "Forbidden", notSent, notifier.ReasonBadCredentials},
	{403, "UnrelatedKeyIdInToken", notSent, notifier.ReasonBadCredentials},
	{403, "BadEnvironmentKeyIdInToken", notSent, notifier.ReasonBadCredentials},
	// Firebase has been seen to relay Apple's BadEnvironmentKeyIdInToken error with this spelling.
	{403, "BadEnvironmentKeyInToken", notSent, notifier.ReasonBadCredentials},
	{403, "", notSent, notifier.ReasonBadCredentials},

	// A 401, 402 or 407 comes from a proxy that requires authentication or payment. A 404
	// means that the configured endpoint is wrong, unless APNs gives the reason BadPath.
	{401, "", notSent, notifier.ReasonBadCredentials},
	{402, "", notSent, notifier.ReasonBadCredentials},
	{407, "", notSent, notifier.ReasonBadCredentials},
	{404, "BadPath", rejected, notifier.ReasonRefused},
	{404, "", notSent, notifier.ReasonBadCredentials},
	{405, "MethodNotAllowed", rejected, notifier.ReasonRefused},

	// The app was uninstalled, or the device has a new device token.
	{410, "Unregistered", dead, notifier.ReasonInvalidAddress},
	{410, "ExpiredToken", dead, notifier.ReasonInvalidAddress},
	{410, "", dead, notifier.ReasonInvalidAddress},

	{413, "", rejected, notifier.ReasonBadContent},

	// APNs received too many pushes for one device, or the authentication token changed
	// too often.
	{429, TooManyRequests, notSent, notifier.ReasonThrottled},
	{429, TooManyTokenUpdates, notSent, notifier.ReasonThrottled},
	{429, "", notSent, notifier.ReasonThrottled},

	// An internal error can occur after the message was accepted.
	{500, "", unknown, notifier.ReasonProviderError},
	// APNs may have processed the push even though it returned 503.
	{503, "ServiceUnavailable", unknown, notifier.ReasonProviderError},
	{503, "Shutdown", unknown, notifier.ReasonProviderError},
	{503, "", unknown, notifier.ReasonProviderError},
}

// Rules returns the rules that Classify applies, in order.
func Rules() []Rule { return slices.Clone(rules[:]) }

// Classify returns the outcome of a response with the given HTTP status and "reason" field.
func Classify(status int, name string) (notifier.Outcome, notifier.Reason) {
	for _, r := range rules {
		if r.Status == status && (r.Name == name || r.Name == "") {
			return r.Outcome, r.Reason
		}
	}
	return channels.ClassifyStatus(status)
}
