package api

import (
	"net/http"

	"github.com/notifier/notifier/internal/ingress/calls"
)

// listTypes serves GET /v1/types.
func (h *handler) listTypes(w *recorder, r *http.Request) error {
	who, err := h.authorizeQuery(r, calls.Send)
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, &struct {
		Types []calls.MessageType `json:"types"`
	}{h.svc.Types(who)})
}
