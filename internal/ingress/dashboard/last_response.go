package dashboard

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/reach"
	"github.com/notifier/notifier/internal/storage/waitreason"
	"github.com/notifier/notifier/internal/text/lazyregexp"
	"github.com/notifier/notifier/internal/text/phrase"
)

// lastResponse is the latest response to a delivery, or the error that prevented one.
type lastResponse struct {
	Label string
	At    time.Time
	Tone  string
	// Text has its addresses masked.
	Text string
	// Explanation translates a carrier's error code.
	Explanation string
	// failure describes a failed attempt as a headline. It never quotes Text, which a third party wrote.
	failure string
}

// findLastResponse returns the receipt that decided d's state, or else the result of its last request. It returns the
// zero value if there is neither.
func findLastResponse(d *notifier.DeliveryState) lastResponse {
	for _, r := range slices.Backward(d.Receipts) {
		if r.State == d.State && !r.Complaint {
			return receiptResponse(d, &r)
		}
	}
	for _, a := range slices.Backward(d.Attempts) {
		accepted := a.Outcome == notifier.OutcomeSent.String()
		failed := !accepted && a.Outcome != "" && !slices.Contains(internalReasons, a.Reason)
		if accepted || failed && !d.Arrived() {
			return attemptResponse(d, &a)
		}
	}
	return lastResponse{}
}

func receiptResponse(d *notifier.DeliveryState, r *notifier.ReceiptView) lastResponse {
	last := lastResponse{Label: "Receipt", At: r.At, Tone: stateClass(r.State), Text: maskAddresses(r.ProviderStatus)}
	if d.Channel == notifier.ChannelSMS {
		last.Explanation = phrase.CarrierError(r.ProviderStatus)
	}
	return last
}

func attemptResponse(d *notifier.DeliveryState, a *notifier.AttemptView) lastResponse {
	last := lastResponse{Label: "Last response", Tone: "good", Text: maskAddresses(a.ProviderStatus)}
	if at := cmp.Or(a.FinishedAt, a.StartedAt); at != nil {
		last.At = *at
	}
	if a.Outcome == notifier.OutcomeSent.String() {
		return last
	}
	last.Tone = "bad"
	last.failure = capitalize(describeFailedAttempt(d, a))
	if phrase.StatusCode(a.ProviderStatus) == "" {
		last.Label = "Last error"
	}
	return last
}

// describeFailedAttempt states how an attempt failed, or returns "" if that adds nothing to d's reason.
func describeFailedAttempt(d *notifier.DeliveryState, a *notifier.AttemptView) string {
	provider := providerOf(d, a)
	code := phrase.StatusCode(a.ProviderStatus)
	switch {
	case code != "" && strings.Contains(a.ProviderStatus, " from a proxy,"):
		return "a proxy returned " + code
	case strings.HasPrefix(code, "2"):
		return provider + " returned " + code + ", but did not report success"
	case code != "":
		return provider + " returned " + code
	case a.Reason == d.Reason:
		return ""
	case hasCertificateError(a):
		return "the TLS certificate of " + provider + " could not be verified"
	case a.Reason == notifier.ReasonUnreachable:
		return provider + " could not be reached"
	case a.Reason == notifier.ReasonTimeOut:
		return provider + " did not respond in time"
	case a.Reason == notifier.ReasonReplyLost:
		return "the connection closed before " + provider + " responded"
	}
	return ""
}

// certificateError matches the errors of crypto/tls and crypto/x509, and the hints that the SMTP sender puts before them.
var certificateError = lazyregexp.New(`failed to verify certificate|x509: |set ca_file`)

// hasCertificateError reports whether an attempt failed on the server's certificate. Only the error's text is stored.
func hasCertificateError(a *notifier.AttemptView) bool {
	return a.Reason == notifier.ReasonUnreachable && certificateError.MatchString(a.ProviderStatus)
}

// failureReasons are the reasons with which a delivery ends because its requests failed.
var failureReasons = []notifier.Reason{
	notifier.ReasonProviderError, notifier.ReasonUnknownsUsed, notifier.ReasonAttemptsUsed, notifier.ReasonTooLate,
	notifier.ReasonInvalidAddress, notifier.ReasonForbiddenAddress, notifier.ReasonBadContent, notifier.ReasonRefused,
}

// failureHeadline states the response that keeps a webhook from arriving, which its receiver's owner needs. It returns
// "" for other channels, or if a later event matters more, such as a pause, a cancellation or a resolution.
func failureHeadline(d *notifier.DeliveryState) string {
	handled := d.Resent() || reach.Has(d, notifier.ActNotSent)
	failed := waitreason.Failure.Has(d.Reason) || slices.Contains(failureReasons, d.Reason)
	if d.Channel != notifier.ChannelWebhook || handled || !failed {
		return ""
	}
	return findLastResponse(d).failure
}
