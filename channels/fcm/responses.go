package fcm

import (
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

// responseRule maps a response to an outcome.
type responseRule struct {
	status int
	// code is the FCM error code in the response body, such as "UNREGISTERED". An empty
	// code matches any response.
	code    string
	outcome notifier.Outcome
	reason  notifier.Reason
	// wait is the minimum retry delay, with or without Retry-After.
	wait time.Duration
}

const (
	unknown  = notifier.OutcomeUnknown
	sent     = notifier.OutcomeSent
	rejected = notifier.OutcomeRejected
	dead     = notifier.OutcomeInvalidAddress
	notSent  = notifier.OutcomeNotSent
)

// badToken is this package's own code for an invalid device address. FCM reports both
// invalid addresses and invalid messages as INVALID_ARGUMENT.
const badToken = "INVALID_ARGUMENT token"

// thirdParty is the error code that FCM returns when it forwards a push to Apple or a
// Web Push service, and that service rejects the Firebase project's credentials.
const thirdParty = "THIRD_PARTY_AUTH_ERROR"

const (
	// quotaWait is Google's recommended delay after a 429 without Retry-After.
	quotaWait = time.Minute
	// troubleWait is the minimum time that Google requires before a retry after a 500 or
	// 503 response.
	troubleWait = 10 * time.Second
)

// responseRules classifies FCM responses. The first matching row applies, and channels.ClassifyStatus
// handles the rest. An [appleError] can override the row. Codes and delays follow Google's documentation:
// https://firebase.google.com/docs/reference/fcm/rest/v1/ErrorCode
// https://firebase.google.com/docs/cloud-messaging/scale-fcm#handling-retries
var responseRules = [...]responseRule{
	// FCM accepted the push. That does not guarantee that the device displays it.
	{200, "", sent, notifier.ReasonNone, 0},

	// An oversized payload, reserved key or invalid TTL. A retry cannot succeed.
	{400, "INVALID_ARGUMENT", rejected, notifier.ReasonRefused, 0},
	// The registration token is invalid.
	{400, badToken, dead, notifier.ReasonInvalidAddress, 0},

	// The project's APNs key or Web Push certificate is invalid. Deliveries to those
	// platforms wait until it is fixed; Android is unaffected.
	{401, thirdParty, notSent, notifier.ReasonBadCredentials, 0},
	// The access token is no longer valid. Sender.callSDK discards it, so that a retry uses a new one.
	{401, "", notSent, notifier.ReasonBadCredentials, 0},

	// The device token belongs to another Firebase project. The address is not added to
	// the suppression list, because it may work with that project's account.
	{403, "SENDER_ID_MISMATCH", rejected, notifier.ReasonForbiddenAddress, 0},
	// The service account lacks permission, or the API is disabled.
	{403, "", notSent, notifier.ReasonBadCredentials, 0},

	// The app was uninstalled, or the device has a new device token.
	{404, "UNREGISTERED", dead, notifier.ReasonInvalidAddress, 0},
	// A 404 without the code UNREGISTERED means that the configured project ID or endpoint
	// is wrong.
	{404, "", notSent, notifier.ReasonBadCredentials, 0},
	// A billing problem, or a proxy that requires authentication.
	{402, "", notSent, notifier.ReasonBadCredentials, 0},
	{407, "", notSent, notifier.ReasonBadCredentials, 0},

	// A project or device quota was exceeded.
	{429, "QUOTA_EXCEEDED", notSent, notifier.ReasonThrottled, 0},
	{429, "", notSent, notifier.ReasonThrottled, 0},

	// An internal error can occur after the message was accepted.
	{500, "", unknown, notifier.ReasonProviderError, troubleWait},
	// FCM is known to deliver some messages despite returning 503.
	// https://github.com/firebase/firebase-admin-node/issues/1248
	{503, "", unknown, notifier.ReasonProviderError, troubleWait},
}

func findRule(status int, code string) responseRule {
	for _, a := range responseRules {
		if a.status == status && (a.code == code || a.code == "") {
			return a
		}
	}
	rule := responseRule{status: status}
	rule.outcome, rule.reason = channels.ClassifyStatus(status)
	if rule.outcome == unknown && status != http.StatusRequestTimeout {
		rule.wait = troubleWait
	}
	return rule
}

type reply struct {
	Name  string `json:"name"`
	Error struct {
		Message string `json:"message"`
		Status  string `json:"status"`
		Details []struct {
			Type      string `json:"@type"`
			ErrorCode string `json:"errorCode"`
			// StatusCode and Reason are the response of APNs.
			StatusCode int    `json:"statusCode"`
			Reason     string `json:"reason"`
			Violations []struct {
				Field string `json:"field"`
			} `json:"fieldViolations"`
			// Exceeded lists the quotas that the request exceeded.
			Exceeded []struct {
				Subject     string `json:"subject"`
				Description string `json:"description"`
			} `json:"violations"`
		} `json:"details"`
	} `json:"error"`
}

func isGoogleError(body []byte) bool {
	var r reply
	return json.Unmarshal(body, &r) == nil && (r.Error.Status != "" || r.errorCode() != "")
}

// errorCode returns the FCM error code in the response, or "" if there is none. For an
// INVALID_ARGUMENT error about the device address, it returns the more specific
// badToken.
func (r *reply) errorCode() string {
	code, aboutToken := "", strings.HasPrefix(r.Error.Message, "The registration token is not a valid FCM registration token")
	for _, d := range r.Error.Details {
		switch strings.TrimPrefix(d.Type, "type.googleapis.com/") {
		case "google.firebase.fcm.v1.FcmError":
			code = d.ErrorCode
		case "google.rpc.BadRequest":
			for _, v := range d.Violations {
				aboutToken = aboutToken || v.Field == "message.token" || v.Field == "message.fid"
			}
		}
	}
	if code == "INVALID_ARGUMENT" && aboutToken {
		return badToken
	}
	return code
}

// isPerTargetQuota reports whether the exceeded quota applies only to one device or one FCM
// topic (a group of subscribed devices). Any other quota is assumed to apply to the
// whole Firebase project.
// https://firebase.google.com/docs/cloud-messaging/throttling-and-quotas
func (r *reply) isPerTargetQuota() bool {
	for _, d := range r.Error.Details {
		for _, v := range d.Exceeded {
			if text := strings.ToLower(v.Subject + " " + v.Description); strings.Contains(text, "device") || strings.Contains(text, "topic") {
				return true
			}
		}
	}
	return false
}

// classifyResponse classifies a response and reports whether the access token was rejected. If
// the body cannot be parsed, only the status is used.
func classifyResponse(a *channels.Answer, now time.Time) (res channels.Result, unauthenticated bool) {
	var body reply
	if len(a.Body) > 0 && json.Unmarshal(a.Body, &body) != nil {
		body = reply{}
	}
	code := body.errorCode()
	row := findRule(a.Status, code)
	res.Outcome, res.Reason = row.outcome, row.reason
	// The provider rejects invalid messages with 400. Other statuses suggest a proxy
	// or routing problem, which may be transient.
	res.NotFinal = res.Reason == notifier.ReasonRefused && a.Status != http.StatusBadRequest
	words := []string{strconv.Itoa(a.Status), code, body.Error.Status}
	if code != "" {
		words = words[:2]
	}
	res.ProviderStatus = channels.ShortStatus(strings.Join(slices.DeleteFunc(words, func(s string) bool { return s == "" }), " "))
	res.ProviderID = channels.ShortStatus(body.Name)
	asked, ok := channels.ParseRetryAfter(a.Header.Get("Retry-After"), now)
	res.RetryAfter = max(asked, row.wait)
	if !ok && a.Status == http.StatusTooManyRequests {
		res.RetryAfter = quotaWait
	}
	res.AccountWide = a.Status == http.StatusTooManyRequests && !body.isPerTargetQuota()
	res.Congested = res.AccountWide
	res.Routine = a.Status == http.StatusTooManyRequests && !res.AccountWide
	res.AddressOnly = res.Routine || row.code == thirdParty
	if apple, ok := body.findAppleError(); ok {
		return apple.refine(res, a.Status), false
	}
	return res, a.Status == http.StatusUnauthorized && row.code == ""
}
