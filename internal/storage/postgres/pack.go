package postgres

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/corrupt"
)

// The first byte of a packed value identifies its encoding.
const (
	packedText = 't' // unchanged text
	packedHex  = 'x' // decoded hexadecimal digits
	packedJSON = '{' // a JSON object, including this byte
)

var errPacked = errors.New("unknown encoding")

// packString encodes a string. Lowercase hexadecimal, as in effect keys and most device tokens, takes half the space.
func packString(s string) []byte {
	if raw, err := hex.DecodeString(s); err == nil && strings.ToLower(s) == s {
		return append([]byte{packedHex}, raw...)
	}
	return append([]byte{packedText}, s...)
}

// unpackString is the inverse of packString.
func unpackString(b []byte) (string, error) {
	switch {
	case len(b) == 0:
		return "", corrupt.Err
	case b[0] == packedHex:
		return hex.EncodeToString(b[1:]), nil
	case b[0] == packedText:
		return string(b[1:]), nil
	}
	return "", errPacked
}

// packAddress encodes an address as its packed value, or as JSON if it has other fields.
func packAddress(a notifier.Address) ([]byte, error) {
	if a == (notifier.Address{Value: a.Value}) {
		return packString(a.Value), nil
	}
	b, err := json.Marshal(a)
	if err != nil {
		return nil, fmt.Errorf("encode an address: %w", err)
	}
	return b, nil
}

func unpackAddress(b []byte) (a notifier.Address, err error) {
	if len(b) > 0 && b[0] == packedJSON {
		err = corrupt.DecodeJSON(b, &a)
	} else {
		a.Value, err = unpackString(b)
	}
	if err != nil {
		return notifier.Address{}, fmt.Errorf("decode the address: %w", err)
	}
	return a, nil
}

// addressOrZero returns the zero address if the stored one is unreadable, so that one row cannot fail a search or the
// event feed. Only a lease reports it.
func addressOrZero(b []byte) notifier.Address {
	a, _ := unpackAddress(b)
	return a
}

// packCollapse encodes a collapse ID, or returns nil if it has the default value, the effect key.
func packCollapse(id, effectKey string) []byte {
	if id == effectKey {
		return nil
	}
	return packString(id)
}

// unpackCollapse is the inverse of packCollapse.
func unpackCollapse(b []byte, effectKey string) (string, error) {
	if b == nil {
		return effectKey, nil
	}
	return unpackString(b)
}
