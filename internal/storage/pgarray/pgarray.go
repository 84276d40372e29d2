// Package pgarray encodes slices as Postgres arrays without reflection. pgx allocates for each element, and an accept
// statement has 27 elements per message.
package pgarray

import (
	"encoding/binary"
	"math"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgtype"
)

// Register makes a connection use this package for the slice types that it knows.
func Register(m *pgtype.Map) {
	for _, name := range []string{"_bool", "_bytea", "_int2", "_int4", "_int8", "_text", "_timestamptz", "_uuid"} {
		t, _ := m.TypeForName(name)
		m.RegisterType(&pgtype.Type{Name: t.Name, OID: t.OID, Codec: codec{t.Codec.(*pgtype.ArrayCodec)}})
	}
}

type codec struct{ *pgtype.ArrayCodec }

func (c codec) PlanEncode(m *pgtype.Map, oid uint32, format int16, value any) pgtype.EncodePlan {
	for _, p := range plans {
		if format == pgtype.BinaryFormatCode && p.encodes(c.ElementType.OID, value) {
			return p
		}
	}
	return c.ArrayCodec.PlanEncode(m, oid, format, value)
}

var plans = []interface {
	pgtype.EncodePlan
	encodes(element uint32, value any) bool
}{
	plan[bool]{pgtype.BoolOID, func(b []byte, v bool) []byte {
		if v {
			return append(appendLength(b, 1), 1)
		}
		return append(appendLength(b, 1), 0)
	}},
	plan[int16]{pgtype.Int2OID, func(b []byte, v int16) []byte { return binary.BigEndian.AppendUint16(appendLength(b, 2), uint16(v)) }},
	plan[int32]{pgtype.Int4OID, func(b []byte, v int32) []byte { return binary.BigEndian.AppendUint32(appendLength(b, 4), uint32(v)) }},
	plan[int64]{pgtype.Int8OID, appendInt64},
	plan[string]{pgtype.TextOID, func(b []byte, v string) []byte { return append(appendLength(b, len(v)), v...) }},
	plan[[16]byte]{pgtype.UUIDOID, func(b []byte, v [16]byte) []byte { return append(appendLength(b, len(v)), v[:]...) }},
	plan[[]byte]{pgtype.ByteaOID, func(b, v []byte) []byte {
		if v == nil {
			return appendLength(b, null)
		}
		return append(appendLength(b, len(v)), v...)
	}},
	plan[*time.Time]{pgtype.TimestamptzOID, func(b []byte, v *time.Time) []byte {
		if v == nil {
			return appendLength(b, null)
		}
		return appendTime(b, *v)
	}},
	plan[pgtype.Timestamptz]{pgtype.TimestamptzOID, func(b []byte, v pgtype.Timestamptz) []byte {
		switch {
		case !v.Valid:
			return appendLength(b, null)
		case v.InfinityModifier == pgtype.Infinity:
			return appendInt64(b, math.MaxInt64)
		case v.InfinityModifier == pgtype.NegativeInfinity:
			return appendInt64(b, math.MinInt64)
		}
		return appendTime(b, v.Time)
	}},
}

// null is the length of a NULL element.
const null = -1

// epoch is the start of 2000 in Unix microseconds.
const epoch = 946_684_800_000_000

func appendLength(b []byte, n int) []byte { return binary.BigEndian.AppendUint32(b, uint32(n)) }

func appendTime(b []byte, t time.Time) []byte { return appendInt64(b, t.UnixMicro()-epoch) }

func appendInt64(b []byte, v int64) []byte {
	return binary.BigEndian.AppendUint64(appendLength(b, 8), uint64(v))
}

// plan encodes a []T as an array of one element type.
type plan[T any] struct {
	element       uint32
	appendElement func([]byte, T) []byte
}

func (p plan[T]) encodes(element uint32, value any) bool {
	_, ok := value.([]T)
	return ok && element == p.element
}

func (p plan[T]) Encode(value any, b []byte) ([]byte, error) {
	all := value.([]T)
	if all == nil {
		return nil, nil
	}
	// pgx starts each statement with a tiny buffer, and append would grow it in many small steps.
	if typical := 48 * len(all); cap(b)-len(b) < typical {
		b = slices.Grow(b, max(5*typical, 2*len(b)))
	}
	// The header has the dimensions, a flag for NULLs that the server ignores, the type, the length and the lower bound.
	for _, n := range [...]int{1, 0, int(p.element), len(all), 1} {
		b = appendLength(b, n)
	}
	for _, v := range all {
		b = p.appendElement(b, v)
	}
	return b, nil
}
