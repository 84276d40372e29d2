package status

import (
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/failing"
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
		RenamePause("receipt", []string{"invoice"}),
	})
	wantKinds(t, got, PausedByCap, PausedForRename)
	if got[0].Tenant != "acme" || got[1].Tenant != "" {
		t.Errorf("got the tenants %q and %q, want acme and none", got[0].Tenant, got[1].Tenant)
	}
}
