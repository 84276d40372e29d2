package channels

import (
	"net/http"

	"github.com/notifier/notifier"
)

// mayBeProxy reports whether the account's endpoint may be an HTTP proxy, which can
// forward a request to the provider and still return an error.
func (c AccountConfig) mayBeProxy() bool { return c.Endpoint != "" && !c.TrustEndpoint }

// VerifyRejection handles error responses that a proxy may have generated after
// forwarding the request to the provider. For such a response, it changes a not-sent
// or invalid-address result to unknown. Other results are returned unchanged.
// fromProvider reports whether a response body is in the provider's error format.
//
// Only 403, 404 and 406 are affected. A firewall can replace the provider's response
// with 403 or 406, and nginx returns 404 instead of 502 when its error page is
// missing. Proxies apply authentication and rate limits before forwarding, so 401,
// 402, 407, 425 and 429 still prove that nothing was sent.
func (c AccountConfig) VerifyRejection(res Result, a *Answer, fromProvider func(body []byte) bool) Result {
	undelivered := res.Outcome == notifier.OutcomeNotSent || res.Outcome == notifier.OutcomeInvalidAddress
	if a == nil || !undelivered || !c.mayBeProxy() {
		return res
	}
	ambiguous := a.Status == http.StatusForbidden || a.Status == http.StatusNotFound || a.Status == http.StatusNotAcceptable
	if !ambiguous || fromProvider(a.Body) {
		return res
	}
	return Result{
		Outcome: notifier.OutcomeUnknown, Reason: notifier.ReasonProviderError, RetryAfter: res.RetryAfter,
		ProviderStatus: ShortStatus(res.ProviderStatus + " from a proxy, which may have forwarded the request"),
	}
}

// ClassifyUnlisted classifies a response that no table lists, but whose body is in the provider's own error format.
// A 4xx then shows that the provider did not accept the message, so it is retried with backoff.
//
// The outcome is unknown if the endpoint may be a proxy, whose errors can resemble the provider's. It is also unknown
// for 408 and 499, which report an interrupted request, and for 409, which can report an earlier copy.
func (c AccountConfig) ClassifyUnlisted(status int) Result {
	const clientClosedRequest = 499
	if c.mayBeProxy() || status/100 != 4 || status == http.StatusRequestTimeout || status == http.StatusConflict || status == clientClosedRequest {
		return Result{Reason: notifier.ReasonProviderError}
	}
	return Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonThrottled, AddressOnly: true, Unlisted: true}
}
