package phrase

import "regexp"

var statusCode = regexp.MustCompile(`^\d{3}(?:[ -]\d\.\d{1,3}\.\d{1,3})?\b`)

// StatusCode returns the HTTP or SMTP status code that starts a provider's response, or "".
func StatusCode(response string) string { return statusCode.FindString(response) }

// WithoutText reduces a provider's response to its status code, because the rest can quote a message.
func WithoutText(response string) string {
	if code := StatusCode(response); code != "" || response == "" {
		return code
	}
	return "no status code"
}
