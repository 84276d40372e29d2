package api

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"net/http"
	"time"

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
	addWarnings(w, h.svc.ExportWarnings(who, &s.Filter))
	return writeRecords(w, &page)
}

// serveChanges serves GET /v1/changes.
func (h *handler) serveChanges(w *recorder, r *http.Request) error {
	who, err := h.authorizeQuery(r, calls.Export, "since", "cursor")
	if err != nil {
		return err
	}
	q := r.URL.Query()
	var since time.Time
	if err := cmp.Or(rejectRepeated(q, []string{"since", "cursor"}), parseTimeRange(q, &since, new(time.Time))); err != nil {
		return err
	}
	page, err := h.svc.Changes(r.Context(), who, since, q.Get("cursor"))
	if err != nil {
		return err
	}
	return writeRecords(w, &page)
}

func writeRecords(w *recorder, page any) error {
	// A webhook's body can repeat a name, and is exported as it was sent.
	body, err := json.Marshal(page, jsonOptions, jsontext.AllowDuplicateNames(true))
	if err != nil {
		return fmt.Errorf("encode export: %w", err)
	}
	writeResponse(w, http.StatusOK, "application/json", body)
	return nil
}
