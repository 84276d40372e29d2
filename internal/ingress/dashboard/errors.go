package dashboard

import (
	"log/slog"
	"net/http"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/storage/ledger"
)

func invalidFieldError(field, message string) error {
	return &notifier.Error{Code: notifier.CodeInvalid, Field: field, Message: message}
}

// reportError logs and counts a server-side error, and returns the form of err that is safe to display.
func (d *Dashboard) reportError(r *http.Request, err error) *notifier.Error {
	e := calls.PublicError(err)
	if calls.IsServerError(e.Code) && r.Context().Err() == nil {
		d.log.LogAttrs(r.Context(), calls.LogLevel(e.Code), "dashboard request failed", slog.String("code", string(e.Code)), slog.Any("error", err))
		d.calls.RecordFailure(calls.SourceDashboard, err)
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
	case "", "id", "path", "Authorization", "Host", "sent", "force", "expires_at": // no control has such a name
		return formatSentence(nameControls(e.Message))
	case "why", "evidence":
		return formatSentence("note: " + e.Message) // the label of both fields
	default:
		return formatSentence(field + ": " + e.Message)
	}
}

// nameControls replaces the name of an API parameter in a message with the label of its control.
func nameControls(message string) string {
	return strings.Replace(message, ledger.UseForce, "select “Resolve now”", 1)
}

func httpStatusOf(e *notifier.Error) int {
	status, _ := calls.StatusOf(e.Code)
	return status
}
