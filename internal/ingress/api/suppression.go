package api

import (
	"net/http"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/ingress/strictjson"
)

const suppressionPath = "/v1/suppressions/"

// suppressionParameters are the query parameters of GET /v1/suppressions.
var suppressionParameters = [...]string{"recipient", "address", "channel", "type", "cause", "ended", "cursor", "limit"}

// suppressionView is a suppression with a redacted address. Device tokens and Web Push endpoints
// are secrets.
type suppressionView struct {
	*notifier.Suppression
	Address string `json:"address,omitempty"`
	// BlocksSecretTypes is set only in the response to a POST.
	BlocksSecretTypes []string `json:"blocks_secret_types,omitempty"`
}

func redactSuppression(s *notifier.Suppression) suppressionView {
	out := suppressionView{Suppression: s}
	if s.Address.Value != "" {
		out.Address = s.Address.String()
	}
	return out
}

// serveSuppressions serves GET and POST /v1/suppressions.
func (h *handler) serveSuppressions(w *recorder, r *http.Request) error {
	who, err := h.authorizeSuppressions(r)
	if err != nil {
		return err
	}
	if r.Method == http.MethodPost {
		return h.createSuppression(w, r, who)
	}
	if err := checkQuery(r, suppressionParameters[:], nil); err != nil {
		return err
	}
	f, err := parseSuppressionFilter(r)
	if err != nil {
		return err
	}
	list, next, err := h.svc.Suppressions(r.Context(), who, f)
	if err != nil {
		return err
	}
	addWarnings(w, h.svc.FilterWarnings(who, &notifier.Filter{Type: f.Type}))
	page := struct {
		Suppressions []suppressionView `json:"suppressions"`
		NextCursor   string            `json:"next_cursor"`
	}{NextCursor: next}
	for i := range list {
		page.Suppressions = append(page.Suppressions, redactSuppression(&list[i]))
	}
	return writeJSON(w, http.StatusOK, &page)
}

// authorizeSuppressions requires the permission for the request's method.
func (h *handler) authorizeSuppressions(r *http.Request) (*calls.Caller, error) {
	if r.Method == http.MethodGet || r.Method == http.MethodHead {
		return h.authorize(r, calls.ListSuppressions)
	}
	return h.authorize(r, calls.ManageSuppressions)
}

func parseSuppressionFilter(r *http.Request) (notifier.SuppressionFilter, error) {
	q := r.URL.Query()
	if err := rejectRepeated(q, suppressionParameters[:]); err != nil {
		return notifier.SuppressionFilter{}, err
	}
	ended, err := boolParameter(q, "ended")
	return notifier.SuppressionFilter{
		Recipient: q.Get("recipient"), Address: addressParameter(q), Channel: notifier.Channel(q.Get("channel")), Type: q.Get("type"),
		Cause: notifier.SuppressionCause(q.Get("cause")), Before: q.Get("cursor"), Limit: limitParameter(q), Ended: ended,
	}, err
}

func (h *handler) createSuppression(w *recorder, r *http.Request, who *calls.Caller) error {
	var s notifier.Suppression
	var home string
	err := h.decodeBody(w, r, maxBodyBytes, func(d *strictjson.Decoder, name string) error {
		switch name {
		case "address":
			return d.Text(&s.Address.Value, calls.MaxSuppressed)
		case "recipient":
			return d.IDText(&s.Recipient, request.MaxRecipient)
		}
		return decodeSuppressionField(d, &s, &home, name, "address, recipient")
	})
	if err != nil {
		return err
	}
	created, err := h.svc.Suppress(r.Context(), who.WithHome(home), s)
	if err != nil {
		return err
	}
	w.Header().Set("Location", suppressionPath+created.ID)
	view := redactSuppression(&created)
	view.BlocksSecretTypes = h.svc.ListBlockedSecretTypes(created)
	return writeJSON(w, http.StatusOK, view)
}

// decodeSuppressionField decodes the fields that a suppression and an import share. subjects names the
// request's other fields, for the unknown-field error message.
func decodeSuppressionField(d *strictjson.Decoder, s *notifier.Suppression, home *string, name, subjects string) error {
	switch name {
	case "channel":
		return d.Text((*string)(&s.Channel), request.MaxLabel)
	case "type":
		return d.Text(&s.Type, request.MaxType)
	case "cause":
		return d.Text((*string)(&s.Cause), request.MaxLabel)
	case "evidence":
		return d.Text(&s.Evidence, calls.MaxEvidence)
	case "home":
		return d.String(home)
	}
	return d.UnknownField(name, strings.Split(subjects+", channel, type, cause, evidence, home", ", ")...)
}

// importSuppressions serves POST /v1/suppression-imports.
func (h *handler) importSuppressions(w *recorder, r *http.Request) error {
	who, err := h.authorizeSuppressions(r)
	if err != nil {
		return err
	}
	var s notifier.Suppression
	var addresses []string
	var home string
	err = h.decodeBody(w, r, calls.MaxBatchBytes, func(d *strictjson.Decoder, name string) error {
		if name != "addresses" {
			return decodeSuppressionField(d, &s, &home, name, "addresses")
		}
		return d.Items(func() error {
			addresses = append(addresses, "")
			return d.Text(&addresses[len(addresses)-1], calls.MaxSuppressed)
		})
	})
	if err != nil {
		return err
	}
	imported, err := h.svc.SuppressAll(r.Context(), who.WithHome(home), s, addresses)
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, &imported)
}

// removeSuppression serves DELETE /v1/suppressions/{id}.
func (h *handler) removeSuppression(w *recorder, r *http.Request) error {
	who, err := h.authorizeSuppressions(r)
	if err != nil {
		return err
	}
	id, why, err := parseDeleteRequest(r, suppressionPath, "why", "home")
	if err != nil {
		return err
	}
	if who, err = withHomeParameter(who, r.URL.Query()); err != nil {
		return err
	}
	ended, err := h.svc.Unsuppress(r.Context(), who, id, why)
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, redactSuppression(&ended))
}
