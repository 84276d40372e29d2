package api

import (
	"net/http"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// redriveDelivery serves POST /v1/deliveries/{id}/redrive.
func (h *handler) redriveDelivery(w *recorder, r *http.Request) error {
	who, o, err := h.readAction(w, r, calls.Redrive, "expires_at", "why", "dry_run")
	if err != nil {
		return err
	}
	d, already, err := h.svc.Redrive(r.Context(), who, deliveryIDFromPath(r), &o)
	if err != nil {
		return err
	}
	return writeActionResult(w, already, &struct {
		*notifier.DeliveryState
		DryRun bool `json:"dry_run,omitzero"`
	}{d, o.DryRun})
}

// serveBulkRedrive serves POST /v1/redrives.
func (h *handler) serveBulkRedrive(w *recorder, r *http.Request) error {
	who, o, err := h.readAction(w, r, calls.Redrive, "filter", "everyone", "expires_at", "why", "include_redrives_before", "cursor", "dry_run")
	if err != nil {
		return err
	}
	got, err := h.svc.RedriveAll(r.Context(), who, &o)
	if err != nil {
		return err
	}
	addWarnings(w, h.svc.RedriveWarnings(r.Context(), who, &o))
	return writeJSON(w, http.StatusOK, &struct {
		Redriven int `json:"redriven"`
		bulkResponse
	}{got.Done, newBulkResponse(&got, &o)})
}
