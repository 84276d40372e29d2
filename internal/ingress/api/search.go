package api

import (
	"net/http"
	"net/url"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/text/timestamp"
)

var searchParameters = [...]string{"type", "channel", "account", "state", "reason", "possibly", "recipient", "address", "fanout", "since", "until", "cursor", "limit"}

type searchResponse struct {
	notificationPage
	// Since is the start of the searched time range.
	Since time.Time `json:"since"`
}

// searchNotifications serves GET /v1/notifications without a key.
func (h *handler) searchNotifications(w *recorder, r *http.Request, who *calls.Caller, q url.Values) error {
	s, err := parseSearch(q)
	if err != nil {
		return err
	}
	got, err := h.svc.Search(r.Context(), who, q.Get("cursor"), s)
	if err != nil {
		return err
	}
	addWarnings(w, h.svc.FilterWarnings(who, &s.Filter))
	return writeJSON(w, http.StatusOK, &searchResponse{notificationPage{got.Notifications, got.Next}, got.Since})
}

// parseSearch parses the search parameters. An empty parameter that checkQuery has accepted matches everything.
func parseSearch(q url.Values) (s notifier.Search, err error) {
	if err := rejectRepeated(q, searchParameters[:]); err != nil {
		return s, err
	}
	s = notifier.Search{Limit: limitParameter(q), Filter: notifier.Filter{
		Type: q.Get("type"), Channel: notifier.Channel(q.Get("channel")), Account: q.Get("account"), State: notifier.State(q.Get("state")), Reason: notifier.Reason(q.Get("reason")),
		Recipient: q.Get("recipient"), Address: addressParameter(q), Fanout: q.Get("fanout"),
	}}
	s.Possibly = notifier.Possibility(q.Get("possibly"))
	err = parseTimeRange(q, &s.Since, &s.Until)
	return s, err
}

// parseTimeRange parses the optional parameters since and until.
func parseTimeRange(q url.Values, since, until *time.Time) (err error) {
	for name, at := range map[string]*time.Time{"since": since, "until": until} {
		if value := q.Get(name); value != "" {
			if *at, err = timestamp.Parse(value); err != nil {
				return invalidParameter(name, timestamp.Advice(err))
			}
			*at = clampYear(*at)
		}
	}
	return nil
}

// clampYear limits t to the years that a response can contain. A UTC offset can move a valid time beyond them.
func clampYear(t time.Time) time.Time {
	switch year := t.UTC().Year(); {
	case year < 1:
		return time.Time{}.Add(time.Second) // the zero time would mean no value
	case year > 9999:
		return time.Date(9999, time.December, 31, 23, 59, 59, 0, time.UTC)
	}
	return t
}
