package status

import (
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/failing"
	"github.com/notifier/notifier/internal/storage/ledger"
)

func TestOfFailures_IsCriticalForAnHour(t *testing.T) {
	t.Parallel()
	now := time.Now()
	for age, want := range map[time.Duration]Level{time.Hour: Critical, time.Hour + time.Second: Blocking} {
		got := ofFailures([]failing.Failure{{Run: failing.Run{Last: now.Add(-age)}}}, now)
		if len(got) != 1 || got[0].Level != want {
			t.Errorf("after %s: got %+v, want the level %d", age, got, want)
		}
	}
}

func TestOfPauses(t *testing.T) {
	t.Parallel()
	got := ofPauses([]notifier.Pause{
		{ID: "1", Cause: notifier.PauseOperator, Type: "news"},
		{ID: "2", Cause: notifier.PauseRewound},
		{ID: "3", Cause: notifier.PauseCap, Type: "digest", Tenant: "acme"},
	})
	wantKinds(t, got, PausedByCap)
	if got[0].Tenant != "acme" {
		t.Errorf("got the tenant %q, want acme", got[0].Tenant)
	}
}

func TestOfRenames(t *testing.T) {
	t.Parallel()
	possible := map[string][]string{"weekly": {"digest", "offer"}}
	waiting := []ledger.Backlog{{State: notifier.StatePending, Reason: notifier.ReasonPossibleRename, Count: 1}}
	got := ofRenames(facts{possibleRenames: possible, backlog: waiting})
	wantKinds(t, got, PossibleRename)
	if want := "weekly may replace digest or offer"; !strings.HasSuffix(got[0].Detail, want) {
		t.Errorf("got %q, want it to end with %q", got[0].Detail, want)
	}
	// Nothing waits, or the policy has stated renamed_from since.
	wantKinds(t, ofRenames(facts{possibleRenames: possible, backlog: []ledger.Backlog{{Reason: notifier.ReasonDue, Count: 1}}}))
	wantKinds(t, ofRenames(facts{backlog: waiting}))
}
