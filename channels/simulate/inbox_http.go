package simulate

import (
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

const maxInboxWait = 5 * time.Minute

// inboxQuery selects messages. An empty field matches all of them.
type inboxQuery struct {
	Address, Type, Delivery string
	wait                    time.Duration
	// upTo is the number of a page's newest message, counted from the oldest match. Zero means the newest.
	upTo int
}

// parseInboxQuery parses the filters, and the parameter named extra, if any. An empty value is an error,
// because a test with an unset variable would otherwise read another test's messages.
func parseInboxQuery(values url.Values, extra string) (q inboxQuery, err error) {
	var wait, upTo string
	fields, allowed := map[string]*string{"address": &q.Address, "type": &q.Type, "delivery": &q.Delivery}, "address, type, delivery"
	if extra != "" {
		fields[extra] = map[string]*string{"wait": &wait, "up_to": &upTo}[extra]
		allowed += ", " + extra
	}
	for name, v := range values {
		switch {
		case fields[name] == nil:
			return q, fmt.Errorf("unknown parameter %q; allowed: %s", name, allowed)
		case len(v) > 1 || v[0] == "":
			return q, fmt.Errorf("the parameter %s must have one value that is not empty", name)
		}
		*fields[name] = v[0]
	}
	// A + that is not escaped, as in a phone number, arrives as a space.
	q.Address = strings.ReplaceAll(q.Address, " ", "+")
	if q.wait, err = time.ParseDuration(wait); wait != "" && (err != nil || q.wait < 0 || q.wait > maxInboxWait) {
		return q, fmt.Errorf("invalid wait %q: must be a duration of at most 5m, such as 5s", wait)
	}
	if q.upTo, err = strconv.Atoi(upTo); upTo != "" && (err != nil || q.upTo < 1) {
		return q, fmt.Errorf("invalid up_to %q: must be a positive number", upTo)
	}
	return q, nil
}

// readInboxQuery returns the request's query, or responds with 400 and returns false. The page's
// form submits its empty fields too, so they are ignored if isForm is true.
func readInboxQuery(w http.ResponseWriter, r *http.Request, isForm bool) (q inboxQuery, ok bool) {
	values, err := url.ParseQuery(r.URL.RawQuery)
	for name, v := range values {
		if isForm && v[0] == "" {
			delete(values, name)
		}
	}
	extra := ""
	if isForm {
		extra = "up_to"
	} else if r.Method != http.MethodDelete {
		extra = "wait"
	}
	if err == nil {
		q, err = parseInboxQuery(values, extra)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
	}
	return q, err == nil
}

func (q inboxQuery) matches(e *Entry) bool {
	return (q.Address == "" || strings.EqualFold(withoutScheme(q.Address), withoutScheme(e.Address))) &&
		(q.Type == "" || q.Type == e.Type) && (q.Delivery == "" || q.Delivery == e.Delivery)
}

// withoutScheme lets an https URL match its webhooks, which reach the simulator as http.
func withoutScheme(address string) string {
	return strings.TrimPrefix(strings.TrimPrefix(address, "https:"), "http:")
}

// getInbox lists the matching messages, oldest first. If there are none, it waits for one as long
// as the query allows.
func (s *Server) getInbox(w http.ResponseWriter, r *http.Request) {
	q, ok := readInboxQuery(w, r, false)
	if !ok {
		return
	}
	timeout := time.After(q.wait)
	entries, dropped, changed := s.journal.inbox.find(q.matches)
	for waiting := true; waiting && len(entries) == 0; {
		select {
		case <-changed:
		case <-timeout:
			waiting = false
		case <-r.Context().Done():
			return
		}
		entries, dropped, changed = s.journal.inbox.find(q.matches)
	}
	w.Header().Set("X-Inbox-Dropped", strconv.Itoa(dropped))
	writeJSON(w, decodeMessages(collapse(entries)))
}

// decodeMessages adds the content of their sources to messages.
func decodeMessages(messages []Message, sources []*Entry) []*inboxMessage {
	decoded := make([]*inboxMessage, len(messages))
	for i := range messages {
		decoded[i] = decodeMessage(messages[i], sources[i])
	}
	return decoded
}

// deleteInbox removes the matching messages from the inbox, but not from the log.
func (s *Server) deleteInbox(w http.ResponseWriter, r *http.Request) {
	if q, ok := readInboxQuery(w, r, false); ok {
		s.journal.inbox.remove(q.matches)
		w.WriteHeader(http.StatusNoContent)
	}
}
