package api

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/ingress/strictjson"
	"github.com/notifier/notifier/internal/storage/fanout"
)

const fanoutPath = "/v1/fanouts/"

var (
	fanoutFields    = [...]string{"type", "data", "recipients", "send_at", "expires_at", "home", "key"}
	recipientFields = [...]string{"recipient", "to", "data", "locale", "time_zone"}
)

// fanouts serves GET and POST /v1/fanouts.
func (h *handler) fanouts(w *recorder, r *http.Request) error {
	if r.Method == http.MethodPost {
		return h.postFanout(w, r)
	}
	who, err := h.reader(r, []string{"limit"}, nil)
	if err != nil {
		return err
	}
	recent, err := h.desk.RecentFanouts(r.Context(), who, limitOf(r.URL.Query()))
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, &struct {
		Fanouts []fanout.Fanout `json:"fanouts"`
	}{recent})
}

// fanout serves GET /v1/fanouts/{id}.
func (h *handler) fanout(w *recorder, r *http.Request) error {
	who, err := h.reader(r, nil, nil)
	if err != nil {
		return err
	}
	f, err := h.desk.Fanout(r.Context(), who, strings.TrimPrefix(r.URL.Path, fanoutPath))
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, f)
}

func (h *handler) postFanout(w *recorder, r *http.Request) error {
	who, err := h.authorize(r, ScopeSend)
	if err != nil {
		return err
	}
	if err := checkQuery(r, nil, nil); err != nil {
		return err
	}
	if err := checkJSON(r.Header); err != nil {
		return err
	}
	body, err := h.readUpTo(w, r, calls.MaxFanoutBytes)
	if err != nil {
		return err
	}
	call, err := readFanout(r, body)
	if err != nil {
		return err
	}
	id, results, err := h.desk.SendFanout(r.Context(), who, call)
	if err != nil {
		return err
	}
	o := object{b: append(make([]byte, 0, 64*len(results)), '{')}
	if id != "" {
		w.Header().Set("Location", fanoutPath+id)
		o.text("id", id)
	}
	o.name("results")
	write(w, http.StatusOK, "application/json", append(list(o.b, results, appendResult), '}'))
	return nil
}

// readFanout checks the syntax of the whole body and decodes the shared fields.
func readFanout(r *http.Request, body []byte) (*calls.FanoutCall, error) {
	key, inHeader, err := calls.HeaderKey(r.Header.Values(calls.KeyHeader))
	if err != nil {
		return nil, err
	}
	shared, recipients, err := splitFanout(body)
	if err != nil {
		return nil, err
	}
	req, err := parseFanoutPart("shared data", shared, fanoutFields[:])
	if err != nil {
		return nil, err
	}
	if req.Key, err = calls.AgreedKey(key, inHeader, req.Key, req.Key != ""); err != nil {
		return nil, err
	}
	return &calls.FanoutCall{Shared: req, SharedSize: len(shared), Count: len(recipients), Decode: func(i int) calls.Item {
		own, err := parseFanoutPart("recipient", recipients[i], recipientFields[:])
		return calls.Item{Request: own, Size: len(recipients[i]), Err: err}
	}}, nil
}

// splitFanout returns the undecoded recipients, and a JSON object of the other fields.
func splitFanout(body []byte) (shared []byte, recipients [][]byte, err error) {
	d, seen := strictjson.NewEnvelope(body), map[string]bool{}
	var fields []string
	err = d.Whole(func(name string) (err error) {
		switch {
		case !slices.Contains(fanoutFields[:], name):
			return d.Fault(notifier.CodeUnknownField, "unknown field; allowed: %s", allowedList(fanoutFields[:]))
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

// parseFanoutPart decodes an object that has some of a notification's fields.
func parseFanoutPart(what string, text []byte, allowed []string) (notifier.Request, error) {
	var p parsed
	if len(text) > calls.MaxBody {
		return p.req, calls.TooLarge(what, calls.MaxBody)
	}
	d := strictjson.NewDecoder(text)
	err := d.Whole(func(name string) error {
		if !slices.Contains(allowed, name) {
			return d.Fault(notifier.CodeUnknownField, "unknown field; allowed: %s", allowedList(allowed))
		}
		return p.member(d, name)
	})
	return p.req, err
}
