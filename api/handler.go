package api

import (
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

// handler serves all paths. It has no mux: there are few paths, and a mux
// answers unclean ones with a redirect of its own.
type handler struct {
	cfg Config
	log *slog.Logger
	// desk does what is asked for; the handler reads and writes.
	desk  *calls.Desk
	slots chan struct{}
}

// NewHandler returns the API over cfg. It panics when Accepter or Reader is
// missing, or when Registerer has other metrics of the same names.
func NewHandler(cfg Config) http.Handler {
	if cfg.Accepter == nil || cfg.Reader == nil {
		panic("api: Config needs an Accepter and a Reader")
	}
	if cfg.Log == nil {
		cfg.Log = slog.Default()
	}
	if cfg.Ring == nil {
		cfg.Ring = calls.NewRing(cfg.Keys)
	}
	desk := calls.NewDesk(calls.Config{
		Accepter:   cfg.Accepter,
		Reader:     cfg.Reader,
		Searcher:   cfg.Searcher,
		Waiter:     cfg.Waiter,
		Health:     cfg.Health,
		Pauser:     cfg.Pauser,
		Suppressor: cfg.Suppressor,
		Canceller:  cfg.Canceller,
		Resolver:   cfg.Resolver,
		Redriver:   cfg.Redriver,
		Fanouts:    cfg.Fanouts,
		Ring:       cfg.Ring,
		Limits:     cfg.Limits,
		Regions:    cfg.Regions,
		Registerer: cfg.Registerer,
		Log:        cfg.Log,
		Draining:   cfg.Draining,
	})
	return &handler{cfg: cfg, log: cfg.Log, desk: desk, slots: make(chan struct{}, maxInFlight)}
}

// target is a path that is served: its name in logs, what serves it, and with
// which methods, as the header Allow lists them.
type target struct {
	name    string
	methods string
	serve   func(*handler, *recorder, *http.Request) error
	// limited paths count against the requests in flight.
	limited bool
}

// public says that the path is reached by the name of public_url, and by those
// who hold no key: providers sign what they say, and the links of mails are sealed.
func (t target) public() bool {
	return strings.HasPrefix(t.name, receiptPath) || strings.HasPrefix(t.name, notifier.UnsubscribePath)
}

func (t target) allows(method string) bool {
	for allowed := range strings.SplitSeq(t.methods, ", ") {
		if method == allowed {
			return true
		}
	}
	return false
}

// route returns the target of a path. One that is not served has a nil serve.
func route(path string) target {
	const read, post, remove = http.MethodGet + ", " + http.MethodHead, http.MethodPost, http.MethodDelete
	switch path {
	case "/v1/notifications":
		return target{path, read + ", " + post, (*handler).notifications, true}
	case "/v1/batches":
		return target{path, post, (*handler).postBatch, true}
	case "/v1/fanouts":
		return target{path, read + ", " + post, (*handler).fanouts, true}
	case "/v1/caps":
		return target{path, read, (*handler).caps, true}
	case "/v1/events":
		return target{path, read, (*handler).events, true}
	case "/v1/pauses":
		return target{path, read + ", " + post, (*handler).pauses, true}
	case "/v1/erasures":
		return target{path, post, (*handler).forget, true}
	case "/v1/suppression-imports":
		return target{path, post, (*handler).importSuppressions, true}
	case "/v1/suppressions":
		return target{path, read + ", " + post, (*handler).suppressions, true}
	case "/v1/cancellations", "/v1/resolutions", "/v1/redrives":
		return target{path, post, (*handler).actOnAll, true}
	case "/healthz":
		return target{path, read, (*handler).healthz, false}
	case "/readyz":
		return target{path, read, (*handler).readyz, false}
	case "/metrics":
		return target{path, read, (*handler).metrics, false}
	case "/openapi.json":
		return target{path, read, (*handler).openAPI, false}
	}
	if id, ok := strings.CutPrefix(path, "/v1/notifications/"); ok && id != "" && !strings.Contains(id, "/") {
		return target{"/v1/notifications/{id}", read + ", " + remove, (*handler).notification, true}
	}
	if id, act, ok := strings.Cut(strings.TrimPrefix(path, deliveryPath), "/"); ok && strings.HasPrefix(path, deliveryPath) && id != "" {
		switch act {
		case "resolve":
			return target{deliveryPath + "{id}/resolve", post, (*handler).resolve, true}
		case "redrive":
			return target{deliveryPath + "{id}/redrive", post, (*handler).redrive, true}
		}
	}
	if id, ok := strings.CutPrefix(path, fanoutPath); ok && id != "" && !strings.Contains(id, "/") {
		return target{fanoutPath + "{id}", read, (*handler).fanout, true}
	}
	if id, ok := strings.CutPrefix(path, pausePath); ok && id != "" && !strings.Contains(id, "/") {
		return target{pausePath + "{id}", remove, (*handler).resume, true}
	}
	if id, ok := strings.CutPrefix(path, suppressionPath); ok && id != "" && !strings.Contains(id, "/") {
		return target{suppressionPath + "{id}", remove, (*handler).unsuppress, true}
	}
	if account, ok := strings.CutPrefix(path, receiptPath); ok && account != "" && !strings.Contains(account, "/") {
		return target{receiptPath + "{account}", post, (*handler).receipt, true}
	}
	if strings.HasPrefix(path, notifier.UnsubscribePath) {
		return target{notifier.UnsubscribePath + "{link}", read + ", " + post, (*handler).unsubscribe, false}
	}
	return target{name: "none"}
}

// route is route with the pages, and without what this handler leaves out.
func (h *handler) route(path string) target {
	t := route(path)
	if t.serve == nil && h.cfg.Pages != nil && h.cfg.Pages.Serves(path) {
		return target{name: pagesName, serve: (*handler).pages}
	}
	if h.cfg.AdminOnly && t.name != metricsPath {
		return target{name: "none"}
	}
	return t
}

// pagesName stands for the paths of all pages.
const (
	pagesName   = "pages"
	metricsPath = "/metrics"
)

// pages hands a request to the pages. They see to their methods, and to who may look.
func (h *handler) pages(w *recorder, r *http.Request) error {
	h.cfg.Pages.ServeHTTP(w, r)
	return nil
}

// ServeHTTP answers one request. Whatever goes wrong is answered with a
// problem document, a panic included.
func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	start, t := time.Now(), h.route(r.URL.Path)
	rec := &recorder{ResponseWriter: w}
	peer := peerOf(r)
	peer.Is(peers.Busy) // until the answer has been written: see watch
	defer rec.done()
	defer func() {
		if p := recover(); p != nil {
			h.recovered(rec, r, p)
		}
		h.log.LogAttrs(r.Context(), slog.LevelDebug, "request",
			slog.String("method", r.Method), slog.String("route", t.name),
			slog.Int("status", rec.status), slog.Duration("took", time.Since(start)))
	}()
	if err := h.serve(rec, r, t); err != nil {
		h.fail(rec, r, err)
	}
}

func (h *handler) serve(w *recorder, r *http.Request, t target) error {
	if t.name == pagesName {
		return t.serve(h, w, r)
	}
	if !t.public() {
		if err := h.cfg.Ring.CheckHost(r.Host); err != nil {
			return err
		}
	}
	if t.serve == nil && h.cfg.AdminOnly {
		return notServed("path not found on the admin listener; the API is served on listen.http")
	}
	if t.serve == nil {
		return &notifier.Error{Code: notifier.CodeNotFound, Field: "path",
			Message: "path not found; available paths: /v1/notifications, /v1/batches, /v1/fanouts, /v1/deliveries/{id}/resolve and /redrive, /v1/cancellations, /v1/resolutions, /v1/redrives, /v1/pauses, /v1/suppressions, /v1/caps, /v1/events, /v1/erasures, /v1/receipts/{account}, /healthz, /readyz and /metrics"}
	}
	if !t.allows(r.Method) {
		w.Header().Set("Allow", t.methods)
		writeProblem(w, http.StatusMethodNotAllowed, &notifier.Error{Code: notifier.CodeInvalid, Field: "method",
			Message: "method not allowed; use " + t.methods})
		return nil
	}
	// A request with a body is not worked on before that is there: readBody
	// takes its slot then.
	if t.limited && r.Method != http.MethodPost {
		if err := h.enter(w); err != nil {
			return err
		}
	}
	return t.serve(h, w, r)
}

// enter takes a slot, until the request has been answered.
func (h *handler) enter(w *recorder) error {
	select {
	case h.slots <- struct{}{}:
	default:
		return calls.Overloaded("too many concurrent requests")
	}
	w.slots = h.slots
	return nil
}

func (h *handler) notifications(w *recorder, r *http.Request) error {
	if r.Method == http.MethodPost {
		return h.post(w, r)
	}
	return h.list(w, r)
}

// authorize returns the request's caller, unless it lacks a scope.
func (h *handler) authorize(r *http.Request, scope Scope) (*calls.Caller, error) {
	who, err := h.cfg.Ring.Authenticate(r.Header.Values("Authorization"), r.Host)
	if err != nil {
		return nil, err
	}
	return who, who.May(scope)
}

// notServed is the error of a path behind which this server has nothing.
func notServed(message string) error {
	return &notifier.Error{Code: notifier.CodeNotFound, Field: "path", Message: message}
}

// recovered answers a request whose handler panicked.
func (h *handler) recovered(rec *recorder, r *http.Request, p any) {
	if err, ok := p.(error); ok && errors.Is(err, http.ErrAbortHandler) {
		panic(p)
	}
	h.log.LogAttrs(r.Context(), slog.LevelError, "request handler panicked",
		slog.String("route", route(r.URL.Path).name), slog.String("panic", calls.PanicText(p)), slog.String("stack", string(debug.Stack())))
	if rec.status == 0 {
		writeProblem(rec, http.StatusInternalServerError, calls.Shown(nil))
		return
	}
	// Half an answer must not look like a whole one.
	panic(http.ErrAbortHandler)
}

// recorder keeps the status that was sent; zero: none yet.
type recorder struct {
	http.ResponseWriter
	status int
	// slots has the slot that is held; nil: none is.
	slots chan struct{}
	// releaseBody returns a large body's share of the node's budget. It may be nil.
	releaseBody func()
}

func (r *recorder) done() {
	if r.releaseBody != nil {
		r.releaseBody()
	}
	if r.slots != nil {
		<-r.slots
	}
}

// WriteHeader keeps the first final status.
func (r *recorder) WriteHeader(status int) {
	if r.status == 0 && status >= http.StatusOK {
		r.status = status
	}
	r.ResponseWriter.WriteHeader(status)
}

// Write sends a 200 first, if nothing was sent.
func (r *recorder) Write(b []byte) (int, error) {
	if r.status == 0 {
		r.status = http.StatusOK
	}
	return r.ResponseWriter.Write(b)
}

// Unwrap lets http.ResponseController reach the connection.
func (r *recorder) Unwrap() http.ResponseWriter { return r.ResponseWriter }
