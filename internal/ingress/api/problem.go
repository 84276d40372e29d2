package api

import (
	"encoding/json/v2"
	"errors"
	"log/slog"
	"maps"
	"net/http"
	"strconv"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// writeError responds with a problem document. The cause of a server error is logged but never
// sent.
func (h *handler) writeError(w http.ResponseWriter, r *http.Request, err error) {
	if errors.As(err, new(stalledUploadError)) {
		err = calls.Overloaded(err.Error())
	}
	e := calls.PublicError(err)
	status, again := calls.StatusOf(e.Code)
	if status >= http.StatusInternalServerError && r.Context().Err() == nil {
		h.log.LogAttrs(r.Context(), calls.LogLevel(e.Code), "request failed",
			slog.String("method", r.Method), slog.String("route", matchRoute(r.URL.Path).name),
			slog.String("code", string(e.Code)), slog.Any("error", err))
	}
	if e.Code == notifier.CodeUnauthenticated {
		challenge := "Bearer"
		if matchRoute(r.URL.Path).isPublic() {
			challenge = "Signature" // an API key would not help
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
	if after, ok := retryAfterSeconds(e.Details); ok && (again == calls.AgainLater || again == calls.AgainSame) {
		w.Header().Set("Retry-After", strconv.FormatInt(after, 10))
	}
	writeProblem(w, status, e)
}

// retryAfterSeconds returns the retry delay in details, rounded up.
func retryAfterSeconds(details map[string]any) (seconds int64, ok bool) {
	d, ok := details[calls.DetailRetryAfter].(time.Duration)
	if !ok || d < 0 {
		return 0, false
	}
	return int64((d + time.Second - 1) / time.Second), true
}

func writeProblem(w http.ResponseWriter, status int, e *notifier.Error) {
	writeResponse(w, status, "application/problem+json", problemDocument(status, e))
}

// problemDocument encodes an error as RFC 9457 JSON. It omits the type member, because clients
// branch on the code.
func problemDocument(status int, e *notifier.Error) []byte {
	core := map[string]any{"title": http.StatusText(status), "status": status, "code": string(e.Code), "detail": e.Message}
	if e.Field != "" {
		core["field"] = e.Field
	}
	doc := maps.Clone(e.Details)
	if doc == nil {
		doc = map[string]any{}
	}
	if after, ok := retryAfterSeconds(e.Details); ok {
		doc[calls.DetailRetryAfter] = after
	}
	delete(doc, "field")
	maps.Copy(doc, core)
	body, err := json.Marshal(doc, jsonOptions)
	if err != nil {
		// Drop the details if one of them cannot be encoded.
		body, _ = json.Marshal(core, jsonOptions)
	}
	return body
}

// Header values that all responses share. They must not be modified.
var (
	noStore = []string{"no-store"}
	noSniff = []string{"nosniff"}
)

// writeResponse sends a complete response, whose body can have several parts. It ignores write errors, which mean
// that the client has disconnected.
func writeResponse(w http.ResponseWriter, status int, contentType string, body ...[]byte) {
	size := 0
	for _, part := range body {
		size += len(part)
	}
	hd := w.Header()
	hd.Set("Content-Type", contentType)
	hd.Set("Content-Length", strconv.Itoa(size))
	hd["Cache-Control"], hd["X-Content-Type-Options"] = noStore, noSniff
	w.WriteHeader(status)
	for _, part := range body {
		_, _ = w.Write(part)
	}
}
