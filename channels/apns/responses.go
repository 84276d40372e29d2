package apns

import (
	"encoding/json"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/provider/apnsreply"
)

// needsNewConnection reports whether the connection must be replaced after res, which is the case
// after a credentials error or a server shutdown. APNs decides at a connection's first
// push which developer account and apps may use it. A credentials error therefore
// persists on that connection even after its cause is fixed.
// https://developer.apple.com/documentation/usernotifications/establishing-a-connection-to-apns
func needsNewConnection(res *channels.Result) bool {
	return res.Reason == notifier.ReasonBadCredentials || res.ProviderStatus == "503 Shutdown"
}

// classifyResponse converts an APNs response to a result and reports whether our authentication
// token has expired. If the body cannot be parsed, only the HTTP status is used.
func classifyResponse(a *channels.Answer, now time.Time) (res channels.Result, expired bool) {
	body := parseErrorBody(a.Body)
	res.Outcome, res.Reason = apnsreply.Classify(a.Status, body.Reason)
	// APNs always includes a reason, so a rejection without one comes from a proxy and
	// may be transient.
	res.NotFinal = res.Reason == notifier.ReasonRefused && a.Status != http.StatusBadRequest && body.Reason == ""
	res.ProviderStatus = strings.TrimSpace(strconv.Itoa(a.Status) + " " + body.Reason) // the caller redacts, then truncates it
	res.ProviderID = channels.ShortStatus(a.Header.Get("Apns-Id"))
	res.RetryAfter, _ = channels.ParseRetryAfter(a.Header.Get("Retry-After"), now)
	// A 429 delays the whole account only if our authentication token changed too often.
	// An ordinary 429 concerns a single device.
	res.AccountWide = a.Status == http.StatusTooManyRequests && body.Reason == apnsreply.TooManyTokenUpdates
	res.Routine = a.Status == http.StatusTooManyRequests && body.Reason == apnsreply.TooManyRequests
	res.AddressOnly = res.Routine
	if res.Outcome == notifier.OutcomeInvalidAddress && body.Timestamp > 0 {
		res.InvalidSince = time.UnixMilli(body.Timestamp)
	}
	return res, a.Status == http.StatusForbidden && body.Reason == apnsreply.ExpiredProviderToken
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
	var response errorBody
	if err := json.Unmarshal(body, &response); err != nil {
		return errorBody{}
	}
	return response
}
