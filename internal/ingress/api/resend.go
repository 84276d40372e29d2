package api

import (
	"net/http"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// resendDelivery serves POST /v1/deliveries/{id}/resend.
func (h *handler) resendDelivery(w *recorder, r *http.Request) error {
	who, o, err := h.readAction(w, r, calls.Redrive, "key", "address", "why", "dry_run")
	if err != nil {
		return err
	}
	key, err := calls.OptionalKey(r.Header.Values(calls.KeyHeader), o.Key)
	if err != nil {
		return err
	}
	acc, err := h.svc.Resend(r.Context(), who, deliveryIDFromPath(r), calls.ResendParams{Key: key, Address: o.Address, Why: o.Why, DryRun: o.DryRun})
	switch {
	case err != nil:
		return err
	case o.DryRun:
		return writeJSON(w, http.StatusOK, &struct {
			*notifier.Notification
			DryRun bool `json:"dry_run"`
		}{acc.Fresh, true})
	}
	return h.writeAccepted(w, r, who, acc)
}
