package api

import (
	"net/http"

	"github.com/notifier/notifier/internal/ingress/calls"
)

// listEvents serves GET /v1/events.
func (h *handler) listEvents(w *recorder, r *http.Request) error {
	q, allowed := r.URL.Query(), []string{"cursor", "limit"}
	who, err := h.authorizeQuery(r, calls.ReadEvents, allowed...)
	if err != nil {
		return err
	}
	if err := rejectRepeated(q, allowed); err != nil {
		return err
	}
	page, err := h.svc.Events(r.Context(), who, q.Get("cursor"), limitParameter(q))
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, &page)
}
