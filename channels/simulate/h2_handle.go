package simulate

import (
	"time"

	"golang.org/x/net/http2"
)

// processRequest processes a complete request. It runs on the reading goroutine, so
// requests are processed in arrival order.
func (c *h2Conn) processRequest(p *push) {
	e, a := p.route(c.svc).handleRequest(p, &c.who, time.Now())
	c.srv.reportPushRequest(e, p)
	if p.faultReplaces(a) {
		c.injectFault(p, e, a)
		return
	}
	c.logThenQueue(e, p, a, c.responseOp(p.id, a))
}

// logThenQueue appends e to the provider log and, once it is written, queues the write that responds to p. If
// logging fails, it drops the connection instead.
func (c *h2Conn) logThenQueue(e *Entry, p *push, a *response, then op) {
	if p.unlogged {
		c.queueWrite(then)
		return
	}
	if e.TookEffect || e.MayTakeEffect {
		c.last = max(c.last, p.id)
	}
	if e.Answer == "" {
		e.Answer = a.String()
	}
	p.route(c.svc).rememberRejection(p, &c.who, a)
	c.srv.journal.append(e, func(err error) {
		if err != nil {
			then = dropConnection
		}
		c.queueWrite(then)
	})
}

func (c *h2Conn) injectFault(p *push, e *Entry, a *response) {
	f := p.fault
	e.TookEffect = f.takesEffect(e.TookEffect)
	switch f.Kind {
	case FaultDelay:
		c.logThenQueue(e, p, a, func(*h2Writer) error {
			c.srv.wg.Go(func() {
				if c.srv.sleep(f.Delay) {
					c.queueWrite(c.responseOp(p.id, a))
				}
			})
			return nil
		})
	case FaultHang:
		e.Answer = "none"
		c.hung[p.id] = true
		c.logThenQueue(e, p, a, func(*h2Writer) error { return nil })
	case FaultDropReply:
		e.Answer = "none"
		c.logThenQueue(e, p, a, dropConnection)
	case FaultTruncate:
		e.Answer = "200 truncated"
		c.logThenQueue(e, p, a, func(w *h2Writer) error { return w.writeTruncated(p.id, a) })
	case FaultCutHeaders:
		e.Answer = "cut_headers"
		c.logThenQueue(e, p, a, func(w *h2Writer) error { return w.writeTruncatedHeaders(p.id) })
	case FaultMalformed:
		e.Answer = "malformed"
		c.logThenQueue(e, p, a, func(w *h2Writer) error { return w.writeMalformed(p.id) })
	case FaultStatus, FaultDeadToken, FaultRedirect:
		a = p.route(c.svc).faultResponse(f, a)
		e.TookEffect, e.MayTakeEffect = e.MayTakeEffect && f.takesEffect(a.accepts()), e.MayTakeEffect && p.route(c.svc).mayTakeEffect(a)
		c.logThenQueue(e, p, a, c.responseOp(p.id, a))
	case FaultRSTStream:
		code, _ := parseHTTP2ErrCode(f.Code) // checked when the fault was set
		if code == http2.ErrCodeRefusedStream {
			// REFUSED_STREAM guarantees that nothing was processed (RFC 9113 section 8.7).
			e.TookEffect, e.MayTakeEffect = f.takesEffect(false), false
		}
		e.Answer = "rst_stream " + f.Code
		c.logThenQueue(e, p, a, func(w *h2Writer) error { return w.resetStream(p.id, code) })
	case FaultGoAway:
		c.goAway(p, e, a)
	case FaultDropBefore, FaultCloseBeforeDot, FaultCloseAfterDot, FaultAcceptThenClose, FaultSlowDot, FaultReply, FaultTerse, FaultReceipt:
		c.logThenQueue(e, p, a, dropConnection) // unreachable: handled earlier or specific to other channels
	}
}

// goAway simulates a server shutdown by sending an HTTP/2 GOAWAY frame. The frame
// contains the highest stream ID that may have been processed. Requests on higher
// streams are never processed (RFC 9113 section 6.8).
func (c *h2Conn) goAway(p *push, e *Entry, a *response) {
	e.Answer = "goaway " + p.fault.Code
	code, last := http2.ErrCodeNo, c.last
	closes := true
	switch p.fault.Code {
	case GoAwayProcessed:
		last = max(last, p.id)
	case GoAwayUnprocessed:
		closes = false
	case GoAwayError:
		code = http2.ErrCodeEnhanceYourCalm
	}
	if p.id > last {
		e.TookEffect, e.MayTakeEffect = p.fault.takesEffect(false), false
	}
	c.refuseAbove = last
	c.logThenQueue(e, p, a, func(w *h2Writer) error {
		if !closes {
			w.open.Add(-1)
		}
		return w.goAway(last, code, closes)
	})
}

// httpResponse returns the default HTTP response for a fault that simulates a given
// status, an invalid address or a redirect.
func (f *Fault) httpResponse(ok *response) *response {
	switch f.Kind {
	case FaultDeadToken:
		// Round up, so that the uninstall follows a registration in the same millisecond.
		uninstalled := time.Now().Add(-f.Delay).UnixMilli() + 1
		return &response{status: 410, id: ok.id, reason: "Unregistered", timestamp: uninstalled}
	case FaultRedirect:
		return &response{status: 307, id: ok.id, location: "/redirected"}
	case FaultStatus, FaultDelay, FaultHang, FaultDropReply, FaultDropBefore, FaultTruncate, FaultCutHeaders, FaultMalformed, FaultRSTStream, FaultGoAway,
		FaultCloseBeforeDot, FaultCloseAfterDot, FaultAcceptThenClose, FaultSlowDot, FaultReply, FaultTerse, FaultReceipt:
	}
	return &response{status: f.Status, id: ok.id, reason: f.Reason, retryAfter: f.RetryAfter, html: f.HTML}
}
