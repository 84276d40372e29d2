package channelstest

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/simulate"
)

// describeCase returns the subtest name for a case: its fault and the expected result.
func describeCase(c Case) string {
	result := describeResult(c.Want)
	if c.Also != nil && c.Also.Outcome != c.Want.Outcome {
		result += " or " + describeResult(*c.Also)
	}
	// A slash would start another level of subtests.
	return strings.ReplaceAll("if "+cmp.Or(describeFault(c.Fault), c.Name)+", "+result, "/", " ")
}

func describeResult(r channels.Result) string {
	switch r.Outcome {
	case notifier.OutcomeSent:
		return "the message counts as sent"
	case notifier.OutcomeNotSent:
		return "the message counts as not sent and is safe to retry"
	case notifier.OutcomeRejected:
		return "the message counts as rejected"
	case notifier.OutcomeInvalidAddress:
		return "the address counts as invalid"
	case notifier.OutcomeUnknown:
	}
	return "the outcome is unknown"
}

// describeFault returns the situation that f simulates, or "" if it has no description.
func describeFault(f simulate.Fault) string {
	switch {
	case f.Kind == simulate.FaultStatus:
		return "the provider responds with " + describeResponse(f)
	case f.Kind == simulate.FaultReply:
		return fmt.Sprintf("the SMTP server answers %s with %s", map[string]string{
			simulate.StageConnect: "a new connection",
			simulate.StageAuth:    "AUTH",
			simulate.StageMail:    "MAIL FROM",
			simulate.StageRcpt:    "RCPT TO",
			simulate.StageData:    "DATA",
			simulate.StageDot:     "the end of the message",
		}[f.Stage], describeResponse(f))
	case f.Kind == simulate.FaultRSTStream:
		return "the provider resets the HTTP2 stream with " + f.Code
	case f.Kind == simulate.FaultGoAway:
		return map[string]string{
			simulate.GoAwayProcessed:   "the provider disconnects after an HTTP2 GOAWAY that lists the request as possibly processed",
			simulate.GoAwayUnprocessed: "a graceful HTTP2 GOAWAY lists the request as not processed",
			simulate.GoAwayError:       "an HTTP2 GOAWAY with an error code lists the request as not processed",
		}[f.Code]
	case f.Kind == simulate.FaultDeadToken && f.Reason == "30005":
		return "the provider accepts an SMS and reports the invalid number only in a later receipt"
	}
	return map[simulate.FaultKind]string{
		simulate.FaultDelay:           "the provider accepts the message",
		simulate.FaultHang:            "the provider never responds",
		simulate.FaultDropReply:       "the connection closes after the request without a response",
		simulate.FaultDropBefore:      "the connection closes before the provider has read the request",
		simulate.FaultTruncate:        "the provider's success response is truncated",
		simulate.FaultCutHeaders:      "the connection closes in the middle of the response headers",
		simulate.FaultMalformed:       "the response is not valid HTTP",
		simulate.FaultDeadToken:       "the provider responds with its error for a nonexistent address",
		simulate.FaultRedirect:        "the provider responds with a 307 redirect",
		simulate.FaultCloseBeforeDot:  "the SMTP server disconnects in the middle of the message",
		simulate.FaultCloseAfterDot:   "the SMTP server disconnects after the whole message without a reply",
		simulate.FaultAcceptThenClose: "the SMTP server accepts the message and then disconnects",
		simulate.FaultSlowDot:         "the SMTP server accepts the message after a delay",
		simulate.FaultTerse:           "the SMTP server's replies are status codes without text",
	}[f.Kind]
}

func describeResponse(f simulate.Fault) string {
	s := fmt.Sprint("status ", f.Status)
	switch {
	case f.HTML:
		s += " and an HTML page"
	case f.Reason == "":
	case f.Kind == simulate.FaultReply:
		s += " and the text '" + f.Reason + "'"
	case strings.Trim(f.Reason, "0123456789") == "":
		s += " and its own error number " + f.Reason + " in the body"
	default:
		s += " and the error '" + f.Reason + "' in the body"
	}
	switch {
	case strings.HasSuffix(f.RetryAfter, "GMT"):
		s += " and a Retry-After date"
	case f.RetryAfter != "":
		s += " and Retry-After " + f.RetryAfter
	}
	if f.Effect != nil && *f.Effect {
		s += " although it delivered the message"
	}
	return s
}
