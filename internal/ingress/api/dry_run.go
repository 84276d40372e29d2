package api

import (
	"encoding/json/v2"
	"fmt"
	"net/http"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// isDryRun validates the query of a send request and returns its dry_run parameter.
func isDryRun(r *http.Request) (bool, error) {
	if err := checkQuery(r, []string{"dry_run"}, nil); err != nil || r.URL.RawQuery == "" {
		return false, err
	}
	q := r.URL.Query()
	if q.Has("dry_run") && q.Get("dry_run") == "" {
		// Reject a bare ?dry_run, because treating it as false would send the message.
		return false, invalidParameter("dry_run", "must be true or false")
	}
	return boolParameter(q, "dry_run")
}

// serveDryRun responds with a notification object and two additional fields, so that generated
// clients have one response type for the route.
func (h *handler) serveDryRun(w *recorder, r *http.Request, who *calls.Caller, req notifier.Request) error {
	n, contents, err := h.svc.DryRun(r.Context(), who, req)
	if err != nil {
		return err
	}
	b, err := json.Marshal(n, jsonOptions)
	if err != nil {
		return fmt.Errorf("encode response: %w", err)
	}
	writeWithContents(w, append(b[:len(b)-len("}")], `,"dry_run":true`...), contents)
	return nil
}

// writeWithContents responds with the unclosed JSON object in head, completed by the member "contents". It does not copy
// the contents: deliveries share them, so a single buffer could take a hundred times the memory.
func writeWithContents(w http.ResponseWriter, head []byte, contents []notifier.Content) {
	parts := [][]byte{head, []byte(`,"contents":[`)}
	for i, content := range contents {
		if i > 0 {
			parts = append(parts, []byte(","))
		}
		parts = append(parts, content)
	}
	parts = append(parts, []byte("]}"))
	writeResponse(w, http.StatusOK, "application/json", parts...)
}
