package api

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"net/http"

	"github.com/notifier/notifier/internal/ingress/calls"
)

// serveExport serves GET /v1/export.
func (h *handler) serveExport(w *recorder, r *http.Request) error {
	who, err := h.authorizeQuery(r, calls.Export, "type", "recipient", "since", "until", "cursor", "limit")
	if err != nil {
		return err
	}
	q := r.URL.Query()
	s, err := parseSearch(q)
	if err != nil {
		return err
	}
	page, err := h.svc.Export(r.Context(), who, q.Get("cursor"), s)
	if err != nil {
		return err
	}
	// A webhook's body can repeat a name, and is exported as it was sent.
	body, err := json.Marshal(&page, jsonOptions, jsontext.AllowDuplicateNames(true))
	if err != nil {
		return fmt.Errorf("encode export: %w", err)
	}
	addWarnings(w, h.svc.ExportWarnings(who, &s.Filter))
	writeResponse(w, http.StatusOK, "application/json", body)
	return nil
}
