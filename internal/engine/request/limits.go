package request

import (
	"fmt"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/timestamp"
)

// Length limits in bytes, for values that are stored, logged or indexed. Channels have their own
// limits for addresses and content.
const (
	MaxType      = 128
	MaxRecipient = 255
	// MaxLabel applies to configured names, such as those of accounts.
	MaxLabel    = 128
	maxLocale   = 35
	maxTimeZone = 64
)

// Check enforces the limits that do not depend on the caller or the configuration. Each API calls
// it after decoding. It does not check the idempotency key, which may come from a header; see
// notifier.CheckKey.
//
// If several fields are invalid, it reports the first in the order of the manual. A missing type or
// recipient is reported last.
func Check(req *notifier.Request) error {
	if problem := TextProblem(req.Type, MaxType); problem != "" {
		return invalidField("type", problem)
	}
	if problem := TextProblem(req.Recipient, MaxRecipient); problem != "" {
		return invalidField("recipient", problem)
	}
	if err := checkTo(req.To); err != nil {
		return err
	}
	if at, problem := objectProblem(req.Data, 2); problem != "" { // the request itself is the first level
		return invalidField(Truncate("data"+at), problem)
	}
	if problem := localeProblem(req.Locale); problem != "" {
		return invalidField("locale", problem)
	}
	for _, t := range [...]struct {
		field string
		at    time.Time
	}{{"send_at", req.SendAt}, {"expires_at", req.ExpiresAt}, {"created_at", req.CreatedAt}} {
		if problem := TimeProblem(t.at); problem != "" && !t.at.IsZero() {
			return invalidField(t.field, problem)
		}
	}
	if err := checkEntity(req); err != nil {
		return err
	}
	if problem := TextProblem(req.TimeZone, maxTimeZone); problem != "" {
		return invalidField("time_zone", problem)
	}
	if err := checkFiles(req.Attachments); err != nil {
		return err
	}
	switch {
	case req.Type == "":
		return invalidField("type", "type is required; use the name of a policy, which GET /v1/types lists")
	case req.Recipient == "":
		return invalidField("recipient", "recipient is required; use your application's id for the user, such as u_42")
	}
	return nil
}

func invalidField(field, problem string) error {
	return &notifier.Error{Code: notifier.CodeInvalid, Field: field, Message: problem}
}

// notUTF8 describes text that Postgres cannot store.
const notUTF8 = "is not valid UTF-8"

// TextProblem returns a description of the problem if s is not UTF-8, exceeds limit bytes or has
// control characters. Otherwise it returns "".
func TextProblem(s string, limit int) string {
	if !utf8.ValidString(s) {
		return notUTF8
	}
	if len(s) > limit {
		return fmt.Sprintf("has %d bytes; at most %d are allowed", len(s), limit)
	}
	if at := strings.IndexFunc(s, unicode.IsControl); at >= 0 {
		return fmt.Sprintf("has a control character (%U at byte %d); remove it", []rune(s[at:])[0], at)
	}
	return ""
}

// TimeProblem returns a description of the problem if t is out of range, or "". The range fits in a
// 64-bit count of nanoseconds.
func TimeProblem(t time.Time) string {
	if year := t.UTC().Year(); year < 2000 || year > 2199 {
		return "must be within the years 2000 to 2199"
	}
	return ""
}

// localeProblem describes why s is not a locale, or returns "". It accepts any platform's spelling, but no file path.
func localeProblem(s string) string {
	if problem := TextProblem(s, maxLocale); problem != "" {
		return problem
	}
	for _, c := range []byte(s) {
		if (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') && (c < '0' || c > '9') && !strings.ContainsRune("-_.@#=;", rune(c)) {
			return "must be letters and digits separated by hyphens or underscores, such as fr-CA or fr_CA"
		}
	}
	return ""
}

func checkTimeZone(name string) error {
	if name == "" {
		return nil
	}
	if _, err := timestamp.Zone(name); err != nil {
		return invalidField("time_zone", err.Error())
	}
	return nil
}
