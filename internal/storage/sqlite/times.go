package sqlite

import (
	"time"

	"github.com/notifier/notifier/internal/storage/transfer"
)

// never is the stored form of an unset deadline. It is later than any real time.
const never = transfer.Never

// toMicros converts a time to its stored form, Unix microseconds. The zero time is 0.
func toMicros(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMicro()
}

func fromMicros(us int64) time.Time {
	if us == 0 || us == never {
		return time.Time{}
	}
	return time.UnixMicro(us).UTC()
}

// toMicrosOrNever is like toMicros, but converts the zero time to the constant never.
func toMicrosOrNever(t time.Time) int64 {
	if t.IsZero() {
		return never
	}
	return t.UnixMicro()
}

func optionalTimeFromMicros(us int64) *time.Time {
	if us == 0 || us == never {
		return nil
	}
	t := fromMicros(us)
	return &t
}
