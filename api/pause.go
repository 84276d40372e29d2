package api

import (
	"net/http"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/ingress/strictjson"
	"github.com/notifier/notifier/internal/request"
)

const pausePath = "/v1/pauses/"

// pauses serves GET and POST /v1/pauses.
func (h *handler) pauses(w *recorder, r *http.Request) error {
	who, err := h.operator(r)
	if err != nil {
		return err
	}
	if r.Method == http.MethodPost {
		if err := checkQuery(r, nil, nil); err != nil {
			return err
		}
		return h.pause(w, r, who)
	}
	if err := checkQuery(r, []string{"ended"}, nil); err != nil {
		return err
	}
	ended, err := yes(r.URL.Query(), "ended")
	if err != nil {
		return err
	}
	list, err := h.desk.Pauses(r.Context(), who, ended)
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, map[string][]notifier.Pause{"pauses": list})
}

// operator authenticates a caller that may operate.
func (h *handler) operator(r *http.Request) (*calls.Caller, error) {
	if h.cfg.Pauser == nil {
		return nil, notServed("this server does not support pauses")
	}
	return h.authorize(r, ScopeOperate)
}

func (h *handler) pause(w *recorder, r *http.Request, who *calls.Caller) error {
	body, err := h.readBody(w, r)
	if err != nil {
		return err
	}
	p, err := parsePause(body)
	if err != nil {
		return err
	}
	placed, err := h.desk.Pause(r.Context(), who, p)
	if err != nil {
		return err
	}
	w.Header().Set("Location", pausePath+placed.ID)
	return writeJSON(w, http.StatusOK, &placed)
}

// parsePause reads the body of POST /v1/pauses.
func parsePause(body []byte) (notifier.Pause, error) {
	var p notifier.Pause
	d := strictjson.NewDecoder(body)
	err := d.Whole(func(name string) error {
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
			return d.Fault(notifier.CodeUnsupportedField, "a fan-out cannot be paused; pause its type, or cancel the fan-out with POST /v1/cancellations")
		default:
			return d.Fault(notifier.CodeUnknownField, "unknown field; allowed: type, channel, account, tenant, until, why")
		}
	})
	return p, err
}

// resume serves DELETE /v1/pauses/{id}.
func (h *handler) resume(w *recorder, r *http.Request) error {
	who, err := h.operator(r)
	if err != nil {
		return err
	}
	id, why, err := ending(r, pausePath, "why")
	if err != nil {
		return err
	}
	ended, err := h.desk.Resume(r.Context(), who, id, why)
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, &ended)
}
