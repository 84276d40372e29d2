package apns

import (
	"encoding/json"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

// responseRule maps a response to an outcome.
type responseRule struct {
	status int
	// name is the "reason" field of an APNs error response, such as "BadDeviceToken". An
	// empty name matches any reason.
	name    string
	outcome notifier.Outcome
	reason  notifier.Reason
}

const (
	unknown  = notifier.OutcomeUnknown
	sent     = notifier.OutcomeSent
	rejected = notifier.OutcomeRejected
	dead     = notifier.OutcomeInvalidAddress
	notSent  = notifier.OutcomeNotSent
)

const (
	expiredToken  = "ExpiredProviderToken"
	tooManyTokens = "TooManyProviderTokenUpdates"
)

// responseRules classifies APNs responses. The first matching row applies, and channels.ClassifyStatus
// handles the rest.
// https://developer.apple.com/documentation/usernotifications/handling-notification-responses-from-apns
var responseRules = [...]responseRule{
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

	// The token that authenticates us to APNs is over an hour old. Send renews it once.
	{403, expiredToken, notSent, notifier.ReasonNone},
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

	// APNs received too many pushes for one device, or our authentication token changed
	// too often.
	{429, "TooManyRequests", notSent, notifier.ReasonThrottled},
	{429, tooManyTokens, notSent, notifier.ReasonThrottled},
	{429, "", notSent, notifier.ReasonThrottled},

	// An internal error can occur after the message was accepted.
	{500, "", unknown, notifier.ReasonProviderError},
	// APNs may have processed the push even though it returned 503.
	{503, "ServiceUnavailable", unknown, notifier.ReasonProviderError},
	{503, "Shutdown", unknown, notifier.ReasonProviderError},
	{503, "", unknown, notifier.ReasonProviderError},
}

// needsNewConnection reports whether the connection must be replaced after res, which is the case
// after a credentials error or a server shutdown. APNs decides at a connection's first
// push which developer account and apps may use it. A credentials error therefore
// persists on that connection even after its cause is fixed.
// https://developer.apple.com/documentation/usernotifications/establishing-a-connection-to-apns
func needsNewConnection(res *channels.Result) bool {
	return res.Reason == notifier.ReasonBadCredentials || res.ProviderStatus == "503 Shutdown"
}

func outcomeForResponse(status int, name string) (notifier.Outcome, notifier.Reason) {
	for _, a := range responseRules {
		if a.status == status && (a.name == name || a.name == "") {
			return a.outcome, a.reason
		}
	}
	return channels.ClassifyStatus(status)
}

// classifyResponse converts an APNs response to a result and reports whether our authentication
// token has expired. If the body cannot be parsed, only the HTTP status is used.
func classifyResponse(a *channels.Answer, now time.Time) (res channels.Result, expired bool) {
	body := parseErrorBody(a.Body)
	res.Outcome, res.Reason = outcomeForResponse(a.Status, body.Reason)
	// APNs always includes a reason, so a rejection without one comes from a proxy and
	// may be transient.
	res.NotFinal = res.Reason == notifier.ReasonRefused && a.Status != http.StatusBadRequest && body.Reason == ""
	res.ProviderStatus = strings.TrimSpace(strconv.Itoa(a.Status) + " " + body.Reason) // the caller redacts, then truncates it
	res.ProviderID = channels.ShortStatus(a.Header.Get("Apns-Id"))
	res.RetryAfter, _ = channels.ParseRetryAfter(a.Header.Get("Retry-After"), now)
	// A 429 delays the whole account only if our authentication token changed too often.
	// An ordinary 429 concerns a single device.
	res.AccountWide = a.Status == http.StatusTooManyRequests && body.Reason == tooManyTokens
	res.Routine = a.Status == http.StatusTooManyRequests && body.Reason == "TooManyRequests"
	res.AddressOnly = res.Routine
	if res.Outcome == dead && body.Timestamp > 0 {
		res.InvalidSince = time.UnixMilli(body.Timestamp)
	}
	return res, a.Status == http.StatusForbidden && body.Reason == expiredToken
}

type errorBody struct {
	Reason    string `json:"reason"`
	Timestamp int64  `json:"timestamp"` // Unix milliseconds; only with status 410
}

func isAppleError(body []byte) bool { return parseErrorBody(body).Reason != "" }

func parseErrorBody(body []byte) errorBody {
	if len(body) == 0 {
		return errorBody{}
	}
	var said errorBody
	if err := json.Unmarshal(body, &said); err != nil {
		return errorBody{}
	}
	return said
}
