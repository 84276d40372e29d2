package simulate

import (
	_ "embed"
	"html/template"
	"net/http"
	"slices"
	"strconv"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// maxPageMessages is the number of messages on the inbox page.
const maxPageMessages = 50

//go:embed inbox.html
var inboxTemplate string

// inboxPolicy also applies to the frames with email HTML, so an email can neither run a script nor
// load anything from the network.
const inboxPolicy = "default-src 'none'; style-src 'unsafe-inline'; img-src data:; form-action 'self'; frame-ancestors 'none'"

type inboxPage struct {
	Query          inboxQuery
	Messages       []*inboxMessage
	Total, Dropped int
	// Newest and Older link to other pages, if there are any.
	Newest, Older string
}

func (s *Server) getInboxPage(w http.ResponseWriter, r *http.Request) {
	q, ok := readInboxQuery(w, r, true)
	if !ok {
		return
	}
	t, err := template.New("inbox").Funcs(template.FuncMap{"splitLinks": splitLinks}).Parse(inboxTemplate)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	entries, dropped, _ := s.journal.inbox.find(q.matches)
	messages, sources := collapse(entries)
	end := len(messages)
	if q.upTo > 0 {
		end = min(end, q.upTo)
	}
	start := max(0, end-maxPageMessages)
	page := inboxPage{Query: q, Messages: decodeMessages(messages[start:end], sources[start:end]), Total: len(messages), Dropped: dropped}
	slices.Reverse(page.Messages)
	values := r.URL.Query()
	if end < len(messages) {
		values.Del("up_to")
		page.Newest = "?" + values.Encode()
	}
	if start > 0 {
		values.Set("up_to", strconv.Itoa(start))
		page.Older = "?" + values.Encode()
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Content-Security-Policy", inboxPolicy)
	w.Header().Set("Referrer-Policy", "no-referrer")
	_ = t.Execute(w, page) // the client may have disconnected
}

// webLink matches a URL in plain text, without the punctuation that follows it.
var webLink = lazyregexp.New(`https?://[^\s<>"]*[^\s<>"'.,:;!?)\]]`)

// textPart is some plain text, and the link that follows it, if any.
type textPart struct{ Text, Link string }

func splitLinks(text string) (parts []textPart) {
	for {
		at := webLink.FindStringIndex(text)
		if at == nil {
			return append(parts, textPart{Text: text})
		}
		parts = append(parts, textPart{text[:at[0]], text[at[0]:at[1]]})
		text = text[at[1]:]
	}
}
