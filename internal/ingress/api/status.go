package api

import (
	"net/http"
	"strings"
)

// serveStatusz reports whether messages are arriving. Uptime monitors judge by the status code alone. A problem gets
// 424, because a proxy may remove a node that returns a 5xx, and the fault is usually a provider's.
func (h *handler) serveStatusz(w *recorder, r *http.Request) error {
	lines, complete := h.svc.Status(r.Context(), h.optionalCaller(r))
	code := http.StatusFailedDependency
	switch {
	case len(lines) > 0:
	case complete:
		code = http.StatusOK
		lines = []string{"ok"}
	default:
		code = http.StatusServiceUnavailable
	}
	if !complete {
		lines = append(lines, "The status check did not finish; see the server log")
	}
	writeResponse(w, code, "text/plain; charset=utf-8", []byte(strings.Join(lines, "\n")+"\n"))
	return nil
}
