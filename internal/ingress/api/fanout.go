package api

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/ingress/strictjson"
	"github.com/notifier/notifier/internal/storage/fanout"
)

const (
	fanoutPath    = "/v1/fanouts/"
	maxCellLocale = 35
)

var (
	fanoutFields    = [...]string{"type", "data", "recipients", "send_at", "expires_at", "home", "key", "dry_run"}
	recipientFields = [...]string{"recipient", "to", "data", "locale", "time_zone", "cells", "cell_locale", "dedupe_id", "attachments"}
)

// serveFanouts serves GET and POST /v1/fanouts.
func (h *handler) serveFanouts(w *recorder, r *http.Request) error {
	if r.Method == http.MethodPost {
		return h.postFanout(w, r)
	}
	who, err := h.authorizeQuery(r, calls.Read, "limit")
	if err != nil {
		return err
	}
	recent, err := h.svc.RecentFanouts(r.Context(), who, limitParameter(r.URL.Query()))
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, &struct {
		Fanouts []fanout.Fanout `json:"fanouts"`
	}{recent})
}

// serveGetFanout serves GET /v1/fanouts/{id}.
func (h *handler) serveGetFanout(w *recorder, r *http.Request) error {
	who, err := h.authorizeQuery(r, calls.Read)
	if err != nil {
		return err
	}
	f, err := h.svc.Fanout(r.Context(), who, strings.TrimPrefix(r.URL.Path, fanoutPath))
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, f)
}

func (h *handler) postFanout(w *recorder, r *http.Request) error {
	who, err := h.authorizeSend(w, r)
	if err != nil {
		return err
	}
	if err := cmp.Or(checkQuery(r, nil, nil), checkJSONContentType(r.Header)); err != nil {
		return err
	}
	body, err := h.readBodyAndAcquireSlot(w, r, max(calls.MaxFanoutBytes, h.svc.SendLimit(who)))
	if err != nil {
		return err
	}
	w.sendBody = body
	call, dryRun, err := h.readFanout(w, r, body)
	if err != nil {
		return err
	}
	if w.isSend = !dryRun; dryRun {
		return h.dryRunFanout(w, r, who, call)
	}
	id, results, err := h.svc.SendFanout(r.Context(), who, call)
	if err != nil {
		return err
	}
	o := objectWriter{b: append(make([]byte, 0, 64*len(results)), '{')}
	if id != "" {
		w.Header().Set("Location", fanoutPath+id)
		o.addString("id", id)
	}
	o.addName("results")
	writeResponse(w, http.StatusOK, "application/json", append(appendList(o.b, results, appendResult), '}'))
	return nil
}

func (h *handler) dryRunFanout(w *recorder, r *http.Request, who *calls.Caller, call *calls.FanoutCall) error {
	results, preview, err := h.svc.DryRunFanout(r.Context(), who, call)
	if err != nil {
		return err
	}
	head := appendList([]byte(`{"dry_run":true,"results":`), results, appendResult)
	writeWithContents(w, head, preview)
	return nil
}

// readFanout checks the syntax of the whole body and decodes the fields that all recipients share.
func (h *handler) readFanout(w *recorder, r *http.Request, body []byte) (call *calls.FanoutCall, dryRun bool, err error) {
	key, inHeader, err := calls.HeaderKey(r.Header.Values(calls.KeyHeader))
	if err != nil {
		return nil, false, err
	}
	text, recipients, err := splitFanout(body)
	if err != nil {
		return nil, false, err
	}
	if w.data, err = h.svc.ReserveData(r.Context(), text, nil); err != nil {
		return nil, false, err
	}
	shared, err := parseFanoutPart("shared data", text, fanoutFields[:])
	if err != nil {
		return nil, false, err
	}
	req := shared.req
	if req.Key, err = calls.AgreedKey(key, inHeader, req.Key, req.Key != ""); err != nil {
		return nil, false, err
	}
	return &calls.FanoutCall{Shared: req, SharedSize: len(text), Count: len(recipients), Decode: func(i int) calls.Item {
		own, err := parseFanoutPart("recipient", recipients[i], recipientFields[:])
		return calls.Item{Request: own.req, DedupeID: own.dedupeID, Size: len(recipients[i]), Err: err}
	}}, shared.dryRun, nil
}

// splitFanout returns the undecoded recipients, and a JSON object of the other fields.
func splitFanout(body []byte) (shared []byte, recipients [][]byte, err error) {
	d, seen := strictjson.NewEnvelope(body), map[string]bool{}
	var fields []string
	err = d.Document(func(name string) (err error) {
		switch {
		case !slices.Contains(fanoutFields[:], name):
			return d.UnknownField(name, fanoutFields[:]...)
		case seen[name]:
			return d.Invalid("duplicate field %q", name)
		}
		if seen[name] = true; name == "recipients" {
			recipients, err = d.RawItems(calls.MaxFanoutRecipients)
			return err
		}
		value, err := d.Raw()
		if len(value) > calls.MaxBody {
			return calls.TooLarge("shared data", calls.MaxBody)
		}
		fields = append(fields, fmt.Sprintf("%q:%s", name, value))
		return err
	})
	return []byte("{" + strings.Join(fields, ",") + "}"), recipients, err
}

// fanoutPart is a decoded piece of a fan-out request: the fields that all recipients share, or one recipient.
type fanoutPart struct {
	sendBody
	dedupeID string
	dryRun   bool
}

// parseFanoutPart decodes an object that has some of a notification's fields.
func parseFanoutPart(what string, text []byte, allowed []string) (p fanoutPart, err error) {
	if checkSizeWithoutAttachments(text) != nil {
		return p, calls.TooLarge(what, calls.MaxBody)
	}
	d := strictjson.NewDecoder(text)
	err = d.Document(func(name string) error {
		switch {
		case !slices.Contains(allowed, name):
			return d.UnknownField(name, allowed...)
		case d.Null():
			return nil
		case name == "dry_run":
			return d.Bool(&p.dryRun)
		case name == "dedupe_id":
			return d.IDText(&p.dedupeID, request.MaxRecipient)
		case name == "cell_locale":
			return d.Text(&p.req.CellLocale, maxCellLocale)
		case name != "cells":
			return p.decodeField(d, name)
		}
		return d.Items(func() error {
			if len(p.req.Cells) == request.MaxItems {
				return d.Invalid("must not have more than %d items", request.MaxItems)
			}
			p.req.Cells = append(p.req.Cells, "")
			return d.Text(&p.req.Cells[len(p.req.Cells)-1], request.MaxName)
		})
	})
	return p, err
}
