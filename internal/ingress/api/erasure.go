package api

import (
	"net/http"

	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/ingress/strictjson"
)

// postErasure serves POST /v1/erasures. The recipient is in the body to keep it out of access logs.
func (h *handler) postErasure(w *recorder, r *http.Request) error {
	who, err := h.authorize(r, calls.Erase)
	if err != nil {
		return err
	}
	var e calls.Erasure
	var home string
	err = h.decodeBody(w, r, maxBodyBytes, func(d *strictjson.Decoder, name string) error {
		switch name {
		case "recipient":
			return d.IDText(&e.Recipient, request.MaxRecipient)
		case "cursor":
			return d.Text(&e.Cursor, calls.MaxCursor)
		case "home":
			return d.String(&home)
		case "dry_run":
			return d.Bool(&e.DryRun)
		}
		return d.UnknownField(name, "recipient", "cursor", "dry_run", "home")
	})
	if err != nil {
		return err
	}
	erased, err := h.svc.Forget(r.Context(), who.WithHome(home), e)
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, &erased)
}
