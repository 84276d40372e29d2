package fcm

import (
	"fmt"
	"net/http"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/provider/apnsreply"
	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// appleError is the response of APNs to a push that FCM forwarded to an Apple device.
type appleError struct {
	status int
	name   string
}

// appleErrorName matches the names of Apple's errors. Other text could quote the request, and is not stored.
var appleErrorName = lazyregexp.New(`^[A-Za-z]{1,40}$`)

// findAppleError returns the APNs error in the details of an FCM error, if there is one.
func (r *reply) findAppleError() (appleError, bool) {
	for _, d := range r.Error.Details {
		if d.Type == "type.googleapis.com/google.firebase.fcm.v1.ApnsError" && d.StatusCode >= http.StatusBadRequest {
			return appleError{status: d.StatusCode, name: appleErrorName.FindString(d.Reason)}, true
		}
	}
	return appleError{}, false
}

// refine returns res, the result of an FCM error with the given HTTP status, as corrected by Apple's error. FCM's
// own code is too coarse: INVALID_ARGUMENT covers an uninstalled app, a wrong environment and an invalid message.
func (e appleError) refine(res channels.Result, status int) channels.Result {
	res.ProviderStatus = channels.ShortStatus(fmt.Sprintf("%s APNs %d %s", res.ProviderStatus, e.status, e.name))
	if res.Outcome == sent || res.Outcome == unknown {
		return res // Apple's error does not prove that FCM has given up on the push
	}
	outcome, reason := apnsreply.Classify(e.status, e.name)
	if reason == notifier.ReasonRefused && status != http.StatusBadRequest {
		return res // FCM's code is the more specific one
	}
	refined := channels.Result{Outcome: outcome, Reason: reason, ProviderStatus: res.ProviderStatus, RetryAfter: res.RetryAfter}
	if outcome == unknown {
		refined.RetryAfter = max(res.RetryAfter, troubleWait)
	}
	// Android devices and browsers share the account, and must not wait for Apple.
	refined.AddressOnly = outcome == notSent || outcome == unknown
	refined.Routine = outcome == notSent && e.name == apnsreply.TooManyRequests
	return refined
}
