package channeltable

import (
	"slices"
	"strings"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// HeadersField holds the custom headers of an email template.
var HeadersField = TemplateField{"headers", HoldsObject}

// HeaderName matches the subset of email header names (RFC 5322 section 2.2) that providers use.
var HeaderName = lazyregexp.New(`^[A-Za-z][A-Za-z0-9_-]{0,75}$`)

// ReservedHeaders lists, in lower case, the email headers that cannot be configured.
var ReservedHeaders = []string{"from", "to", "cc", "bcc", "sender", "reply-to", "subject", "date", "message-id", "references", "in-reply-to", "received",
	"return-path", "dkim-signature", "list-id", "list-unsubscribe", "list-unsubscribe-post", "x-delivery", "x-attempt", "auto-submitted",
	"mime-version", "content-type", "content-transfer-encoding", "content-disposition"}

// HeaderProblem describes why an email template cannot set a header, or returns "" if it can.
func HeaderProblem(name string) string {
	switch lower := strings.ToLower(name); {
	case !HeaderName.MatchString(name):
		return "invalid header name: use up to 76 letters, digits, hyphens and underscores, such as X-Order-Id"
	case lower == "to" || lower == "cc" || lower == "bcc":
		return "this header is reserved; set the role of an email address in the request instead"
	case slices.Contains(ReservedHeaders, lower), strings.HasPrefix(lower, "resent-"), strings.HasPrefix(lower, "content-") && lower != "content-language":
		return "this header is reserved; use another name, such as X-Order-Id"
	}
	return ""
}
