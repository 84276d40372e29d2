package servertest

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strconv"
)

// message is one protocol message, which the proxy forwards whole.
type message struct {
	raw []byte
	// view is the text that matchers receive, or nil if the message is not a request.
	view []byte
	// replies is the number of replies that a request expects, or that a server message completes.
	replies int
	// localReply, if set, is returned to the client, and raw is not forwarded.
	localReply []byte
}

// wire splits both directions of a connection into messages.
type wire interface {
	readRequest(*bufio.Reader) (message, error)
	readReply(*bufio.Reader) (message, error)
}

// detectWire identifies the protocol from the client's first byte. A Redis command is an array, and
// a Postgres startup message begins with a length below 16 MB.
func detectWire(client *bufio.Reader) (wire, error) {
	first, err := client.Peek(1)
	if err != nil {
		return nil, err
	}
	switch first[0] {
	case '*':
		return respWire{}, nil
	case 0:
		return &postgresWire{statements: map[string]string{}}, nil
	default:
		return rawWire{}, nil
	}
}

// rawWire treats each read as one message.
type rawWire struct{}

func (rawWire) readRequest(r *bufio.Reader) (message, error) { return rawWire{}.readReply(r) }

func (rawWire) readReply(r *bufio.Reader) (message, error) {
	if _, err := r.Peek(1); err != nil {
		return message{}, err
	}
	raw := make([]byte, r.Buffered())
	_, err := io.ReadFull(r, raw)
	return message{raw: raw, view: raw, replies: 1}, err
}

// respWire is the Redis protocol, versions 2 and 3.
type respWire struct{}

func (respWire) readRequest(r *bufio.Reader) (message, error) {
	raw, err := readRESPValue(r, nil)
	return message{raw: raw, view: raw, replies: 1}, err
}

// readReply reads one RESP value. RESP3 pushes do not count as replies, because no request expects them.
func (respWire) readReply(r *bufio.Reader) (message, error) {
	raw, err := readRESPValue(r, nil)
	if err != nil {
		return message{}, err
	}
	if raw[0] == '>' {
		return message{raw: raw}, nil
	}
	return message{raw: raw, replies: 1}, nil
}

// maxMessageBytes keeps malformed input from exhausting memory.
const maxMessageBytes = 512 << 20

func readRESPValue(r *bufio.Reader, into []byte) ([]byte, error) {
	line, err := r.ReadBytes('\n')
	if err != nil {
		return nil, err
	}
	if len(line) < 3 {
		return nil, fmt.Errorf("a RESP line of %q", line)
	}
	into = append(into, line...)
	parts := 0
	switch line[0] {
	case '+', '-', ':', '_', '#', ',', '(':
		return into, nil
	case '$', '=', '!':
		n, err := parseRESPLength(line)
		if err != nil || n < 0 {
			return into, err
		}
		return readInto(r, into, n+2)
	case '*', '~', '>':
		parts = 1
	case '%':
		parts = 2
	default:
		return nil, fmt.Errorf("a RESP value that begins with %q", line[0])
	}
	n, err := parseRESPLength(line)
	if err != nil {
		return nil, err
	}
	for range max(n, 0) * parts {
		if into, err = readRESPValue(r, into); err != nil {
			return nil, err
		}
	}
	return into, nil
}

func parseRESPLength(line []byte) (int, error) {
	n, err := strconv.Atoi(string(line[1 : len(line)-2]))
	if err != nil {
		return 0, err
	}
	if n > maxMessageBytes {
		return 0, errors.New("a RESP value too large")
	}
	return n, nil
}

func readInto(r *bufio.Reader, into []byte, n int) ([]byte, error) {
	start := len(into)
	into = append(into, make([]byte, n)...)
	_, err := io.ReadFull(r, into[start:])
	return into, err
}
