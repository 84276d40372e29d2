package postgres_test

import (
	"context"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit"
)

// A node stops sending if it cannot refresh its pauses, so one tenant's slow searches must not delay that.
func TestPauses_DuringSlowQueries(t *testing.T) {
	t.Parallel()
	l := openTestLedger(t, pooledDatabase(t))
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	created, err := l.Pause(ctx, notifier.Pause{Tenant: "shop", Cause: notifier.PauseOperator})
	if err != nil {
		t.Fatal(err)
	}
	postgres.OccupyReadConnections(t, l)
	if got, err := l.Pauses(ctx); err != nil || len(got) != 1 || got[0].ID != created.ID {
		t.Errorf("got the pauses %+v, %v; want %s", got, err, created.ID)
	}
	if got, err := l.Approvals(ctx); err != nil || len(got) != 0 {
		t.Errorf("got the approvals %+v, %v; want none", got, err)
	}
}
