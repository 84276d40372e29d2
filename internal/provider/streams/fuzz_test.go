//lint:file-ignore SA1019 golang.org/x/net/http2 is frozen in favour of net/http, which has no frames to offer.

package streams

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// A script is a sequence of steps of three bytes: an operation and its arguments a and b. An argument that selects a
// stream or a request counts from zero.
const (
	opRequest      = iota // a selects the body's size, and b the behavior
	opCancel              // cancels request a
	opRelease             // lets the Leave callbacks that are blocked return
	opStall               // the peer stops reading if a is odd, and resumes otherwise
	opSleep               // for a quarter of a second times a
	opAckPings            // acknowledges the pings so far
	opHeaders             // on stream a. b selects the status, and its highest bit ends the stream
	opData                // on stream a. b selects the size, and its highest bit ends the stream
	opReset               // on stream a, with the code b
	opGoAway              // with the last stream ID a and the code b
	opSetting             // a selects the setting, and b its value
	opWindowUpdate        // on the stream with the ID a. b selects the increment
	opFrame               // any frame of type a with the flags b. A stream ID, a length and the payload follow
	opClose               // closes the connection after a bytes of a frame
	opCount

	// noWait, added to an operation, runs the next step without waiting for the client to react.
	noWait = 0x80
	// endStream is the highest bit of an argument.
	endStream = 0x80
)

// The behaviors of a request.
const (
	leaveBlocks = 1 << iota // as if the writing goroutine were descheduled there
	leaveFails
	hasDeadline
)

var (
	fuzzSizes    = []int{2, 0, 1, 100, maxFrame + 1, initialWindow, MaxBody + 1}
	fuzzStatuses = []string{"200", "103", "429", "500", "ok", ""}
	fuzzValues   = []uint32{0, 1, 2, 100, maxFrame, initialWindow, 1<<24 - 1, math.MaxInt32, math.MaxUint32}
	fuzzBytes    = make([]byte, MaxBody+1)
	errNoLeave   = errors.New("the request is not authorized")
)

func pick[T any](from []T, n byte) T { return from[int(n)%len(from)] }

// FuzzConn_Frames runs requests against a peer that sends any sequence of frames. The client must not panic or hang,
// and must never report a request as not sent if the peer could have processed it.
func FuzzConn_Frames(f *testing.F) {
	const refused, streams, window = byte(http2.ErrCodeRefusedStream), byte(http2.SettingMaxConcurrentStreams), byte(http2.SettingInitialWindowSize)
	const earlyHints = 1 // the index of 103 in fuzzStatuses
	for _, seed := range [][]byte{
		{opRequest, 0, 0, opHeaders, 0, 0, opData, 0, endStream},
		{opRequest, 0, 0, opRequest, 0, 0, opGoAway, 1, 0, opClose, 0, 0},
		{opRequest, 0, 0, opRequest, 0, 0, opGoAway, 5, 0, opGoAway, 1, 0},
		{opRequest, 0, 0, opReset, 0, refused},
		{opRequest, 0, 0, opHeaders, 0, earlyHints, opReset, 0, refused},
		{opRequest, 0, 0, opHeaders, 0, earlyHints, opGoAway, 0, 0, opClose, 0, 0},
		{opSetting, window, 1, opRequest, 0, 0, opReset, 0, refused, opWindowUpdate, 1, 3},
		{opRequest, 0, leaveBlocks, opRequest, 0, leaveFails, opGoAway, 0, 0, opRelease, 0, 0},
		{opSetting, streams, 1, opRequest, 0, 0, opRequest, 0, hasDeadline, opCancel, 0, 0, opAckPings, 0, 0, opSleep, 40, 0},
		{opSetting, streams, 1, opRequest, 0, 0, opRequest, 0, 0, opCancel, 0, 0},
		{opStall, 1, 0, opRequest, 6, 0, opRequest, 0, 0, opSleep, 255, 0},
		{opRequest, 0, 0, opFrame, byte(http2.FrameHeaders), byte(http2.FlagHeadersEndHeaders), 1, 1, 0x88, opClose, 4, 0},
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, script []byte) {
		synctest.Test(t, func(t *testing.T) {
			p := newScriptedPeer(t)
			for script = script[:min(len(script), 600)]; len(script) >= 3; {
				script = p.runStep(script)
			}
			p.serveRemaining()
			p.conn.close(errors.New("the test is over"))
			synctest.Wait()
			for _, r := range p.requests {
				r.cancel()
				<-r.done
				p.checkResult(r)
			}
		})
	})
}

// scriptedRequest is a request with its result.
type scriptedRequest struct {
	path   string
	cancel context.CancelFunc
	done   chan struct{}
	answer *Answer
	err    error

	// The peer's mu guards the remaining fields.
	leaves           int  // calls of Leave
	authorized       bool // Leave returned nil
	authorizedInTime bool // it did so before roundTrip returned
	id               uint32
	complete         bool // the client wrote all of it
	responded        bool // the peer sent response headers, so its application had the request
	excluded         bool // a GOAWAY excluded it before any response
}

// scriptedPeer is the server side of a connection. It records what the client writes as soon as the write starts,
// because a socket may deliver the bytes of a write that blocks or fails.
type scriptedPeer struct {
	t    *testing.T
	conn *conn
	wire net.Conn
	// release is closed to unblock Leave callbacks.
	release chan struct{}
	// limited is set if the peer's limits may keep a request from being written.
	limited   bool
	bodyBytes int

	mu       sync.Mutex
	reading  chan struct{} // closed while the peer reads
	written  bytes.Buffer
	framer   *http2.Framer // reads written
	requests []*scriptedRequest
	streams  map[uint32]*scriptedRequest
	refused  map[uint32]bool // the streams that were refused before any response
	pings    [][8]byte
	// lastAllowed is the lowest stream ID of any GOAWAY.
	lastAllowed uint32
}

// tappedConn is the client's end of the connection.
type tappedConn struct {
	net.Conn
	peer *scriptedPeer
}

func (c tappedConn) Write(b []byte) (int, error) {
	c.peer.recordWrite(b)
	return c.Conn.Write(b)
}

func newScriptedPeer(t *testing.T) *scriptedPeer {
	near, far := net.Pipe()
	p := &scriptedPeer{t: t, wire: far, release: make(chan struct{}), reading: make(chan struct{}),
		streams: map[uint32]*scriptedRequest{}, refused: map[uint32]bool{}, lastAllowed: math.MaxUint32}
	p.framer = http2.NewFramer(nil, &p.written)
	p.framer.ReadMetaHeaders = hpack.NewDecoder(headerTable, nil)
	close(p.reading)
	go p.discardInput()
	go func() {
		p.send(http2.FrameSettings, 0, 0, nil)
		p.send(http2.FramePing, http2.FlagPingAck, 0, pingHello[:])
	}()
	var err error
	if p.conn, err = openConn(t.Context(), tappedConn{near, p}); err != nil {
		t.Fatal(err)
	}
	synctest.Wait()
	return p
}

func (p *scriptedPeer) discardInput() {
	for b := make([]byte, 4096); ; {
		p.mu.Lock()
		reading := p.reading
		p.mu.Unlock()
		<-reading
		if _, err := p.wire.Read(b); err != nil {
			return
		}
	}
}

func isClosed(c chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func (p *scriptedPeer) setStalled(stalled bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch reading := isClosed(p.reading); {
	case stalled && reading:
		p.reading = make(chan struct{})
	case !stalled && !reading:
		close(p.reading)
	}
}

func (p *scriptedPeer) recordWrite(b []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.written.Write(bytes.TrimPrefix(b, []byte(http2.ClientPreface))); p.written.Len() > 0; {
		frame, err := p.framer.ReadFrame()
		if err != nil {
			p.t.Errorf("the client wrote an invalid frame: %v", err)
			return
		}
		switch f := frame.(type) {
		case *http2.PingFrame:
			if !f.IsAck() {
				p.pings = append(p.pings, f.Data)
			}
		case *http2.MetaHeadersFrame:
			r := p.requests[slices.IndexFunc(p.requests, func(r *scriptedRequest) bool { return r.path == f.PseudoValue("path") })]
			if r.id != 0 || p.streams[f.StreamID] != nil {
				p.t.Errorf("%s was written twice, or stream %d was reused", r.path, f.StreamID)
			}
			r.id, r.complete, r.excluded, p.streams[f.StreamID] = f.StreamID, f.StreamEnded(), f.StreamID > p.lastAllowed, r
		case *http2.DataFrame:
			p.streams[f.StreamID].complete = f.StreamEnded()
		}
	}
}

// send writes a frame, and records what it means for the requests.
func (p *scriptedPeer) send(t http2.FrameType, flags http2.Flags, id uint32, payload []byte) {
	p.mu.Lock()
	switch r := p.streams[id]; {
	case t == http2.FrameHeaders && r != nil:
		r.responded = true
	case t == http2.FrameRSTStream && len(payload) == 4 && binary.BigEndian.Uint32(payload) == uint32(http2.ErrCodeRefusedStream):
		if r == nil || !r.responded {
			p.refused[id] = true
		}
	case t == http2.FrameGoAway && id == 0 && len(payload) >= 8:
		p.lastAllowed = min(p.lastAllowed, binary.BigEndian.Uint32(payload)&math.MaxInt32)
		for id, r := range p.streams {
			r.excluded = r.excluded || id > p.lastAllowed && !r.responded
		}
	}
	p.mu.Unlock()
	// The write fails if the connection is closed, which any step may cause.
	_, _ = p.wire.Write(append(appendFrameHeader(nil, len(payload), t, flags, id), payload...))
}

// sendHeaders sends response headers that name their stream.
func (p *scriptedPeer) sendHeaders(id uint32, status string, flags http2.Flags) {
	p.send(http2.FrameHeaders, flags|http2.FlagHeadersEndHeaders, id, appendField(appendField(nil, ":status", status), "stream", fmt.Sprint(id)))
}

func (p *scriptedPeer) sendSetting(id http2.SettingID, value uint32) {
	p.send(http2.FrameSettings, 0, 0, binary.BigEndian.AppendUint32([]byte{0, byte(id)}, value))
}

func (p *scriptedPeer) ackPings() (acked int) {
	p.mu.Lock()
	pings := p.pings
	p.pings = nil
	p.mu.Unlock()
	for _, data := range pings {
		p.send(http2.FramePing, http2.FlagPingAck, 0, data[:])
	}
	return len(pings)
}

// runStep runs the first step of a script, and returns the others.
func (p *scriptedPeer) runStep(script []byte) (rest []byte) {
	op, a, b, rest := script[0], script[1], script[2], script[3:]
	// Most frames concern a stream that exists. END_STREAM is 1.
	stream, end := uint32(int(a)%(len(p.requests)+1))*2+1, http2.Flags(b/endStream)
	switch op % noWait % opCount {
	case opRequest:
		p.startRequest(pick(fuzzSizes, a), b)
	case opCancel:
		if len(p.requests) > 0 {
			r := pick(p.requests, a)
			r.cancel()
			<-r.done // synctest reports a deadlock if the request ignores its context
		}
	case opRelease:
		close(p.release)
		p.release = make(chan struct{})
	case opStall:
		p.setStalled(a%2 == 1)
	case opSleep:
		time.Sleep(time.Duration(a) * time.Second / 4)
	case opAckPings:
		p.ackPings()
	case opHeaders:
		p.sendHeaders(stream, pick(fuzzStatuses, b%endStream), end)
	case opData:
		p.send(http2.FrameData, end, stream, fuzzBytes[:pick(fuzzSizes, b%endStream)])
	case opReset:
		p.send(http2.FrameRSTStream, 0, stream, []byte{0, 0, 0, b % 16})
	case opGoAway:
		p.send(http2.FrameGoAway, 0, 0, []byte{0, 0, 0, a % byte(2*len(p.requests)+2), 0, 0, 0, b % 16})
	case opSetting:
		id, value := http2.SettingID(a%8), pick(fuzzValues, b)
		p.limited = p.limited || id == http2.SettingInitialWindowSize || value == 0
		p.sendSetting(id, value)
	case opWindowUpdate:
		p.send(http2.FrameWindowUpdate, 0, uint32(a%16), binary.BigEndian.AppendUint32(nil, pick(fuzzValues, b)))
	case opFrame:
		if len(rest) >= 2 {
			id, payload := uint32(rest[0]%16), rest[2:min(len(rest), 2+int(rest[1]%32))]
			p.limited, rest = true, rest[2+len(payload):]
			p.send(http2.FrameType(a%12), http2.Flags(b), id, payload)
		}
	case opClose:
		_, _ = p.wire.Write(appendReset(nil, 1, http2.ErrCodeRefusedStream)[:a%13]) // as in send
		_ = p.wire.Close()                                                          // cannot fail
	}
	if op < noWait {
		synctest.Wait()
	}
	return rest
}

func (p *scriptedPeer) startRequest(size int, behavior byte) {
	if len(p.requests) == 16 {
		return
	}
	timeout := 24 * time.Hour
	if behavior&hasDeadline != 0 {
		timeout = 7 * time.Second
	}
	ctx, cancel := context.WithTimeout(p.t.Context(), timeout)
	r := &scriptedRequest{path: "/" + strconv.Itoa(len(p.requests)), cancel: cancel, done: make(chan struct{})}
	p.mu.Lock()
	p.requests = append(p.requests, r)
	p.mu.Unlock()
	p.bodyBytes += size
	release := p.release
	leave := func() error {
		if behavior&leaveBlocks != 0 {
			<-release
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		if r.leaves++; behavior&leaveFails != 0 {
			return errNoLeave
		}
		r.authorized = true
		return nil
	}
	go func() {
		defer close(r.done)
		r.answer, r.err = p.conn.roundTrip(ctx, &Request{Authority: "example.com", Path: r.path, Body: fuzzBytes[:size], Leave: leave})
		p.mu.Lock()
		defer p.mu.Unlock()
		r.authorizedInTime = r.authorized
	}()
}

// serveRemaining makes the peer healthy. Every request must then finish without the help of a timeout.
func (p *scriptedPeer) serveRemaining() {
	close(p.release)
	p.setStalled(false)
	// These frames wake the writer, so sending them needlessly would hide a missing signal.
	if p.limited || p.bodyBytes > initialWindow {
		p.sendSetting(http2.SettingMaxConcurrentStreams, 1)
		p.sendSetting(http2.SettingInitialWindowSize, 1<<20)
		p.send(http2.FrameWindowUpdate, 0, 0, binary.BigEndian.AppendUint32(nil, 4<<20))
	}
	served := map[uint32]bool{}
	for progress := true; progress; {
		synctest.Wait()
		progress = p.ackPings() > 0
		for _, r := range p.requests {
			p.mu.Lock()
			id, complete := r.id, r.complete
			p.mu.Unlock()
			if complete && !served[id] {
				served[id], progress = true, true
				p.sendHeaders(id, "200", http2.FlagHeadersEndStream)
			}
		}
	}
	for _, r := range p.requests {
		if !isClosed(r.done) {
			p.t.Errorf("%s hangs although the peer is healthy", r.path)
		}
	}
}

// checkResult compares a request's result with the frames that both sides wrote.
func (p *scriptedPeer) checkResult(r *scriptedRequest) {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, unprocessed := errors.AsType[*UnprocessedError](r.err)
	problem := ""
	switch {
	case (r.answer == nil) == (r.err == nil):
		problem = "want either a response or an error"
	case r.leaves > 1 || r.leaves == 1 && errors.Is(r.err, errRetired):
		problem = "Client.Do would call Leave twice"
	case r.id != 0 && (!r.authorizedInTime || errors.Is(r.err, errRetired)):
		problem = "it was written, although the result means that it was not started"
	case unprocessed && r.complete && !r.excluded:
		problem = "the peer could have processed it"
	case errors.Is(r.err, ErrRefused) && r.id != 0 && !p.refused[r.id]:
		problem = "the peer did not refuse it before responding"
	case r.answer == nil:
	case len(r.answer.Body) > MaxBody:
		problem = "the body is too long"
	case r.id != 0 && r.answer.Header.Get("stream") != "" && r.answer.Header.Get("stream") != fmt.Sprint(r.id):
		problem = "the response belongs to another stream"
	}
	if problem != "" {
		p.t.Errorf("%s on stream %d: got %+v, %v: %s", r.path, r.id, r.answer, r.err, problem)
	}
}
