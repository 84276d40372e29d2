package api

import "net/http"

// events serves GET /v1/events.
func (h *handler) events(w *recorder, r *http.Request) error {
	who, err := h.authorize(r, ScopeEvents)
	if err != nil {
		return err
	}
	q, allowed := r.URL.Query(), []string{"cursor", "limit"}
	if err := checkQuery(r, allowed, nil); err != nil {
		return err
	}
	if err := once(q, allowed); err != nil {
		return err
	}
	page, err := h.desk.Events(r.Context(), who, q.Get("cursor"), limitOf(q))
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, &page)
}
