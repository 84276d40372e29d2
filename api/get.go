package api

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// outOptions is how answers are written: equal values as equal bytes.
var outOptions = json.JoinOptions(json.Deterministic(true), jsontext.AllowInvalidUTF8(true))

// page is the answer to a list.
type page struct {
	Notifications []*notifier.Notification `json:"notifications"`
	NextCursor    string                   `json:"next_cursor"`
}

// notification serves GET and DELETE /v1/notifications/{id}.
func (h *handler) notification(w *recorder, r *http.Request) error {
	if r.Method == http.MethodDelete {
		return h.cancel(w, r)
	}
	who, err := h.reader(r, nil, nil)
	if err != nil {
		return err
	}
	n, err := h.desk.Notification(r.Context(), who, strings.TrimPrefix(r.URL.Path, "/v1/notifications/"))
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, n)
}

// list serves GET /v1/notifications: by key, or a search.
func (h *handler) list(w *recorder, r *http.Request) error {
	who, err := h.reader(r, append([]string{"key"}, searchParameters[:]...), nil)
	if err != nil {
		return err
	}
	if q := r.URL.Query(); h.cfg.Searcher != nil && !q.Has("key") {
		return h.search(w, r, who, q)
	}
	return h.byKey(w, r, who)
}

// byKey lists the notification of a key. One that is not there gives an empty list.
func (h *handler) byKey(w *recorder, r *http.Request, who *calls.Caller) error {
	q := r.URL.Query()
	for _, name := range slices.Sorted(maps.Keys(q)) {
		if name != "key" {
			return &notifier.Error{Code: notifier.CodeUnsupportedField, Field: name, Message: "this parameter cannot be combined with key, which identifies a single notification"}
		}
	}
	keys := q["key"]
	if len(keys) != 1 {
		return &notifier.Error{Code: notifier.CodeInvalid, Field: "key", Message: "exactly one key parameter is required to look up a notification by idempotency key"}
	}
	n, err := h.desk.ByKey(r.Context(), who, keys[0])
	if err != nil {
		return err
	}
	out := page{}
	if n != nil {
		out.Notifications = append(out.Notifications, n)
	}
	return writeJSON(w, http.StatusOK, &out)
}

// reader authenticates a read and checks its parameters.
func (h *handler) reader(r *http.Request, allowed, unsupported []string) (*calls.Caller, error) {
	who, err := h.authorize(r, ScopeRead)
	if err != nil {
		return nil, err
	}
	return who, checkQuery(r, allowed, unsupported)
}

// writeJSON writes a resource. Lists that are nil are written as empty.
func writeJSON(w http.ResponseWriter, status int, v any) error {
	body, err := json.Marshal(v, outOptions)
	if err != nil {
		return fmt.Errorf("encode response: %w", err)
	}
	write(w, status, "application/json", body)
	return nil
}

// healthz says that the process answers.
func (h *handler) healthz(w *recorder, _ *http.Request) error {
	return writeJSON(w, http.StatusOK, map[string]string{"status": "ok"})
}

// readiness is the answer of /readyz while a notification can be accepted.
type readiness struct {
	Status   string   `json:"status"`
	Degraded []string `json:"degraded"`
	// Faults say what to do about the parts that are set wrongly.
	Faults []string `json:"faults,omitempty"`
}

// readyz says whether a notification can be accepted.
func (h *handler) readyz(w *recorder, r *http.Request) error {
	degraded, err := h.desk.Ready(r.Context())
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, &readiness{Status: "ready", Degraded: degraded, Faults: h.desk.Faults()})
}

// metrics serves /metrics. The metrics span tenants.
func (h *handler) metrics(w *recorder, r *http.Request) error {
	if h.cfg.Metrics == nil {
		return notServed("metrics are not served on this listener")
	}
	if _, err := h.authorize(r, ScopeMetrics); err != nil {
		return err
	}
	h.cfg.Metrics.ServeHTTP(w, r)
	return nil
}
