package api

import (
	"log/slog"
	"maps"
	"net/http"
	"strconv"
	"time"

	"github.com/go-json-experiment/json"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// DetailRetryAfter is the member of notifier.Error.Details that says when the
// caller may come back, as a time.Duration. It is sent as the header
// Retry-After (RFC 9110 section 10.2.3) and, in seconds, in the problem document.
const DetailRetryAfter = calls.DetailRetryAfter

// Again says whether a request that was answered with an error may be sent
// again with the same key.
type Again = calls.Again

const (
	// AgainNo says that another copy meets the same answer.
	AgainNo = calls.AgainNo
	// AgainCorrected says that nothing was stored: the key is free for a
	// corrected request.
	AgainCorrected = calls.AgainCorrected
	// AgainLater says that the same request should come after Retry-After.
	AgainLater = calls.AgainLater
	// AgainSame says that the request may have been stored, and that the same
	// request with the same key will tell.
	AgainSame = calls.AgainSame
	// AgainBug says that the key stands for another request: the caller's
	// keys are not unique.
	AgainBug = calls.AgainBug
)

// StatusOf returns the status of a code. One that it does not know is a fault of
// ours: 500.
func StatusOf(code notifier.Code) (status int, again Again) { return calls.StatusOf(code) }

// fail answers with the problem that err is. The cause goes to the log, and
// never to the caller.
func (h *handler) fail(w http.ResponseWriter, r *http.Request, err error) {
	e := calls.Shown(err)
	status, again := StatusOf(e.Code)
	if status >= http.StatusInternalServerError && r.Context().Err() == nil {
		h.log.LogAttrs(r.Context(), calls.LevelOf(e.Code), "request failed",
			slog.String("method", r.Method), slog.String("route", route(r.URL.Path).name),
			slog.String("code", string(e.Code)), slog.Any("error", err))
	}
	if e.Code == notifier.CodeUnauthenticated {
		challenge := "Bearer"
		if route(r.URL.Path).public() {
			challenge = "Signature" // a key would not help
			if e.Field == "Authorization" {
				challenge = `Basic realm="receipts"`
			}
		}
		w.Header().Set("WWW-Authenticate", challenge)
	}
	if e.Code == notifier.CodeUnsupportedMediaType { // RFC 9110 section 15.5.16
		w.Header().Set("Accept", "application/json")
		w.Header().Set("Accept-Encoding", "identity")
	}
	if after, ok := retryAfter(e.Details); ok && (again == AgainLater || again == AgainSame) {
		w.Header().Set("Retry-After", strconv.FormatInt(after, 10))
	}
	writeProblem(w, status, e)
}

// retryAfter is the wait in Details in whole seconds, rounded up.
func retryAfter(details map[string]any) (seconds int64, ok bool) {
	d, ok := details[DetailRetryAfter].(time.Duration)
	if !ok || d < 0 {
		return 0, false
	}
	return int64((d + time.Second - 1) / time.Second), true
}

// writeProblem writes an RFC 9457 document.
func writeProblem(w http.ResponseWriter, status int, e *notifier.Error) {
	write(w, status, "application/problem+json", problemDocument(status, e))
}

// problemDocument is the document. Its type is about:blank, which is left out;
// the code is what programs branch on.
func problemDocument(status int, e *notifier.Error) []byte {
	core := map[string]any{"title": http.StatusText(status), "status": status, "code": string(e.Code), "detail": e.Message}
	if e.Field != "" {
		core["field"] = e.Field
	}
	doc := maps.Clone(e.Details)
	if doc == nil {
		doc = map[string]any{}
	}
	if after, ok := retryAfter(e.Details); ok {
		doc[DetailRetryAfter] = after
	}
	delete(doc, "field")
	maps.Copy(doc, core)
	body, err := json.Marshal(doc, outOptions)
	if err != nil {
		// A detail that JSON has no form for: the rest still says what is wrong.
		body, _ = json.Marshal(core, outOptions)
	}
	return body
}

// What every answer says. Nobody writes into these.
var (
	noStore = []string{"no-store"}
	noSniff = []string{"nosniff"}
)

// write sends a whole answer. An error here means that the caller is gone.
func write(w http.ResponseWriter, status int, contentType string, body []byte) {
	hd := w.Header()
	hd.Set("Content-Type", contentType)
	hd.Set("Content-Length", strconv.Itoa(len(body)))
	hd["Cache-Control"], hd["X-Content-Type-Options"] = noStore, noSniff
	w.WriteHeader(status)
	_, _ = w.Write(body)
}
