package api

import (
	"net/http"
	"net/url"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/text/timestamp"
)

// searchParameters are the query parameters of a search.
var searchParameters = [...]string{"type", "channel", "account", "state", "reason", "recipient", "address", "fanout", "since", "until", "cursor", "limit"}

// found is the response to a search.
type found struct {
	page
	// Since is the start of the searched time range.
	Since time.Time `json:"since"`
}

// search serves GET /v1/notifications without a key.
func (h *handler) search(w *recorder, r *http.Request, who *calls.Caller, q url.Values) error {
	s, err := searchOf(q)
	if err != nil {
		return err
	}
	got, err := h.desk.Search(r.Context(), who, q.Get("cursor"), s)
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, &found{page{got.Notifications, got.Next}, got.Since})
}

// searchOf parses the search parameters. An empty parameter matches everything.
func searchOf(q url.Values) (s notifier.Search, err error) {
	if err := once(q, searchParameters[:]); err != nil {
		return s, err
	}
	s = notifier.Search{Limit: limitOf(q), Filter: notifier.Filter{
		Type: q.Get("type"), Channel: notifier.Channel(q.Get("channel")), Account: q.Get("account"), State: notifier.State(q.Get("state")), Reason: notifier.Reason(q.Get("reason")),
		Recipient: q.Get("recipient"), Address: addressOf(q), Fanout: q.Get("fanout"),
	}}
	for name, at := range map[string]*time.Time{"since": &s.Since, "until": &s.Until} {
		if said := q.Get(name); said != "" {
			if *at, err = timestamp.Parse(said); err != nil {
				return s, wrongParameter(name, "must be a time such as 2026-12-01T09:00:00Z")
			}
		}
	}
	return s, nil
}
