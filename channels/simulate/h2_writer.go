package simulate

import (
	"bufio"
	"bytes"
	"errors"
	"strconv"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// lingerTime is how long a closing connection stays open so that the client can read the GOAWAY.
const lingerTime = time.Second

// h2Writer is the writing half of a connection; it belongs to one goroutine.
type h2Writer struct {
	*h2Conn
	buf *bufio.Writer
	fr  *http2.Framer // used only for writing
	enc *hpack.Encoder
	hdr bytes.Buffer
	// window is the number of bytes that HTTP/2 flow control currently allows the server
	// to send. blocked holds the responses that must wait until the client allows more.
	window  int64
	blocked []op
}

func newH2Writer(c *h2Conn) *h2Writer {
	w := &h2Writer{h2Conn: c, buf: bufio.NewWriterSize(c.nc, 1<<15), window: initialWindow}
	w.fr = http2.NewFramer(w.buf, nil)
	w.enc = hpack.NewEncoder(&w.hdr)
	return w
}

// run executes queued writes in batches and closes the connection on return.
func (w *h2Writer) run() {
	defer w.nc.Close()
	var batch []op
	for range w.wake {
		w.mu.Lock()
		batch, w.ops = w.ops, batch[:0]
		ended := w.ended
		w.mu.Unlock()
		err := w.writeBatch(batch)
		if errors.Is(err, errLinger) {
			w.linger()
		}
		if err != nil || ended {
			w.markEnded()
			return
		}
	}
}

// writeBatch runs a batch of queued writes and flushes the buffer. It flushes even if one
// of them drops the connection, so that earlier responses still reach the client.
func (w *h2Writer) writeBatch(batch []op) (err error) {
	for i, o := range batch {
		if err = o(w); err != nil {
			break
		}
		batch[i] = nil
	}
	return errors.Join(err, w.buf.Flush())
}

// linger half-closes the connection and waits briefly for the client to close
// it. Closing immediately could cause a TCP reset that discards the GOAWAY.
func (w *h2Writer) linger() {
	if c, ok := w.nc.(interface{ CloseWrite() error }); ok {
		_ = c.CloseWrite() // the client may have disconnected
	}
	t := time.NewTimer(lingerTime)
	defer t.Stop()
	select {
	case <-t.C:
	case <-w.readEnded:
	}
}

// growWindow increases the send window and retries blocked responses.
func (w *h2Writer) growWindow(n int64) error {
	if w.window += n; w.window > 1<<31-1 {
		return w.goAway(1<<31-1, http2.ErrCodeFlowControl, true)
	}
	waiting := w.blocked
	w.blocked = nil
	for _, o := range waiting {
		if err := o(w); err != nil {
			return err
		}
	}
	return nil
}

func (c *h2Conn) responseOp(id uint32, a *response) op {
	return func(w *h2Writer) error {
		body := a.body()
		if int64(len(body)) > w.window {
			w.blocked = append(w.blocked, c.responseOp(id, a))
			return nil
		}
		w.open.Add(-1)
		w.window -= int64(len(body))
		if err := w.writeHeaders(id, a, len(body), len(body) == 0); err != nil || len(body) == 0 {
			return err
		}
		return w.fr.WriteData(id, true, body)
	}
}

// writeTruncated sends a body shorter than its Content-Length and drops the
// connection.
func (w *h2Writer) writeTruncated(id uint32, a *response) error {
	if err := w.writeHeaders(id, a, 64, false); err != nil {
		return err
	}
	if err := w.fr.WriteData(id, false, []byte(`{"rea`)); err != nil {
		return err
	}
	return errDrop
}

// writeTruncatedHeaders sends an incomplete header block and drops the connection.
func (w *h2Writer) writeTruncatedHeaders(id uint32) error {
	w.hdr.Reset()
	w.encodeField(":status", "200")
	if err := w.fr.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: w.hdr.Bytes()}); err != nil {
		return err
	}
	return errDrop
}

// writeMalformed sends a response without the required :status (RFC 9113 section
// 8.3.2).
func (w *h2Writer) writeMalformed(id uint32) error {
	w.open.Add(-1)
	w.hdr.Reset()
	w.encodeField("content-type", "application/json")
	return w.fr.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: w.hdr.Bytes(), EndStream: true, EndHeaders: true})
}

func (w *h2Writer) writeHeaders(id uint32, a *response, length int, end bool) error {
	w.hdr.Reset()
	w.encodeField(":status", strconv.Itoa(a.status))
	if a.id != "" {
		w.encodeField("apns-id", a.id)
	}
	switch {
	case a.html:
		w.encodeField("content-type", "text/html; charset=utf-8")
	case length > 0:
		w.encodeField("content-type", "application/json; charset=utf-8")
	}
	if length > 0 {
		w.encodeField("content-length", strconv.Itoa(length))
	}
	if a.retryAfter != "" {
		w.encodeField("retry-after", a.retryAfter)
	}
	if a.location != "" {
		w.encodeField("location", a.location)
	}
	return w.fr.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: w.hdr.Bytes(), EndStream: end, EndHeaders: true})
}

func (w *h2Writer) encodeField(name, value string) {
	// Marking apns-id as sensitive keeps its unique values from evicting reusable entries in the header
	// compression table. Writing to a buffer cannot fail.
	_ = w.enc.WriteField(hpack.HeaderField{Name: name, Value: value, Sensitive: name == "apns-id"})
}

func (w *h2Writer) resetStream(id uint32, code http2.ErrCode) error {
	w.open.Add(-1)
	return w.fr.WriteRSTStream(id, code)
}

// goAway sends a GOAWAY frame. If closes is true, the connection closes without
// waiting for open streams.
func (w *h2Writer) goAway(last uint32, code http2.ErrCode, closes bool) error {
	var debug []byte
	if code == http2.ErrCodeNo {
		debug = []byte(`{"reason":"IdleTimeout"}`)
	}
	if err := w.fr.WriteGoAway(last, code, debug); err != nil {
		return err
	}
	if closes {
		return errLinger
	}
	return nil
}
