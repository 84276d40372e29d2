package api

import (
	"net/http"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

const deliveryPath = "/v1/deliveries/"

// resolveResponse is a delivery after a manual resolution. An unknown delivery that is resolved as
// not sent keeps its state, but becomes redrivable.
type resolveResponse struct {
	*notifier.DeliveryState
	Redrivable bool `json:"redrivable"`
	// Redriven is the new delivery, if the request also included a redrive.
	Redriven *notifier.DeliveryState `json:"redriven,omitempty"`
	DryRun   bool                    `json:"dry_run,omitzero"`
}

func deliveryIDFromPath(r *http.Request) string {
	id, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, deliveryPath), "/")
	return id
}

// resolveDelivery serves POST /v1/deliveries/{id}/resolve.
func (h *handler) resolveDelivery(w *recorder, r *http.Request) error {
	who, o, err := h.readAction(w, r, calls.Resolve, "sent", "why", "force", "redrive", "expires_at", "dry_run")
	if err != nil {
		return err
	}
	got, err := h.svc.Resolve(r.Context(), who, deliveryIDFromPath(r), &o)
	if err != nil {
		return err
	}
	return writeActionResult(w, got.Already, &resolveResponse{got.Delivery, got.Redrivable, got.Redriven, o.DryRun})
}

// writeActionResult responds with out. already is true if an earlier request had applied the same action.
func writeActionResult(w *recorder, already bool, out any) error {
	if already {
		w.Header().Set("Idempotent-Replayed", "true")
	}
	return writeJSON(w, http.StatusOK, out)
}

// serveBulkResolve serves POST /v1/resolutions.
func (h *handler) serveBulkResolve(w *recorder, r *http.Request) error {
	who, o, err := h.readAction(w, r, calls.Resolve, "filter", "everyone", "sent", "why", "force", "redrive", "expires_at", "include_redrives_before", "cursor", "dry_run")
	if err != nil {
		return err
	}
	got, err := h.svc.ResolveAll(r.Context(), who, &o)
	if err != nil {
		return err
	}
	addWarnings(w, h.svc.RedriveWarnings(r.Context(), who, &o))
	return writeJSON(w, http.StatusOK, &struct {
		Resolved int `json:"resolved"`
		Redriven int `json:"redriven"`
		bulkResponse
	}{got.Done, got.Redriven, newBulkResponse(&got, &o)})
}
