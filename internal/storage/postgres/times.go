package postgres

import (
	"time"

	"github.com/jackc/pgx/v5/pgtype"
)

// zeroToNull converts the zero time to NULL.
func zeroToNull(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	return &t
}

// zeroToInfinity converts a zero expiry to infinity.
func zeroToInfinity(t time.Time) pgtype.Timestamptz {
	if t.IsZero() {
		return pgtype.Timestamptz{InfinityModifier: pgtype.Infinity, Valid: true}
	}
	return pgtype.Timestamptz{Time: t, Valid: true}
}

// timeOrZero converts a stored time to UTC, and NULL or infinity to the zero time.
func timeOrZero(t pgtype.Timestamptz) time.Time {
	if !t.Valid || t.InfinityModifier != pgtype.Finite {
		return time.Time{}
	}
	return t.Time.UTC()
}

// timePtr is like timeOrZero, but returns nil instead of the zero time.
func timePtr(t pgtype.Timestamptz) *time.Time {
	u := timeOrZero(t)
	if u.IsZero() {
		return nil
	}
	return &u
}
