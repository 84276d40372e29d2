package postgres_test

import (
	"testing"

	"github.com/notifier/notifier"
)

func TestMark_Age(t *testing.T) {
	t.Parallel()
	l := openTestLedger(t, pooledDatabase(t))
	wantSince := func(mark string, want int64) {
		t.Helper()
		if got, err := l.MarksSince(t.Context(), mark); err != nil || got != want {
			t.Errorf("got %d marks since %q, %v; want %d", got, mark, err, want)
		}
	}
	first, last := wantKnownMark(t, l, ""), ""
	for range 20 {
		last = wantKnownMark(t, l, "")
	}
	wantSince(first, 20)
	wantSince(last, 0)
	wantSince("", 0)
	wantSince("1.0.1000.-7", 0)

	p, err := l.Pause(t.Context(), notifier.Pause{Order: notifier.OrderClaimFirst, Cause: notifier.PauseRewound})
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := l.Resume(t.Context(), p.ID, "ann", ""); err != nil {
		t.Fatal(err)
	}
	resumed := wantKnownMark(t, l, "")
	wantSince(first, 0)

	for pair, want := range map[[2]string]bool{
		{first, last}: true, {last, first}: false, {last, last}: false, {"", last}: false, {first, ""}: false, {first, resumed}: false,
	} {
		if got := l.MarkPrecedes(pair[0], pair[1]); got != want {
			t.Errorf("%q precedes %q: got %t, want %t", pair[0], pair[1], got, want)
		}
	}
}
