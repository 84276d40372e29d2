package phrase

import (
	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/lazyregexp"
)

var statusCode = lazyregexp.New(`^\d{3}(?:[ -]\d\.\d{1,3}\.\d{1,3})?\b`)

// These patterns capture the status and the error codes that start an SMS response or receipt. The codes come from a
// field of their own, and are shorter than a phone number. What follows them is matched too, so that a number which
// starts a sentence is not taken for a code.
var (
	// smsResponseCodes matches "400 21408: TEXT", and a channel's note as in "422 40306,40310 with mixed results".
	smsResponseCodes = lazyregexp.New(`^(\d{3} \d{1,6}(?:,\d{1,6})*)(?:$|: | (?:matches|with|without|from) )`)
	// smsReceiptCodes matches "undelivered 30034".
	smsReceiptCodes = lazyregexp.New(`^([A-Za-z_,-]+ \d{1,6}(?:,\d{1,6})*)$`)
)

// StatusCode returns the HTTP or SMTP status code that starts a provider's response, or "".
func StatusCode(response string) string { return statusCode.FindString(response) }

// NoStatusCode is the result of WithoutText for an error or a response that has no code.
const NoStatusCode = "no status code"

// WithoutText reduces a provider's response or receipt to its status code, because the rest can quote a message. For
// an SMS, it also keeps the provider's numeric error codes. It is idempotent.
func WithoutText(ch notifier.Channel, response string) string {
	if ch == notifier.ChannelSMS {
		for _, codes := range []*lazyregexp.Regexp{smsResponseCodes, smsReceiptCodes} {
			if m := codes.FindStringSubmatch(response); m != nil {
				return m[1]
			}
		}
	}
	if code := StatusCode(response); code != "" || response == "" {
		return code
	}
	return NoStatusCode
}
