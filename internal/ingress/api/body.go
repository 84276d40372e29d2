package api

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"mime"
	"net/http"
	"os"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/ingress/peers"
	"github.com/notifier/notifier/internal/ingress/strictjson"
)

// decodeBody reads the JSON object of a request that has no query, and calls decode for each field.
func (h *handler) decodeBody(w *recorder, r *http.Request, limit int, decode func(d *strictjson.Decoder, name string) error) error {
	if err := cmp.Or(checkQuery(r, nil, nil), checkJSONContentType(r.Header)); err != nil {
		return err
	}
	body, err := h.readBodyAndAcquireSlot(w, r, limit)
	if err != nil {
		return err
	}
	d := strictjson.NewDecoder(body)
	return d.Document(func(name string) error { return decode(d, name) })
}

// readBodyAndAcquireSlot reads a body of at most limit bytes, and then takes one of the maxInFlight request slots.
// Taking the slot last keeps slow uploads from blocking other requests.
func (h *handler) readBodyAndAcquireSlot(w *recorder, r *http.Request, limit int) ([]byte, error) {
	body, err := h.readBody(w, r, limit)
	if err != nil {
		return nil, err
	}
	return body, h.acquireSlot(w, h.slots, nil)
}

func (h *handler) readBody(w *recorder, r *http.Request, limit int) ([]byte, error) {
	if r.ContentLength > int64(limit) {
		return nil, bodyTooLarge(limit)
	}
	peer := peerOf(r)
	peer.SetStage(peers.Arriving)
	body, err := h.readWithinBudget(w, r, limit)
	peer.SetStage(peers.Busy)
	switch {
	case err == nil:
		w.bodyRead = true
		if closesIfUnread(r) {
			w.Header().Del("Connection")
		}
		return body, nil
	case errors.As(err, new(*notifier.Error)):
		return nil, err
	case errors.As(err, new(*http.MaxBytesError)):
		return nil, bodyTooLarge(limit)
	case peer.WasEvicted():
		return nil, calls.Overloaded("too many concurrent uploads; this request was the slowest and was aborted")
	}
	return nil, bodyIncomplete(err)
}

// readWithinBudget reads a body. If it exceeds calls.MaxBody, its size is reserved from the node's
// memory budget for large bodies until the response has been written.
func (h *handler) readWithinBudget(w *recorder, r *http.Request, limit int) ([]byte, error) {
	src := http.MaxBytesReader(w, r.Body, int64(limit))
	head, err := io.ReadAll(io.LimitReader(src, calls.MaxBody+1))
	if err != nil || len(head) <= calls.MaxBody {
		return head, err
	}
	size, budget := limit, h.svc.Limits.Bodies
	if r.ContentLength > 0 {
		size = int(r.ContentLength)
	}
	if matchRoute(r.URL.Path).isPublic() {
		budget = h.svc.Limits.PublicBodies
	}
	if w.releaseBody, err = budget.Reserve(size); err != nil {
		// Drain the body, because many clients read the response only after a complete upload.
		_, _ = io.Copy(io.Discard, src)
		return nil, err
	}
	body := bytes.NewBuffer(append(make([]byte, 0, size+bytes.MinRead), head...))
	_, err = body.ReadFrom(src)
	return body.Bytes(), err
}

// discardUnreadBody sends the response, and then discards the rest of the request body, up to maxDiscardBytes and until
// the read timeout. Closing a connection with unread data resets it. A client that is still writing would then miss the
// response, and nginx would consider the node down.
func discardUnreadBody(w *recorder, r *http.Request, body io.ReadCloser) {
	hasBody := body != nil && r.ContentLength != 0
	if !hasBody || w.bodyRead {
		return
	}
	if r.ProtoMajor != 1 { // HTTP/2 resets only the request's stream
		return
	}
	// A response of unknown length ends only when the handler returns, and a client may stop writing to wait for that.
	if w.Header().Get("Content-Length") == "" {
		return
	}
	// This must precede the flush, in which net/http waits for the rest of a small body.
	peerOf(r).SetStage(peers.Discarding)
	if err := http.NewResponseController(w).Flush(); err != nil {
		return // the client has disconnected
	}
	// At the limit, MaxBytesReader makes net/http delay the reset, but only if it has the original writer.
	rest := http.MaxBytesReader(w.ResponseWriter, body, maxDiscardBytes)
	_, err := io.Copy(io.Discard, rest) // after an error, net/http closes the connection
	// If a request with "Expect: 100-continue" gets a final response, net/http closes its body, and then the connection.
	// The client may be uploading nonetheless.
	if conn := connOf(r); conn != nil && errors.Is(err, http.ErrBodyReadAfterClose) && r.Header.Get("Expect") != "" {
		_, _ = io.CopyN(io.Discard, conn, maxDiscardBytes)
	}
}

// closesIfUnread reports whether the response to r must have "Connection: close" until readBody has read its body.
// Otherwise, net/http would close a chunked body before discardUnreadBody can read it, and after "Expect", discardUnreadBody
// could consume the connection's next request.
func closesIfUnread(r *http.Request) bool {
	if r.ProtoMajor != 1 || r.ContentLength == 0 {
		return false
	}
	return r.ContentLength < 0 || r.Header.Get("Expect") != ""
}

// delegate calls the handler of the metrics or the pages. Its response to a GET or HEAD request may lack the Content-Length
// that discardUnreadBody needs, so delegate first reads any body of such a request, or rejects it as too large.
func (h *handler) delegate(next http.Handler, w *recorder, r *http.Request) error {
	isRead := r.Method == http.MethodGet || r.Method == http.MethodHead
	if isRead && r.ContentLength != 0 {
		if _, err := h.readBody(w, r, maxBodyBytes); err != nil {
			return err
		}
	}
	next.ServeHTTP(w, r)
	return nil
}

// stalledUploadError reports a body that did not arrive within the read timeout. The request may be valid, so
// writeError gives it a status that clients retry.
type stalledUploadError struct{}

func (stalledUploadError) Error() string {
	return "the request body did not arrive within the read timeout; retry the request"
}

// Unwrap makes the request count as a rejection. Counting it as a server failure would let a slow client page the operator.
func (e stalledUploadError) Unwrap() error {
	return &notifier.Error{Code: notifier.CodeInvalid, Field: strictjson.Body, Message: e.Error()}
}

func bodyIncomplete(err error) error {
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return stalledUploadError{}
	}
	return &notifier.Error{Code: notifier.CodeInvalid, Field: strictjson.Body, Message: "the request body is incomplete", Err: err}
}

func bodyTooLarge(limit int) error { return calls.TooLarge("request body", limit) }

// checkJSONContentType requires a JSON content type, including variants such as
// application/vnd.api+json. This prevents CSRF: a browser cannot send such a type
// across origins without a preflight request, which is never granted. A missing type
// and curl's default form type need no preflight, so both are rejected.
func checkJSONContentType(hd http.Header) error {
	wrong := func(field, message string) error {
		return &notifier.Error{Code: notifier.CodeUnsupportedMediaType, Field: field, Message: message}
	}
	if values := hd.Values("Content-Type"); len(values) > 1 {
		return wrong("Content-Type", "the header must not appear more than once")
	}
	media, params, err := mime.ParseMediaType(hd.Get("Content-Type"))
	if err != nil || media != "application/json" && !strings.HasSuffix(media, "+json") {
		return wrong("Content-Type", "send the body as Content-Type: application/json")
	}
	if cs, ok := params["charset"]; ok && !strings.EqualFold(cs, "utf-8") && !strings.EqualFold(cs, "utf8") {
		return wrong("Content-Type", "the charset must be UTF-8")
	}
	for enc := range strings.SplitSeq(strings.Join(hd.Values("Content-Encoding"), ","), ",") {
		if enc = strings.TrimSpace(enc); enc != "" && !strings.EqualFold(enc, "identity") {
			return wrong("Content-Encoding", "send the body without a content encoding")
		}
	}
	return nil
}
