//lint:file-ignore SA1019 golang.org/x/net/http2 is frozen in favour of net/http, which has no frames to offer.

package streams

import (
	"runtime"
	"slices"
	"time"

	"golang.org/x/net/http2"
)

const (
	// writeTimeout limits one write to the connection.
	writeTimeout = 15 * time.Second
	// maxBatchBytes is the approximate size of one write: one TLS record. It is small so that a request is written
	// soon after its Leave callback has authorized it.
	maxBatchBytes = 16 << 10
	// headerEstimate is the approximate size of a request's headers.
	headerEstimate = 512
)

func (c *conn) writeLoop() {
	var out []byte
	var batch []*stream
	for {
		var ok bool
		if out, batch, ok = c.awaitWork(out[:0], batch[:0]); !ok {
			return
		}
		for _, s := range batch {
			out = c.startStream(out, s, s.request.Leave())
		}
		if len(out) == 0 {
			continue
		}
		// Ignore the error: if the deadline cannot be set, the write fails too.
		_ = c.wire.SetWriteDeadline(time.Now().Add(writeTimeout))
		if _, err := c.wire.Write(out); err != nil {
			c.close(err)
		}
	}
}

// awaitWork blocks until there are frames to write or requests that can start.
func (c *conn) awaitWork(out []byte, batch []*stream) ([]byte, []*stream, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.ended == nil {
		out = append(out, c.control...)
		c.control = c.control[:0]
		out = c.appendBlockedBodies(out)
		batch = c.dequeueBatch(batch, maxBatchBytes-len(out))
		if len(out)+len(batch) > 0 {
			return out, batch, true
		}
		c.wakeWriter.Wait()
		// Yield, so that other runnable goroutines can add their requests to this write.
		c.mu.Unlock()
		runtime.Gosched()
		c.mu.Lock()
	}
	return nil, nil, false
}

// dequeueBatch takes as many requests as the peer's limits and space allow.
func (c *conn) dequeueBatch(batch []*stream, space int) []*stream {
	free, credit, n := c.settings.streams-len(c.open)-c.resets.unconfirmed(), c.settings.credit, 0
	for ; n < len(c.queue) && len(batch) < free && space > 0; n++ {
		s := c.queue[n]
		if s.finished {
			continue
		}
		size := len(s.rest)
		// Wait until the whole body fits the flow-control window, unless no other request is in flight.
		if int64(size) > credit && len(c.open)+len(batch) > 0 {
			break
		}
		credit -= int64(size)
		space -= size + headerEstimate
		batch = append(batch, s)
	}
	c.queue = slices.Delete(c.queue, 0, n)
	c.starting = len(batch)
	return batch
}

// startStream appends a request to out, or fails it if Leave returned an error.
func (c *conn) startStream(out []byte, s *stream, leave error) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.starting--
	switch {
	case s.finished:
	case leave != nil:
		c.finishStream(s, leave)
	case c.ended != nil || c.gotGoAway:
		c.finishStream(s, &UnprocessedError{Cause: "the connection closed before the request was written", Draining: c.draining})
	default:
		return c.appendRequest(out, s)
	}
	c.wakeWriterOrClose()
	return out
}

// appendRequest opens a stream and appends the request's frames.
func (c *conn) appendRequest(out []byte, s *stream) []byte {
	first := c.lastID == 0
	if c.lastID = c.lastID + 2; first {
		c.lastID = 1
	}
	s.id, s.window = c.lastID, c.settings.window
	c.open[s.id] = s
	if s.id >= maxStreamID {
		c.retireLocked()
	}
	c.block = appendHeaderBlock(c.block[:0], s.request, first)
	var flags http2.Flags
	if len(s.rest) == 0 {
		flags = http2.FlagHeadersEndStream
	}
	out = appendHeaders(out, c.block, s.id, flags, c.settings.frame)
	if out = c.appendBody(out, s); len(s.rest) > 0 {
		c.stuck = append(c.stuck, s)
	}
	return out
}

// appendBlockedBodies continues the bodies that flow control had blocked.
func (c *conn) appendBlockedBodies(out []byte) []byte {
	c.stuck = slices.DeleteFunc(c.stuck, func(s *stream) bool {
		if s.finished {
			return true
		}
		out = c.appendBody(out, s)
		return len(s.rest) == 0
	})
	return out
}

// appendBody appends as much of a body as flow control allows.
func (c *conn) appendBody(out []byte, s *stream) []byte {
	for len(s.rest) > 0 {
		n := int(min(int64(len(s.rest)), int64(c.settings.frame), s.window, c.settings.credit))
		if n <= 0 {
			break
		}
		var flags http2.Flags
		if n == len(s.rest) {
			flags = http2.FlagDataEndStream
		}
		out = append(appendFrameHeader(out, n, http2.FrameData, flags, s.id), s.rest[:n]...)
		s.rest = s.rest[n:]
		s.window -= int64(n)
		c.settings.credit -= int64(n)
	}
	return out
}

// resets counts the streams that the client has reset but that may still count toward the peer's
// limit. The peer has seen a reset once it acknowledges the ping that follows it.
type resets struct {
	// pinged counts the resets sent before the unacknowledged ping. since counts those sent after that ping.
	pinged, since int
}

func (r *resets) unconfirmed() int { return r.pinged + r.since }

// Ping payloads. The acknowledgement of pingHello follows the peer's settings and any immediate
// GOAWAY. pingAlive is the health check, and pingResets confirms resets.
var pingHello, pingAlive, pingResets = [8]byte{'h'}, [8]byte{'a'}, [8]byte{'r'}

// queueReset queues a RST_STREAM frame. The caller holds mu.
func (c *conn) queueReset(id uint32, code http2.ErrCode) {
	c.control = appendReset(c.control, id, code)
	c.resets.since++
	c.pingToConfirmResets()
}

func (c *conn) pingToConfirmResets() {
	if c.resets.pinged == 0 && c.resets.since > 0 {
		c.resets.pinged, c.resets.since = c.resets.since, 0
		c.ping(pingResets)
	}
	c.wakeWriter.Signal()
}

func (c *conn) ping(data [8]byte) {
	c.control = appendPing(c.control, 0, data)
	c.wakeWriter.Signal()
}
