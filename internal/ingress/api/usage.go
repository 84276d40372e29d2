package api

import (
	"cmp"
	"net/http"

	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/storage/usage"
)

// serveUsage serves GET /v1/usage.
func (h *handler) serveUsage(w *recorder, r *http.Request) error {
	who, err := h.authorize(r, calls.ReadUsage)
	if err != nil {
		return err
	}
	values, allowed := r.URL.Query(), []string{"since", "until", "tenant", "cursor"}
	q := usage.Query{Tenant: values.Get("tenant"), Cursor: values.Get("cursor")}
	if err := cmp.Or(checkQuery(r, allowed, nil), rejectRepeated(values, allowed), parseTimeRange(values, &q.Since, &q.Until)); err != nil {
		return err
	}
	report, err := h.svc.Usage(r.Context(), who, q)
	if err != nil {
		return err
	}
	addWarnings(w, h.svc.TenantWarnings(who, q.Tenant))
	return writeJSON(w, http.StatusOK, &report)
}
