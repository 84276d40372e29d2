package dashboard

import (
	"log/slog"
	"net/http"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

func invalidFieldError(field, message string) error {
	return &notifier.Error{Code: notifier.CodeInvalid, Field: field, Message: message}
}

// reportError logs and counts a server-side error, and returns the form of err that is safe to display.
func (d *Dashboard) reportError(r *http.Request, err error) *notifier.Error {
	e := calls.PublicError(err)
	if calls.IsServerError(e.Code) && r.Context().Err() == nil {
		d.log.LogAttrs(r.Context(), calls.LogLevel(e.Code), "dashboard request failed", slog.String("code", string(e.Code)), slog.Any("error", err))
		d.desk.RecordFailure(calls.SourceDashboard, err)
	}
	return e
}

// sectionError returns the text that replaces a section whose query failed, or "" if err is nil.
func (d *Dashboard) sectionError(v *request, err error) string {
	if err == nil {
		return ""
	}
	return errorText(d.reportError(v.Request, err))
}

// errorText formats an error as a sentence that names the invalid field.
func errorText(e *notifier.Error) string {
	if e.Code == notifier.CodeInternal {
		return "Internal error. See the server log for details."
	}
	switch field := strings.TrimPrefix(e.Field, "filter."); field {
	case "", "id", "path", "Authorization", "Host":
		return formatSentence(e.Message)
	case "why", "evidence":
		return formatSentence("note: " + e.Message) // the label of both fields
	default:
		return formatSentence(field + ": " + e.Message)
	}
}

func httpStatusOf(e *notifier.Error) int {
	status, _ := calls.StatusOf(e.Code)
	return status
}
