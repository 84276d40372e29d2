package simulate

import (
	_ "embed"
	"fmt"
	"html/template"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	maxInboxWait = 5 * time.Minute
	// maxPageMessages is the number of messages on the inbox page.
	maxPageMessages = 50
)

// inboxQuery selects messages. An empty field matches all of them.
type inboxQuery struct {
	Address, Type, Delivery string
	wait                    time.Duration
}

// parseInboxQuery parses the filters, and wait if canWait is true. An empty value is an error,
// because a test with an unset variable would otherwise read another test's messages.
func parseInboxQuery(values url.Values, canWait bool) (q inboxQuery, err error) {
	var wait string
	fields, allowed := map[string]*string{"address": &q.Address, "type": &q.Type, "delivery": &q.Delivery}, "address, type, delivery"
	if canWait {
		fields["wait"], allowed = &wait, allowed+", wait"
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
	if err == nil {
		q, err = parseInboxQuery(values, !isForm && r.Method != http.MethodDelete)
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
	messages, _ := decodeLatest(entries, len(entries))
	writeJSON(w, messages)
}

// decodeLatest collapses entries into messages, and returns the last n with their content.
func decodeLatest(entries []Entry, n int) (latest []*inboxMessage, total int) {
	messages, sources := collapse(entries)
	latest = []*inboxMessage{}
	for i := max(0, len(messages)-n); i < len(messages); i++ {
		latest = append(latest, decodeMessage(messages[i], sources[i]))
	}
	return latest, len(messages)
}

// deleteInbox removes the matching messages from the inbox, but not from the log.
func (s *Server) deleteInbox(w http.ResponseWriter, r *http.Request) {
	if q, ok := readInboxQuery(w, r, false); ok {
		s.journal.inbox.remove(q.matches)
		w.WriteHeader(http.StatusNoContent)
	}
}

//go:embed inbox.html
var inboxPage string

// inboxPolicy also applies to the frames with email HTML, so an email can neither run a script nor
// load anything from the network.
const inboxPolicy = "default-src 'none'; style-src 'unsafe-inline'; img-src data:; form-action 'self'; frame-ancestors 'none'"

func (s *Server) getInboxPage(w http.ResponseWriter, r *http.Request) {
	q, ok := readInboxQuery(w, r, true)
	if !ok {
		return
	}
	page, err := template.New("inbox").Parse(inboxPage)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	entries, dropped, _ := s.journal.inbox.find(q.matches)
	messages, total := decodeLatest(entries, maxPageMessages)
	slices.Reverse(messages)
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Content-Security-Policy", inboxPolicy)
	w.Header().Set("Referrer-Policy", "no-referrer")
	_ = page.Execute(w, struct { // the client may have disconnected
		Query          inboxQuery
		Messages       []*inboxMessage
		Total, Dropped int
	}{q, messages, total, dropped})
}
