package api

import (
	"cmp"
	"net/http"

	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/ingress/strictjson"
)

// postBatch serves POST /v1/batches. It checks the syntax of the whole body first, so a
// truncated or oversized batch stores nothing.
func (h *handler) postBatch(w *recorder, r *http.Request) error {
	who, err := h.authorizeSend(w, r)
	if err != nil {
		return err
	}
	if err := cmp.Or(checkQuery(r, nil, []string{"dry_run"}), checkJSONContentType(r.Header)); err != nil {
		return err
	}
	body, err := h.readBodyAndAcquireSlot(w, r, calls.MaxBatchBytes)
	if err != nil {
		return err
	}
	items, err := splitBatch(body)
	if err != nil {
		return err
	}
	results := h.svc.AcceptAll(r.Context(), who, len(items), func(i int) calls.Item {
		p, err := parseRequest(items[i])
		if err != nil {
			p.req.Type = peekType(items[i])
		}
		return calls.Item{Request: p.req, Size: len(items[i]), Err: err}
	})
	out := append(make([]byte, 0, 64*len(results)), `{"results":`...)
	writeResponse(w, http.StatusOK, "application/json", append(appendList(out, results, appendResult), '}'))
	return nil
}

// splitBatch returns the undecoded items of a batch.
func splitBatch(body []byte) (items [][]byte, err error) {
	d, seen := strictjson.NewEnvelope(body), false
	err = d.Document(func(name string) (err error) {
		switch {
		case name != "notifications":
			return d.UnknownField(name, "notifications")
		case seen:
			return d.Invalid("duplicate field %q", name)
		}
		seen = true
		items, err = d.RawItems(calls.MaxBatchItems)
		return err
	})
	if err != nil {
		return nil, err
	}
	return items, calls.CheckBatchSize(len(items))
}

// appendResult encodes an item's result with the status that a single send would return.
func appendResult(b []byte, r *calls.Result) []byte {
	o := objectWriter{b: append(b, '{')}
	switch {
	case r.Err != nil:
		status, _ := calls.StatusOf(r.Err.Code)
		o.addInt("status", int64(status))
		o.addName("error")
		o.b = append(o.b, problemDocument(status, r.Err)...)
	case r.Replayed:
		o.addInt("status", http.StatusOK)
		o.addString("id", r.ID.String())
		o.addBool("replayed", true)
	default:
		o.addInt("status", http.StatusAccepted)
		o.addString("id", r.ID.String())
	}
	if len(r.Ignored) > 0 {
		o.addName("ignored")
		o.b = appendList(o.b, r.Ignored, func(b []byte, s *string) []byte { return appendQuoted(b, *s) })
	}
	return append(o.b, '}')
}
