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

// The longest values of a request, in bytes. What a channel can take is the
// channel's to say; these keep what is stored, logged and indexed in bounds.
const (
	MaxType      = 128
	MaxRecipient = 255
	// MaxLabel is for what people name in a configuration, such as accounts.
	MaxLabel    = 128
	maxLocale   = 35
	maxTimeZone = 64
)

// Check holds a request to the limits that are the same for every caller, type
// and installation. A door calls it once it has decoded a request, whatever the
// encoding. It leaves out the key, which notifier.CheckKey checks and which a door
// may have from elsewhere.
//
// Of several mistakes it names the first in the order in which fields are
// documented; that type or recipient is missing comes last.
func Check(req *notifier.Request) error {
	if problem := TextProblem(req.Type, MaxType); problem != "" {
		return invalid("type", problem)
	}
	if problem := TextProblem(req.Recipient, MaxRecipient); problem != "" {
		return invalid("recipient", problem)
	}
	if err := checkTo(req.To); err != nil {
		return err
	}
	if at, problem := objectProblem(req.Data, 2); problem != "" { // the request itself is the first level
		return invalid(Clip("data"+at), problem)
	}
	if problem := localeProblem(req.Locale); problem != "" {
		return invalid("locale", problem)
	}
	for _, t := range [...]struct {
		field string
		at    time.Time
	}{{"send_at", req.SendAt}, {"expires_at", req.ExpiresAt}, {"created_at", req.CreatedAt}} {
		if problem := TimeProblem(t.at); problem != "" && !t.at.IsZero() {
			return invalid(t.field, problem)
		}
	}
	if err := checkEntity(req); err != nil {
		return err
	}
	if problem := TextProblem(req.TimeZone, maxTimeZone); problem != "" {
		return invalid("time_zone", problem)
	}
	if err := checkFiles(req.Attachments); err != nil {
		return err
	}
	switch {
	case req.Type == "":
		return invalid("type", "type is required")
	case req.Recipient == "":
		return invalid("recipient", "recipient is required")
	}
	return nil
}

func invalid(field, problem string) error {
	return &notifier.Error{Code: notifier.CodeInvalid, Field: field, Message: problem}
}

// notUTF8 is what is wrong with a text that not every ledger can store.
const notUTF8 = "is not valid UTF-8"

// TextProblem says what is wrong with a text that may have so many bytes and no
// control characters; empty: nothing.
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

// TimeProblem says what is wrong with a time that was given; empty: nothing. A
// count of nanoseconds has no room for other years.
func TimeProblem(t time.Time) string {
	if year := t.UTC().Year(); year < 2000 || year > 2199 {
		return "must be within the years 2000 to 2199"
	}
	return ""
}

// localeProblem takes a locale as any platform writes it, and nothing that could be a path.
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

// checkTimeZone validates the optional time_zone field.
func checkTimeZone(name string) error {
	if name == "" {
		return nil
	}
	if _, err := timestamp.Zone(name); err != nil {
		return invalid("time_zone", err.Error())
	}
	return nil
}
