package api

import (
	"cmp"
	"errors"
	"log/slog"
	"net/http"
	"runtime/debug"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/ingress/peers"
)

// handler serves the API. It does not use http.ServeMux, which would redirect unclean paths.
type handler struct {
	cfg Config
	log *slog.Logger
	// svc has the request logic shared with gRPC. The handler only decodes requests and encodes responses.
	svc *calls.Service
	// slots, receiptSlots and optOutSlots are the semaphores for maxInFlight, maxReceipts and reservedForOptOuts.
	slots, receiptSlots, optOutSlots calls.Slots
}

// NewHandler returns the API's handler. It panics if Registerer has conflicting metrics.
func NewHandler(cfg Config) http.Handler {
	svc := calls.NewService(cfg.Config)
	return &handler{
		cfg:          cfg,
		log:          svc.Log,
		svc:          svc,
		slots:        make(calls.Slots, maxInFlight),
		receiptSlots: make(calls.Slots, maxReceipts),
		optOutSlots:  make(calls.Slots, reservedForOptOuts),
	}
}

// endpoint is a route. name is its path pattern for logs, and methods is its Allow header.
type endpoint struct {
	name    string
	methods string
	serve   func(*handler, *recorder, *http.Request) error
	// limited is true if requests count against maxInFlight.
	limited bool
}

// isPublic reports whether the endpoint is reached through public_url, without an API key. Receipts
// are signed by the provider, and unsubscribe links are encrypted.
func (t endpoint) isPublic() bool {
	return strings.HasPrefix(t.name, receiptPath) || strings.HasPrefix(t.name, notifier.UnsubscribePath)
}

func (t endpoint) source() calls.Source {
	switch {
	case strings.HasPrefix(t.name, receiptPath):
		return calls.SourceReceipt
	case strings.HasPrefix(t.name, notifier.UnsubscribePath):
		return calls.SourceUnsubscribe
	case t.name == pagesName:
		return calls.SourceDashboard
	}
	return calls.SourceHTTP
}

func (t endpoint) allowsMethod(method string) bool {
	for allowed := range strings.SplitSeq(t.methods, ", ") {
		if method == allowed {
			return true
		}
	}
	return false
}

// matchRoute returns the API endpoint for a path. For an unknown path, its serve field is nil.
func matchRoute(path string) endpoint {
	const read, post, remove = http.MethodGet + ", " + http.MethodHead, http.MethodPost, http.MethodDelete
	switch path {
	case "/v1/notifications":
		return endpoint{path, read + ", " + post, (*handler).serveNotifications, true}
	case "/v1/batches":
		return endpoint{path, post, (*handler).postBatch, true}
	case "/v1/fanouts":
		return endpoint{path, read + ", " + post, (*handler).serveFanouts, true}
	case "/v1/caps":
		return endpoint{path, read, (*handler).listCaps, true}
	case "/v1/usage":
		return endpoint{path, read, (*handler).serveUsage, true}
	case "/v1/export":
		return endpoint{path, read, (*handler).serveExport, true}
	case "/v1/changes":
		return endpoint{path, read, (*handler).serveChanges, true}
	case "/v1/keys":
		return endpoint{path, read, (*handler).listKeys, true}
	case "/v1/types":
		return endpoint{path, read, (*handler).listTypes, true}
	case "/v1/events":
		return endpoint{path, read, (*handler).listEvents, true}
	case "/v1/pauses":
		return endpoint{path, read + ", " + post, (*handler).servePauses, true}
	case "/v1/erasures":
		return endpoint{path, post, (*handler).postErasure, true}
	case "/v1/suppression-imports":
		return endpoint{path, post, (*handler).importSuppressions, true}
	case "/v1/suppressions":
		return endpoint{path, read + ", " + post, (*handler).serveSuppressions, true}
	case "/v1/cancellations":
		return endpoint{path, post, (*handler).serveCancellations, true}
	case "/v1/resolutions":
		return endpoint{path, post, (*handler).serveBulkResolve, true}
	case "/v1/redrives":
		return endpoint{path, post, (*handler).serveBulkRedrive, true}
	case "/healthz":
		return endpoint{path, read, (*handler).serveHealthz, false}
	case "/readyz":
		return endpoint{path, read, (*handler).serveReadyz, false}
	case "/statusz":
		return endpoint{path, read, (*handler).serveStatusz, false}
	case "/metrics":
		return endpoint{path, read, (*handler).serveMetrics, false}
	case "/openapi.json":
		return endpoint{path, read, (*handler).serveOpenAPI, false}
	}
	if id, ok := strings.CutPrefix(path, "/v1/notifications/"); ok && id != "" && !strings.Contains(id, "/") {
		return endpoint{"/v1/notifications/{id}", read + ", " + remove, (*handler).serveNotification, true}
	}
	if id, act, ok := strings.Cut(strings.TrimPrefix(path, deliveryPath), "/"); ok && strings.HasPrefix(path, deliveryPath) && id != "" {
		switch act {
		case "resolve":
			return endpoint{deliveryPath + "{id}/resolve", post, (*handler).resolveDelivery, true}
		case "redrive":
			return endpoint{deliveryPath + "{id}/redrive", post, (*handler).redriveDelivery, true}
		case "resend":
			return endpoint{deliveryPath + "{id}/resend", post, (*handler).resendDelivery, true}
		}
	}
	if id, ok := strings.CutPrefix(path, fanoutPath); ok && id != "" && !strings.Contains(id, "/") {
		return endpoint{fanoutPath + "{id}", read, (*handler).serveGetFanout, true}
	}
	if id, ok := strings.CutPrefix(path, pausePath); ok && id != "" && !strings.Contains(id, "/") {
		return endpoint{pausePath + "{id}", remove, (*handler).endPause, true}
	}
	if id, ok := strings.CutPrefix(path, suppressionPath); ok && id != "" && !strings.Contains(id, "/") {
		return endpoint{suppressionPath + "{id}", remove, (*handler).removeSuppression, true}
	}
	if account, ok := strings.CutPrefix(path, receiptPath); ok && account != "" && !strings.Contains(account, "/") {
		return receiptEndpoint(account)
	}
	if strings.HasPrefix(path, notifier.UnsubscribePath) {
		return endpoint{notifier.UnsubscribePath + "{link}", read + ", " + post, (*handler).serveUnsubscribe, false}
	}
	return endpoint{name: "none"}
}

// findEndpoint is like matchRoute, but applies Config.Pages and Config.AdminOnly.
func (h *handler) findEndpoint(path string) endpoint {
	t := matchRoute(path)
	if t.serve == nil && h.cfg.Pages != nil && h.cfg.Pages.Serves(path) {
		return endpoint{name: pagesName, serve: (*handler).servePages}
	}
	if h.cfg.AdminOnly && t.name != metricsPath {
		return endpoint{name: "none"}
	}
	return t
}

// pagesName is the endpoint name of all pages.
const (
	pagesName   = "pages"
	metricsPath = "/metrics"
)

// servePages delegates to Config.Pages, which checks methods and credentials itself.
func (h *handler) servePages(w *recorder, r *http.Request) error {
	return h.delegate(h.cfg.Pages, w, r)
}

// ServeHTTP serves one request. It converts errors and panics to problem documents.
func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	start, t := time.Now(), h.findEndpoint(r.URL.Path)
	rec := &recorder{ResponseWriter: w}
	peer := peerOf(r)
	peer.SetStage(peers.Busy) // until the response is flushed; see trackConnections
	if closesIfUnread(r) {
		w.Header().Set("Connection", "close")
	}
	// This runs last, so that a rejected upload holds no slot. It gets the original body, which the dashboard replaces.
	defer discardUnreadBody(rec, r, r.Body)
	defer rec.release()
	defer func() {
		if p := recover(); p != nil {
			h.handlePanic(rec, r, p)
		}
		h.log.LogAttrs(r.Context(), slog.LevelDebug, "request",
			slog.String("method", r.Method), slog.String("route", t.name),
			slog.Int("status", rec.status), slog.Duration("took", time.Since(start)))
	}()
	if err := h.serveEndpoint(rec, r, t); err != nil {
		if rec.isSend {
			h.svc.RecordRejection(rec.sender, peekType(rec.sendBody), err)
		}
		if t.name != "/readyz" { // its 503 is a correct response
			h.svc.RecordFailure(t.source(), err)
		}
		h.writeError(rec, r, err)
	}
}

func (h *handler) serveEndpoint(w *recorder, r *http.Request, t endpoint) error {
	if t.name == pagesName {
		return t.serve(h, w, r)
	}
	if !t.isPublic() {
		if err := h.cfg.Ring.CheckHost(r.Host); err != nil {
			return err
		}
	}
	if t.serve == nil && h.cfg.AdminOnly {
		return notServedError("path not found on the admin listener; the API is served on listen.http")
	}
	if t.serve == nil {
		return &notifier.Error{Code: notifier.CodeNotFound, Field: "path",
			Message: "path not found; available paths: /v1/notifications, /v1/batches, /v1/fanouts, /v1/deliveries/{id}/resolve, /redrive and /resend, /v1/cancellations, /v1/resolutions, /v1/redrives, /v1/pauses, /v1/suppressions, /v1/caps, /v1/usage, /v1/export, /v1/changes, /v1/keys, /v1/types, /v1/events, /v1/erasures, /v1/receipts/{account}, /healthz, /readyz, /statusz and /metrics; " +
				cmp.Or(pathAdvice(r.URL.Path), "send on any channel with POST /v1/notifications, and see /openapi.json for the reference")}
	}
	if !t.allowsMethod(r.Method) {
		w.Header().Set("Allow", t.methods)
		message := "method not allowed; use " + t.methods
		if advice := pathAdvice(r.URL.Path); advice != "" {
			message += ", or " + advice
		}
		writeProblem(w, http.StatusMethodNotAllowed, &notifier.Error{Code: notifier.CodeInvalid, Field: "method", Message: message})
		return nil
	}
	// A POST takes its slot in readBodyAndAcquireSlot, after its body has arrived.
	if t.limited && r.Method != http.MethodPost {
		if err := h.acquireSlot(w, h.slots, nil); err != nil {
			return err
		}
	}
	return t.serve(h, w, r)
}

// acquireSlot calls Service.AcquireSlot. recorder.release returns the slot.
func (h *handler) acquireSlot(w *recorder, slots calls.Slots, sendType func() string) (err error) {
	w.slots, err = h.svc.AcquireSlot(slots, sendType)
	return err
}

// acquireCallbackSlot takes a slot for a receipt, an SMS reply or an unsubscribe. If receipts hold all the shared slots,
// a request that may be an opt-out takes a reserved one.
func (h *handler) acquireCallbackSlot(w *recorder, mayOptOut bool) error {
	err := h.acquireSlot(w, h.receiptSlots, nil)
	if err != nil && mayOptOut {
		return h.acquireSlot(w, h.optOutSlots, nil)
	}
	return err
}

func (h *handler) serveNotifications(w *recorder, r *http.Request) error {
	if r.Method == http.MethodPost {
		return h.postNotification(w, r)
	}
	return h.listNotifications(w, r)
}

func (h *handler) authorize(r *http.Request, needs calls.Permission) (*calls.Caller, error) {
	who, err := h.cfg.Ring.Authenticate(r.Header.Values("Authorization"), r.Host)
	if err != nil {
		return nil, err
	}
	return who, who.Require(needs)
}

// authorizeSend authorizes a send, batch or fan-out, and marks the request as one.
func (h *handler) authorizeSend(w *recorder, r *http.Request) (who *calls.Caller, err error) {
	w.isSend = true
	w.sender, err = h.authorize(r, calls.Send)
	return w.sender, err
}

// notServedError returns the 404 error for a path that only the other listener serves.
func notServedError(message string) error {
	return &notifier.Error{Code: notifier.CodeNotFound, Field: "path", Message: message}
}

// handlePanic logs a handler's panic and responds with 500.
func (h *handler) handlePanic(rec *recorder, r *http.Request, p any) {
	if err, ok := p.(error); ok && errors.Is(err, http.ErrAbortHandler) {
		panic(p)
	}
	h.log.LogAttrs(r.Context(), slog.LevelError, "request handler panicked",
		slog.String("route", matchRoute(r.URL.Path).name), slog.String("panic", calls.PanicText(p)), slog.String("stack", string(debug.Stack())))
	h.svc.RecordFailure(h.findEndpoint(r.URL.Path).source(), calls.PublicError(nil))
	if rec.status == 0 {
		writeProblem(rec, http.StatusInternalServerError, calls.PublicError(nil))
		return
	}
	// Abort the connection, so that a partial response does not look complete.
	panic(http.ErrAbortHandler)
}

// recorder tracks a response's status, which is zero until it is sent, and the resources that the
// request holds.
type recorder struct {
	http.ResponseWriter
	status int
	// bodyRead is true if readBody has read the whole request body.
	bodyRead bool
	// slots is the semaphore in which the request holds a slot, or nil.
	slots calls.Slots
	// releaseBody frees the memory reserved for a large request body. It may be nil.
	releaseBody func()
	// data is the memory reserved for the decoded body.
	data calls.DataReservation
	// isSend is true for a send, batch or fan-out that is not a dry run. If it fails, it is recorded as a
	// rejection with the sender and body that were read by then.
	isSend   bool
	sender   *calls.Caller
	sendBody []byte
}

func (r *recorder) release() {
	r.data.Release()
	if r.releaseBody != nil {
		r.releaseBody()
	}
	if r.slots != nil {
		r.slots.Release()
	}
}

// WriteHeader records the first status that is not informational.
func (r *recorder) WriteHeader(status int) {
	if r.status == 0 && status >= http.StatusOK {
		r.status = status
	}
	r.ResponseWriter.WriteHeader(status)
}

// Write records the implicit 200 status.
func (r *recorder) Write(b []byte) (int, error) {
	if r.status == 0 {
		r.status = http.StatusOK
	}
	return r.ResponseWriter.Write(b)
}

// Unwrap lets http.ResponseController reach the connection.
func (r *recorder) Unwrap() http.ResponseWriter { return r.ResponseWriter }
