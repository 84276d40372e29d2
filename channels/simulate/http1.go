package simulate

import (
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"golang.org/x/net/http2/hpack"
)

// serveHTTP1 serves nc until it is closed.
func serveHTTP1(nc net.Conn, h http.Handler) {
	l := &oneConn{Conn: nc, ended: make(chan struct{})}
	s := &http.Server{Handler: h, ReadHeaderTimeout: 10 * time.Second, MaxHeaderBytes: 1 << 16}
	_ = s.Serve(l) // returns when the connection closes
}

// oneConn adapts a single connection to net.Listener.
type oneConn struct {
	net.Conn
	given bool
	once  sync.Once
	ended chan struct{}
}

// Accept returns the connection on the first call. Later calls block until it
// closes and return net.ErrClosed.
func (c *oneConn) Accept() (net.Conn, error) {
	if !c.given {
		c.given = true
		return c, nil
	}
	<-c.ended
	return nil, net.ErrClosed
}

func (c *oneConn) Close() error {
	c.once.Do(func() { close(c.ended) })
	return c.Conn.Close()
}

func (c *oneConn) Addr() net.Addr { return c.LocalAddr() }

// http1 serves a simulated provider over HTTP/1.1.
type http1 struct {
	srv *Server
	svc service
}

func (h http1) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p := &push{method: r.Method, path: r.URL.Path, headers: map[string]string{}}
	for name, values := range r.Header {
		p.headers[strings.ToLower(name)] = values[0]
		for _, v := range values {
			p.fields = append(p.fields, hpack.HeaderField{Name: name, Value: v})
		}
		p.duplicate = p.duplicate || len(values) > 1
	}
	body, err := io.ReadAll(io.LimitReader(r.Body, int64(h.svc.maxBody())+1))
	if err != nil {
		return // incomplete request
	}
	p.size = len(body)
	p.body, p.whole = body[:min(len(body), h.svc.maxBody())], true
	p.selectFault(h.srv.faults, h.svc)
	if p.fault != nil && p.fault.Kind == FaultDropBefore {
		panic(http.ErrAbortHandler)
	}
	e, a := p.route(h.svc).handleRequest(p, &provider{}, time.Now())
	h.srv.reportPushRequest(e, p)
	if p.faultReplaces(a) {
		h.injectFault(w, r, p, e, a)
		return
	}
	h.logRequest(p, e, a)
	writeResponse(w, a)
}

// logRequest writes e to the log, dropping the connection if that fails. Call it
// before responding.
func (h http1) logRequest(p *push, e *Entry, a *response) {
	if p.unlogged {
		return
	}
	if e.Answer == "" {
		e.Answer = a.String()
	}
	if h.srv.journal.write(e) != nil {
		panic(http.ErrAbortHandler)
	}
}

func (h http1) injectFault(w http.ResponseWriter, r *http.Request, p *push, e *Entry, a *response) {
	f := p.fault
	e.TookEffect = f.takesEffect(e.TookEffect)
	switch f.Kind {
	case FaultStatus, FaultDeadToken, FaultRedirect:
		a = p.route(h.svc).faultResponse(f, a)
		e.TookEffect, e.MayTakeEffect = e.MayTakeEffect && f.takesEffect(a.accepts()), e.MayTakeEffect && p.route(h.svc).mayTakeEffect(a)
		h.logRequest(p, e, a)
		writeResponse(w, a)
		return
	case FaultDelay:
		h.logRequest(p, e, a)
		if h.srv.sleep(f.Delay) {
			writeResponse(w, a)
			return
		}
	case FaultTruncate, FaultCutHeaders, FaultMalformed:
		e.Answer = f.describeCorruption(a.status)
		h.logRequest(p, e, a)
		f.writeCorrupted(w, a.status, `{"na`)
		return
	case FaultHang:
		e.Answer = "none"
		h.logRequest(p, e, a)
		select {
		case <-r.Context().Done():
		case <-h.srv.done:
		}
	case FaultDropReply, FaultDropBefore, FaultRSTStream, FaultGoAway,
		FaultCloseBeforeDot, FaultCloseAfterDot, FaultAcceptThenClose, FaultSlowDot, FaultReply, FaultTerse, FaultReceipt:
		e.Answer = "none"
		h.logRequest(p, e, a)
	}
	panic(http.ErrAbortHandler)
}

func writeResponse(w http.ResponseWriter, a *response) {
	head := w.Header()
	head.Set("Content-Type", "application/json; charset=utf-8")
	if a.html {
		head.Set("Content-Type", "text/html; charset=utf-8")
	}
	if a.retryAfter != "" {
		head.Set("Retry-After", a.retryAfter)
	}
	if a.location != "" {
		head.Set("Location", a.location)
	}
	w.WriteHeader(a.status)
	_, _ = w.Write(a.body()) // the client may have disconnected
}
