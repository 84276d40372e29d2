package simulate

import (
	"testing"
	"time"
)

func TestEffects_GrowingLogInUTC(t *testing.T) {
	t.Parallel()
	s, err := Start(Config{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	local := time.Date(2027, 1, 1, 9, 0, 0, 0, time.FixedZone("", 14*3600))
	for n := 1; n <= 3; n++ {
		if err := s.journal.write(&Entry{Time: local}); err != nil {
			t.Fatal(err)
		}
		got := s.Effects()
		if len(got) != n || got[0].Time.Format(time.RFC3339) != "2026-12-31T19:00:00Z" {
			t.Fatalf("got %+v, want %d entries in UTC", got, n)
		}
		clear(got) // must not affect the next call
	}
}
