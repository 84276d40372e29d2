package pgarray

import (
	"bytes"
	"math"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgtype"
)

func TestRegister_EncodesLikePgx(t *testing.T) {
	t.Parallel()
	now, early := time.Now(), time.Date(1969, 1, 1, 0, 0, 0, 999, time.FixedZone("", 3600))
	own, library := pgtype.NewMap(), pgtype.NewMap()
	Register(own)
	for _, c := range []struct {
		oid   uint32
		value any
	}{
		{pgtype.BoolArrayOID, []bool{true, false}},
		{pgtype.Int2ArrayOID, []int16{math.MinInt16, 1}},
		{pgtype.Int4ArrayOID, []int32{-1, math.MaxInt32}},
		{pgtype.Int4ArrayOID, []int64{1}}, // another width is left to pgx
		{pgtype.Int8ArrayOID, []int64{math.MinInt64}},
		{pgtype.TextArrayOID, []string{"", "é"}},
		{pgtype.TextArrayOID, []string{}},
		{pgtype.TextArrayOID, []string(nil)},
		{pgtype.UUIDArrayOID, [][16]byte{{1}, {15: 2}}},
		{pgtype.ByteaArrayOID, [][]byte{nil, {}, {0}}},
		{pgtype.TimestamptzArrayOID, []*time.Time{nil, &now, &early, {}}},
		{pgtype.TimestamptzArrayOID, []pgtype.Timestamptz{{}, {Time: now, Valid: true},
			{InfinityModifier: pgtype.Infinity, Valid: true}, {InfinityModifier: pgtype.NegativeInfinity, Valid: true}}},
	} {
		encode := func(m *pgtype.Map) []byte {
			b, err := m.Encode(c.oid, pgtype.BinaryFormatCode, c.value, []byte{})
			if err != nil {
				t.Fatal(err)
			}
			if b != nil {
				b[7] = 0 // the server ignores the flag for NULLs
			}
			return b
		}
		if got, want := encode(own), encode(library); !bytes.Equal(got, want) || (got == nil) != (want == nil) {
			t.Errorf("%#v:\n got %x\nwant %x", c.value, got, want)
		}
	}
}
