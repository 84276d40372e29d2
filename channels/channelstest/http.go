package channelstest

import (
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/simulate"
)

// hangs is the attempt timeout in tests where the provider never responds. It is long
// enough for the request to reach the provider on a busy machine.
const hangs = 2 * time.Second

// Expected results shared by several channels.
var (
	lost     = channels.Result{Outcome: notifier.OutcomeUnknown, Reason: notifier.ReasonReplyLost}
	timedOut = channels.Result{Outcome: notifier.OutcomeUnknown, Reason: notifier.ReasonTimeOut}
	failed   = channels.Result{Outcome: notifier.OutcomeUnknown, Reason: notifier.ReasonProviderError}
	refused  = channels.Result{Outcome: notifier.OutcomeRejected, Reason: notifier.ReasonRefused, NotFinal: true}
	sent     = channels.Result{Outcome: notifier.OutcomeSent}
	unsent   = channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonUnreachable}
	unseen   = channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonUnreachable, Again: true}
)

func throttledResult(d time.Duration) channels.Result {
	return channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonThrottled, RetryAfter: d}
}

// Answer returns a case in which the provider responds with status. word is the
// provider's reason or error code, if any.
func Answer(status int, word string, want channels.Result) Case {
	return Case{
		Name: strings.TrimSpace(fmt.Sprint(status, " ", word)), Received: 1, Want: want,
		Fault: simulate.Fault{Kind: simulate.FaultStatus, Status: status, Reason: word},
	}
}

// HTTPCases returns the cases that apply to every HTTP channel.
func HTTPCases() []Case {
	inAnHour := time.Now().Add(time.Hour).UTC().Format(http.TimeFormat)
	return []Case{
		{Name: "no_fault", Fault: simulate.Fault{Kind: simulate.FaultDelay, Delay: time.Millisecond}, Want: sent, Received: 1},
		{Name: "reply_dropped", Fault: simulate.Fault{Kind: simulate.FaultDropReply}, Want: lost, Received: 1},
		// If the connection drops before the transport starts sending the body, the outcome is
		// not_sent. If it drops later, the outcome is unknown. The test accepts both.
		{Name: "dropped_before", Fault: simulate.Fault{Kind: simulate.FaultDropBefore}, Want: lost, Also: &unsent},
		{Name: "truncated", Fault: simulate.Fault{Kind: simulate.FaultTruncate}, Want: sent, Received: 1},
		{Name: "headers_cut", Fault: simulate.Fault{Kind: simulate.FaultCutHeaders}, Want: lost, Received: 1},
		{Name: "malformed", Fault: simulate.Fault{Kind: simulate.FaultMalformed}, Want: lost, Received: 1},
		{Name: "500", Fault: simulate.Fault{Kind: simulate.FaultStatus, Status: 500, Reason: "InternalServerError"}, Want: failed, Received: 1},
		{Name: "503_html", Fault: simulate.Fault{Kind: simulate.FaultStatus, Status: 503, HTML: true}, Want: failed, Received: 1},
		{Name: "429_seconds", Fault: simulate.Fault{Kind: simulate.FaultStatus, Status: 429, Reason: "TooManyRequests", RetryAfter: "7"},
			Want: throttledResult(7 * time.Second), Received: 1},
		{Name: "429_date", Fault: simulate.Fault{Kind: simulate.FaultStatus, Status: 429, HTML: true, RetryAfter: inAnHour},
			Want: throttledResult(time.Hour), Received: 1},
		{Name: "429_without", Fault: simulate.Fault{Kind: simulate.FaultStatus, Status: 429}, Want: throttledResult(0), Received: 1},
		{Name: "418_html", Fault: simulate.Fault{Kind: simulate.FaultStatus, Status: 418, HTML: true}, Want: refused, Received: 1},
		{Name: "307", Fault: simulate.Fault{Kind: simulate.FaultRedirect}, Want: refused, Received: 1},
		{Name: "308", Fault: simulate.Fault{Kind: simulate.FaultStatus, Status: 308}, Want: refused, Received: 1},
		{Name: "hang", Fault: simulate.Fault{Kind: simulate.FaultHang}, Want: timedOut, Received: 1, Timeout: hangs},
		{Name: "dead", Fault: simulate.Fault{Kind: simulate.FaultDeadToken}, Received: 1,
			Want: channels.Result{Outcome: notifier.OutcomeInvalidAddress, Reason: notifier.ReasonInvalidAddress}},
	}
}

// HTTP2Cases returns the cases for stream resets and GOAWAY (RFC 9113 sections 7
// and 6.8). The account under test must set TrustEndpoint.
func HTTP2Cases() []Case {
	cases := []Case{
		{Name: "goaway_processed", Fault: simulate.Fault{Kind: simulate.FaultGoAway, Code: simulate.GoAwayProcessed}, Want: lost, Received: 1},
		{Name: "goaway_unprocessed", Fault: simulate.Fault{Kind: simulate.FaultGoAway, Code: simulate.GoAwayUnprocessed}, Want: unseen, Received: 1},
		{Name: "goaway_error", Fault: simulate.Fault{Kind: simulate.FaultGoAway, Code: simulate.GoAwayError}, Want: unseen, Received: 1},
		{Name: "rst_REFUSED_STREAM", Fault: simulate.Fault{Kind: simulate.FaultRSTStream, Code: "REFUSED_STREAM"}, Want: unseen, Received: 1},
	}
	for _, code := range []string{"PROTOCOL_ERROR", "INTERNAL_ERROR", "CANCEL", "FLOW_CONTROL_ERROR", "ENHANCE_YOUR_CALM", "NO_ERROR", "HTTP_1_1_REQUIRED"} {
		cases = append(cases, Case{Name: "rst_" + code, Fault: simulate.Fault{Kind: simulate.FaultRSTStream, Code: code}, Want: lost, Received: 1})
	}
	return cases
}
