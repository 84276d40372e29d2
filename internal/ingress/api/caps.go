package api

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// capList is the response to GET /v1/caps.
type capList struct {
	Recipient string              `json:"recipient"`
	Caps      []notifier.CapUsage `json:"caps"`
}

// listCaps serves GET /v1/caps.
func (h *handler) listCaps(w *recorder, r *http.Request) error {
	who, err := h.authorize(r, calls.ReadCaps)
	if err != nil {
		return err
	}
	q, err := parseCapQuery(r)
	if err != nil {
		return err
	}
	usage, err := h.svc.CapUsage(r.Context(), who, q)
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, &capList{q.Recipient, usage})
}

func parseCapQuery(r *http.Request) (notifier.CapQuery, error) {
	values := r.URL.Query()
	q := notifier.CapQuery{Recipient: values.Get("recipient"), Type: values.Get("type"), Data: map[string]string{}}
	allowed := []string{"recipient", "type", "data.NAME"}
	for _, parameter := range slices.Sorted(maps.Keys(values)) {
		if name, ok := strings.CutPrefix(parameter, "data."); ok && variableName.MatchString(name) {
			q.Data[name], allowed = values.Get(parameter), append(allowed, parameter)
		}
	}
	return q, cmp.Or(checkQuery(r, allowed, nil), rejectRepeated(values, allowed))
}

var variableName = lazyregexp.New(`^\w{1,256}$`)
