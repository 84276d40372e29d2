package cli

import (
	"strings"
	"testing"
	"time"
)

func TestParseTime_Date(t *testing.T) {
	t.Parallel()
	now := time.Now().In(time.FixedZone("PST", -8*60*60))
	want := time.Date(2026, time.December, 1, 0, 0, 0, 0, time.UTC)
	if got, err := parseTimeOrDate("2026-12-01", now, past); err != nil || !got.Equal(want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
	for _, s := range []string{"2026-02-30", "12/01/2026"} {
		if _, err := parseTimeOrDate(s, now, past); err == nil || !strings.Contains(err.Error(), "UTC") {
			t.Errorf("%s: got %v, want an error that names the zone", s, err)
		}
	}
}
