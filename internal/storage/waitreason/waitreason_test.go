package waitreason

import (
	"maps"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
)

func TestTable_HasARowForEachWaitReason(t *testing.T) {
	t.Parallel()
	want := slices.Sorted(slices.Values(notifier.AllWaitReasons()))
	if diff := cmp.Diff(want, slices.Sorted(maps.Keys(table))); diff != "" {
		t.Errorf("(-AllWaitReasons +table):\n%s", diff)
	}
}

func TestColumn_Has(t *testing.T) {
	t.Parallel()
	for reason, want := range map[notifier.Reason]bool{
		notifier.ReasonBackoff: true,
		notifier.ReasonBreaker: false,
		notifier.ReasonRefused: false,
		notifier.ReasonNone:    false,
		"from_a_later_release": false,
	} {
		if got := Timed.Has(reason); got != want {
			t.Errorf("Timed.Has(%q) = %t, want %t", reason, got, want)
		}
	}
}

func TestColumn_SQL(t *testing.T) {
	t.Parallel()
	for column, want := range map[Column]string{
		Parked:    "('bad_credentials', 'breaker', 'paused')",
		Scheduled: "('quiet_hours', 'scheduled')",
	} {
		if got := column.SQL(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestTable_ColumnsAreConsistent(t *testing.T) {
	t.Parallel()
	for reason := range table {
		if Timed.Has(reason) && Ready.Has(reason) {
			t.Errorf("%s waits both for its due time and only for its account", reason)
		}
		if Withheld.Has(reason) && NeedsAccount.Has(reason) {
			t.Errorf("%s is withheld, so it must not count toward an outage", reason)
		}
		if Postpones.Has(reason) && !Timed.Has(reason) {
			t.Errorf("%s postpones a route's timer until a due time that it does not wait for", reason)
		}
	}
}
