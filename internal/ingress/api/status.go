package api

import (
	"net/http"
	"strings"

	"github.com/notifier/notifier/internal/engine/status"
)

// serveStatusz reports whether messages are arriving. Uptime monitors judge by the status code alone. A problem gets
// 424, because a proxy may remove a node that returns a 5xx, and the fault is usually a provider's.
func (h *handler) serveStatusz(w *recorder, r *http.Request) error {
	alarms := status.Alarms(h.svc.AwaitProblems(r.Context(), h.optionalCaller(r)))
	code, lines := http.StatusFailedDependency, status.Lines(alarms)
	switch {
	case len(alarms) == 0:
		code, lines = http.StatusOK, []string{"ok"}
	case len(alarms) == 1 && alarms[0].Kind == status.CheckFailed:
		code = http.StatusServiceUnavailable
	}
	writeResponse(w, code, "text/plain; charset=utf-8", []byte(strings.Join(lines, "\n")+"\n"))
	return nil
}
