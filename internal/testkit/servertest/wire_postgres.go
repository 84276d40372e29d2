package servertest

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
)

// postgresWire is version 3 of the Postgres protocol, without encryption. A reply ends with
// ReadyForQuery, which follows the startup, each simple query and each Sync.
type postgresWire struct {
	started    bool
	statements map[string]string // SQL by statement name; used only by readRequest
}

const (
	sslRequest    = 80877103
	gssRequest    = 80877104
	cancelRequest = 80877102
)

func (w *postgresWire) readRequest(r *bufio.Reader) (message, error) {
	if !w.started {
		return w.readStartup(r)
	}
	raw, err := readPostgresMessage(r)
	if err != nil {
		return message{}, err
	}
	m := message{raw: raw}
	switch raw[0] {
	case 'Q':
		m.view, m.replies = raw, 1
	case 'F':
		m.view, m.replies = raw, 1
	case 'S':
		m.replies = 1
	case 'P':
		name, rest := cutCString(raw[5:])
		sql, _ := cutCString(rest)
		w.statements[name] = sql
	case 'B':
		_, rest := cutCString(raw[5:]) // the portal
		name, _ := cutCString(rest)
		m.view = append(append([]byte(w.statements[name]), 0), raw...)
	}
	return m, nil
}

// readStartup reads a message that precedes the session. It declines encryption on the server's
// behalf, because the proxy could not parse the traffic.
func (w *postgresWire) readStartup(r *bufio.Reader) (message, error) {
	head, err := r.Peek(8)
	if err != nil {
		return message{}, err
	}
	raw, err := readLengthPrefixed(r, nil)
	if err != nil {
		return message{}, err
	}
	switch binary.BigEndian.Uint32(head[4:]) {
	case sslRequest, gssRequest:
		return message{localReply: []byte{'N'}}, nil
	case cancelRequest:
		return message{raw: raw}, nil
	}
	w.started = true
	return message{raw: raw, replies: 1}, nil
}

func (w *postgresWire) readReply(r *bufio.Reader) (message, error) {
	raw, err := readPostgresMessage(r)
	if err != nil {
		return message{}, err
	}
	m := message{raw: raw}
	if raw[0] == 'Z' {
		m.replies = 1
	}
	return m, nil
}

func readPostgresMessage(r *bufio.Reader) ([]byte, error) {
	kind, err := r.ReadByte()
	if err != nil {
		return nil, err
	}
	return readLengthPrefixed(r, []byte{kind})
}

// readLengthPrefixed reads a message body whose length prefix includes itself.
func readLengthPrefixed(r *bufio.Reader, into []byte) ([]byte, error) {
	var length [4]byte
	if _, err := io.ReadFull(r, length[:]); err != nil {
		return nil, err
	}
	n := int(binary.BigEndian.Uint32(length[:]))
	if n < len(length) || n > maxMessageBytes {
		return nil, errors.New("a Postgres message of no sensible length")
	}
	return readInto(r, append(into, length[:]...), n-len(length))
}

func cutCString(b []byte) (string, []byte) {
	text, rest, _ := bytes.Cut(b, []byte{0})
	return string(text), rest
}
