package api

import (
	"net/http"

	"github.com/notifier/notifier/internal/ingress/calls"
)

// listKeys serves GET /v1/keys.
func (h *handler) listKeys(w *recorder, r *http.Request) error {
	if _, err := h.authorizeQuery(r, calls.ReadMetrics); err != nil {
		return err
	}
	keys, err := h.svc.KeyUses(r.Context())
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, map[string][]calls.KeyUse{"keys": keys})
}
