package api

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/status"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// jsonOptions makes responses deterministic and replaces invalid UTF-8.
var jsonOptions = json.JoinOptions(json.Deterministic(true), jsontext.AllowInvalidUTF8(true))

type notificationPage struct {
	Notifications []*notifier.Notification `json:"notifications"`
	NextCursor    string                   `json:"next_cursor"`
}

// serveNotification serves GET and DELETE /v1/notifications/{id}.
func (h *handler) serveNotification(w *recorder, r *http.Request) error {
	if r.Method == http.MethodDelete {
		return h.cancelByID(w, r)
	}
	who, err := h.authorizeQuery(r, calls.Read)
	if err != nil {
		return err
	}
	n, err := h.svc.Notification(r.Context(), who, strings.TrimPrefix(r.URL.Path, "/v1/notifications/"))
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, n)
}

// listNotifications serves GET /v1/notifications, which is a lookup by idempotency key or a search.
func (h *handler) listNotifications(w *recorder, r *http.Request) error {
	who, err := h.authorizeQuery(r, calls.Read, append([]string{"key"}, searchParameters[:]...)...)
	if err != nil {
		return err
	}
	if q := r.URL.Query(); !q.Has("key") {
		return h.searchNotifications(w, r, who, q)
	}
	return h.listByKey(w, r, who)
}

// listByKey responds with a list of zero or one notifications.
func (h *handler) listByKey(w *recorder, r *http.Request, who *calls.Caller) error {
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
	n, err := h.svc.ByKey(r.Context(), who, keys[0])
	if err != nil {
		return err
	}
	out := notificationPage{}
	if n != nil {
		out.Notifications = append(out.Notifications, n)
	}
	return writeJSON(w, http.StatusOK, &out)
}

// authorizeQuery authorizes a request, and rejects query parameters that are not allowed.
func (h *handler) authorizeQuery(r *http.Request, needs calls.Permission, allowed ...string) (*calls.Caller, error) {
	who, err := h.authorize(r, needs)
	if err != nil {
		return nil, err
	}
	return who, checkQuery(r, allowed, nil)
}

// writeJSON sends v as the response. Nil slices are encoded as empty arrays.
func writeJSON(w http.ResponseWriter, status int, v any) error {
	body, err := json.Marshal(v, jsonOptions)
	if err != nil {
		return fmt.Errorf("encode response: %w", err)
	}
	writeResponse(w, status, "application/json", body)
	return nil
}

func (h *handler) serveHealthz(w *recorder, _ *http.Request) error {
	return writeJSON(w, http.StatusOK, map[string]string{"status": "ok"})
}

// readiness is the body of a successful /readyz response.
type readiness struct {
	Status   string   `json:"status"`
	Degraded []string `json:"degraded"`
	// Faults explains each misconfigured component and its remedy.
	Faults []string `json:"faults,omitempty"`
}

// serveReadyz reports whether the server should get requests.
func (h *handler) serveReadyz(w *recorder, r *http.Request) error {
	if err := h.svc.CheckRoutable(); err != nil {
		return err
	}
	degraded, faults := status.FormatReadiness(h.svc.Problems(h.optionalCaller(r)))
	return writeJSON(w, http.StatusOK, &readiness{Status: "ready", Degraded: degraded, Faults: faults})
}

// optionalCaller returns the caller of an endpoint that needs no API key, or nil if the request has no valid one.
func (h *handler) optionalCaller(r *http.Request) *calls.Caller {
	who, _ := h.cfg.Ring.Authenticate(r.Header.Values("Authorization"), r.Host)
	return who
}

// serveMetrics serves /metrics, which covers all tenants.
func (h *handler) serveMetrics(w *recorder, r *http.Request) error {
	if h.cfg.Metrics == nil {
		return notServedError("metrics are not served on this listener")
	}
	if _, err := h.authorize(r, calls.ReadMetrics); err != nil {
		return err
	}
	return h.delegate(h.cfg.Metrics, w, r)
}
