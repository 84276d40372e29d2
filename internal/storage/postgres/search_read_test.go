package postgres_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit/ledgertest"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// A search finds every candidate, although it reads those of distant days in separate statements.
func TestSearch_CandidatesOfDistantDays(t *testing.T) {
	t.Parallel()
	clock := ledgertest.NewClock()
	l := openTestLedger(t, privateDatabase(t), postgres.WithClock(clock.Now))
	var want []string
	for range 3 {
		for range 12 {
			want = slices.Insert(want, 0, fmt.Sprint("u_", len(want)))
			acceptAndComplete(t, l, want[0], notifier.StateRejected)
		}
		clock.Add(300 * 24 * time.Hour)
	}
	if diff := cmp.Diff(want, searchRecipients(t, l, notifier.Filter{State: notifier.StateRejected})); diff != "" {
		t.Errorf("recipients (-want +got):\n%s", diff)
	}
}

// A transaction pooler discards the connection's settings.
func TestSearch_DisablesJITBehindPooler(t *testing.T) {
	t.Parallel()
	pooler := servertest.NewPgBouncer(t, servertest.SharedPostgres(t), "pool_mode = transaction")
	l := openTestLedger(t, pooler.URL(privateDatabase(t)))
	if got := postgres.SettingDuringSearch(t, l, "jit"); got != "off" {
		t.Errorf("got jit=%s, want off", got)
	}
}
