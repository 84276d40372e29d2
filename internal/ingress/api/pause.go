package api

import (
	"net/http"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/ingress/strictjson"
)

const pausePath = "/v1/pauses/"

// servePauses serves GET and POST /v1/pauses.
func (h *handler) servePauses(w *recorder, r *http.Request) error {
	who, err := h.authorize(r, calls.ManagePauses)
	if err != nil {
		return err
	}
	if r.Method == http.MethodPost {
		return h.createPause(w, r, who)
	}
	if err := checkQuery(r, []string{"ended"}, nil); err != nil {
		return err
	}
	ended, err := boolParameter(r.URL.Query(), "ended")
	if err != nil {
		return err
	}
	list, err := h.svc.Pauses(r.Context(), who, ended)
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, map[string][]notifier.Pause{"pauses": list})
}

func (h *handler) createPause(w *recorder, r *http.Request, who *calls.Caller) error {
	var p notifier.Pause
	err := h.decodeBody(w, r, maxBodyBytes, func(d *strictjson.Decoder, name string) error {
		switch name {
		case "type":
			return d.Text(&p.Type, request.MaxType)
		case "channel":
			return d.Text((*string)(&p.Channel), request.MaxLabel)
		case "account":
			return d.Text(&p.Account, request.MaxLabel)
		case "tenant":
			return d.Text(&p.Tenant, calls.MaxTenant)
		case "until":
			return d.Time(&p.Until)
		case "why":
			return d.Text(&p.Why, calls.MaxWhy)
		case "fanout":
			if d.Null() {
				return nil
			}
			return d.Errorf(notifier.CodeUnsupportedField, "a fan-out cannot be paused; pause its type, or cancel the fan-out with POST /v1/cancellations")
		default:
			return d.UnknownField(name, "type", "channel", "account", "tenant", "until", "why")
		}
	})
	if err != nil {
		return err
	}
	created, err := h.svc.Pause(r.Context(), who, p)
	if err != nil {
		return err
	}
	w.Header().Set("Location", pausePath+created.ID)
	return writeJSON(w, http.StatusOK, &created)
}

// endPause serves DELETE /v1/pauses/{id}.
func (h *handler) endPause(w *recorder, r *http.Request) error {
	who, err := h.authorize(r, calls.ManagePauses)
	if err != nil {
		return err
	}
	id, why, err := parseDeleteRequest(r, pausePath, "why", "force")
	if err != nil {
		return err
	}
	force, err := boolParameter(r.URL.Query(), "force")
	if err != nil {
		return err
	}
	ended, err := h.svc.Resume(r.Context(), who, id, why, force)
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, &ended)
}
