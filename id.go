package notifier

import (
	"crypto/sha256"
	"encoding/base32"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"strings"
	"time"
	"uuid"
)

// ID identifies a notification. It is a UUIDv7, so IDs sort by acceptance time. Its
// string form, ntf_…, is URL-safe.
type ID [16]byte

// DeliveryID identifies a delivery by its notification and its index among that
// notification's deliveries. Its string form is dlv_….
type DeliveryID struct {
	Notification ID
	Ordinal      uint16
}

// Prefixes of notification and delivery IDs.
const (
	IDPrefix       = "ntf_"
	DeliveryPrefix = "dlv_"
)

// idEncoding is base32hex (RFC 4648 section 7) in lower case.
var idEncoding = base32.NewEncoding("0123456789abcdefghijklmnopqrstuv").WithPadding(base32.NoPadding)

// NewID returns the UUIDv7 for a time, a sub-millisecond sequence (12 bits are
// kept) and eight random bytes (62 bits are kept).
func NewID(t time.Time, seq uint16, random [8]byte) ID {
	var id ID
	ms := uint64(t.UnixMilli())
	id[0], id[1], id[2] = byte(ms>>40), byte(ms>>32), byte(ms>>24)
	id[3], id[4], id[5] = byte(ms>>16), byte(ms>>8), byte(ms)
	binary.BigEndian.PutUint16(id[6:], 0x7000|seq&0x0fff)
	copy(id[8:], random[:])
	id[8] = id[8]&0x3f | 0x80
	return id
}

// Time returns the ID's timestamp, with millisecond precision.
func (id ID) Time() time.Time {
	var b [8]byte
	copy(b[2:], id[:6])
	return time.UnixMilli(int64(binary.BigEndian.Uint64(b[:])))
}

// IsZero reports whether the id was never set.
func (id ID) IsZero() bool { return id == ID{} }

// String returns the ID in its API format.
func (id ID) String() string {
	return string(idEncoding.AppendEncode(append(make([]byte, 0, 32), IDPrefix...), id[:]))
}

// MarshalText implements encoding.TextMarshaler.
func (id ID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (id *ID) UnmarshalText(b []byte) (err error) {
	*id, err = ParseID(string(b))
	return err
}

// ParseID parses the format returned by ID.String.
func ParseID(s string) (ID, error) {
	var id ID
	b, err := decodeID(s, IDPrefix, len(id))
	copy(id[:], b)
	return id, err
}

// String returns the ID in its API format.
func (d DeliveryID) String() string {
	b := binary.BigEndian.AppendUint16(append(make([]byte, 0, 18), d.Notification[:]...), d.Ordinal)
	return string(idEncoding.AppendEncode(append(make([]byte, 0, 48), DeliveryPrefix...), b))
}

// MarshalText implements encoding.TextMarshaler.
func (d DeliveryID) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (d *DeliveryID) UnmarshalText(b []byte) (err error) {
	*d, err = ParseDeliveryID(string(b))
	return err
}

// ParseDeliveryID parses the format returned by DeliveryID.String.
func ParseDeliveryID(s string) (DeliveryID, error) {
	var d DeliveryID
	b, err := decodeID(s, DeliveryPrefix, len(d.Notification)+2)
	if err != nil {
		return d, err
	}
	copy(d.Notification[:], b)
	d.Ordinal = binary.BigEndian.Uint16(b[len(d.Notification):])
	return d, nil
}

// decodeID decodes s, rejecting non-canonical encodings.
func decodeID(s, prefix string, size int) ([]byte, error) {
	rest, ok := strings.CutPrefix(s, prefix)
	if !ok {
		return nil, fmt.Errorf("invalid id %q: must begin with %s", s, prefix)
	}
	b, err := idEncoding.DecodeString(rest)
	if err != nil || len(b) != size || idEncoding.EncodeToString(b) != rest {
		return nil, fmt.Errorf("malformed id %q", s)
	}
	return b, nil
}

// UUID formats an [EffectKey] as a lowercase version 8 UUID (RFC 9562 section 5.8), for
// providers that require one.
func UUID(effectKey string) string {
	b, err := hex.AppendDecode(make([]byte, 0, 64), []byte(effectKey))
	if err != nil || len(b) < 16 {
		b, _ = hex.DecodeString(Child(effectKey))
	}
	b = b[:16]
	b[6] = b[6]&0x0f | 0x80
	b[8] = b[8]&0x3f | 0x80
	return uuid.UUID(b).String()
}

// MaxKeyBytes is the longest idempotency key that is accepted.
const MaxKeyBytes = 255

// Child derives a key from parts as a lowercase hex SHA-256. Each part is prefixed
// with its eight-byte length, so ("a", "b/c") and ("a/b", "c") do not collide. The
// result is stable across releases.
func Child(parts ...string) string {
	b := make([]byte, 0, 256)
	for _, p := range parts {
		b = append(binary.BigEndian.AppendUint64(b, uint64(len(p))), p...)
	}
	sum := sha256.Sum256(b)
	return string(hex.AppendEncode(b[:0], sum[:]))
}

// EffectKey returns the key that identifies one message to one address. It is the same for every attempt, even if the
// ledger loses the delivery. Claim keys and the IDs sent to providers derive from it.
//
// The notification's ID would not do, because a request that is retried after a lost commit gets a new one. The address
// is part of the key so that a push to one phone does not block the push to another.
func EffectKey(tenant, key string, channel Channel, address string) string {
	return Child(tenant, key, string(channel), address)
}

// CheckKey validates an idempotency key: 1 to 255 bytes of printable ASCII, without
// leading or trailing spaces, which HTTP would strip from a header. It returns an
// *Error with CodeKeyRequired for an empty key and CodeInvalid for other violations.
func CheckKey(key string) error {
	if len(key) > MaxKeyBytes {
		return &Error{Code: CodeInvalid, Field: "key", Message: fmt.Sprintf("the idempotency key has %d bytes; at most %d are allowed", len(key), MaxKeyBytes)}
	}
	for i := range len(key) {
		if key[i] < 0x20 || key[i] > 0x7e {
			return &Error{Code: CodeInvalid, Field: "key", Message: fmt.Sprintf("the idempotency key contains byte 0x%02x at position %d; only printable ASCII is allowed", key[i], i)}
		}
	}
	if key == "" {
		return &Error{Code: CodeKeyRequired, Field: "key", Message: "an idempotency key is required: set the Idempotency-Key header or the key field, and reuse the value when you retry"}
	}
	if key[0] == ' ' || key[len(key)-1] == ' ' {
		return &Error{Code: CodeInvalid, Field: "key", Message: "the idempotency key must not begin or end with a space"}
	}
	return nil
}
