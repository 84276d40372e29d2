package api

import (
	"net/http"

	"github.com/notifier/notifier/internal/ingress/calls"
)

// cancelByID serves DELETE /v1/notifications/{id}.
func (h *handler) cancelByID(w *recorder, r *http.Request) error {
	who, err := h.authorize(r, calls.Cancel)
	if err != nil {
		return err
	}
	id, why, err := parseDeleteRequest(r, "/v1/notifications/", "why", "dry_run", "home")
	if err != nil {
		return err
	}
	q := r.URL.Query()
	if who, err = withHomeParameter(who, q); err != nil {
		return err
	}
	o := calls.ActionParams{Why: why}
	if err := calls.CheckWhy(o.Why); err != nil {
		return err
	}
	if o.DryRun, err = boolParameter(q, "dry_run"); err != nil {
		return err
	}
	return h.cancelOne(w, r, who, id, &o)
}

// cancelOne cancels one notification by id or idempotency key.
func (h *handler) cancelOne(w *recorder, r *http.Request, who *calls.Caller, id string, o *calls.ActionParams) error {
	n, err := h.svc.Cancel(r.Context(), who, id, o)
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, h.svc.DescribeCancel(r.Context(), who, n, o.DryRun))
}

// serveCancellations serves POST /v1/cancellations, by key or by filter.
func (h *handler) serveCancellations(w *recorder, r *http.Request) error {
	who, o, err := h.readAction(w, r, calls.Cancel, "filter", "everyone", "key", "why", "cursor", "dry_run", "home")
	if err != nil {
		return err
	}
	if o.Key != "" {
		return h.cancelOne(w, r, who, "", &o)
	}
	got, err := h.svc.CancelAll(r.Context(), who, &o)
	if err != nil {
		return err
	}
	addWarnings(w, h.svc.FilterWarnings(who, o.Filter))
	return writeJSON(w, http.StatusOK, &struct {
		Cancelled  int    `json:"cancelled"`
		TooLate    int    `json:"too_late"`
		Replaced   int    `json:"replaced,omitzero"`
		DryRun     bool   `json:"dry_run,omitzero"`
		NextCursor string `json:"next_cursor"`
	}{got.Done, got.Refused, got.Replaced, o.DryRun, got.Next})
}
