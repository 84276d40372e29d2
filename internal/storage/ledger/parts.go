package ledger

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
)

var errParts = errors.New("truncated key-value pairs")

// EncodeParts encodes the hashes of a request's fields as length-prefixed name-value
// pairs. Hexadecimal values are stored as raw bytes. The format favors fast writes,
// because every notification stores these hashes and few are read back. The result is
// never nil, because the database column is NOT NULL.
func EncodeParts(parts map[string]string) []byte {
	b := binary.AppendUvarint(make([]byte, 0, 32*len(parts)+8), uint64(len(parts)))
	for k, v := range parts {
		b = append(binary.AppendUvarint(b, uint64(len(k))), k...)
		b = appendValue(b, v)
	}
	return b
}

// appendValue appends a length-prefixed value. The prefix's lowest bit is 0 for text
// and 1 for decoded hex.
func appendValue(b []byte, v string) []byte {
	if short, ok := appendHex(binary.AppendUvarint(b, uint64(len(v)/2)<<1|1), v); ok {
		return short
	}
	return append(binary.AppendUvarint(b, uint64(len(v))<<1), v...)
}

// appendHex appends the bytes that s encodes and reports whether s is lowercase
// hex.
func appendHex(b []byte, s string) ([]byte, bool) {
	for i := range len(s) {
		if s[i] < 'a' && s[i] > '9' {
			return b, false
		}
	}
	b, err := hex.AppendDecode(b, []byte(s))
	return b, err == nil
}

// cutValue decodes one appendValue result from the start of b.
func cutValue(b []byte) (v string, rest []byte, ok bool) {
	n, size := binary.Uvarint(b)
	if size <= 0 || n>>1 > uint64(len(b)-size) {
		return "", nil, false
	}
	b = b[size:]
	if n&1 == 1 {
		return hex.EncodeToString(b[:n>>1]), b[n>>1:], true
	}
	return string(b[:n>>1]), b[n>>1:], true
}

// DecodeParts is the inverse of EncodeParts.
func DecodeParts(b []byte) (map[string]string, error) {
	n, size := binary.Uvarint(b)
	if size <= 0 {
		return nil, errParts
	}
	b = b[size:]
	parts := make(map[string]string)
	for range n {
		var k, v string
		var ok bool
		if k, b, ok = cutString(b); !ok {
			return nil, errParts
		}
		if v, b, ok = cutValue(b); !ok {
			return nil, errParts
		}
		parts[k] = v
	}
	return parts, nil
}

// cutString decodes a length-prefixed string from the start of b.
func cutString(b []byte) (s string, rest []byte, ok bool) {
	n, size := binary.Uvarint(b)
	if size <= 0 || n > uint64(len(b)-size) {
		return "", nil, false
	}
	b = b[size:]
	return string(b[:n]), b[n:], true
}
