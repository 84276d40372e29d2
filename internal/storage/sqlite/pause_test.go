package sqlite

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	"github.com/notifier/notifier"
)

// A node stops sending if it cannot refresh its pauses, so one tenant's slow searches must not delay that.
func TestPauses_DuringSlowQueries(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	l, err := Open(ctx, filepath.Join(t.TempDir(), "notifier.db"))
	requireNoError(t, err)
	defer l.Close()
	created, err := l.Pause(ctx, notifier.Pause{Tenant: "shop", Cause: notifier.PauseOperator})
	requireNoError(t, err)
	for range readers {
		occupied, err := l.reads.Conn(ctx)
		requireNoError(t, err)
		defer occupied.Close()
	}
	if got, err := l.Pauses(ctx); err != nil || len(got) != 1 || got[0].ID != created.ID {
		t.Errorf("got the pauses %+v, %v; want %s", got, err, created.ID)
	}
	if got, err := l.Approvals(ctx); err != nil || len(got) != 0 {
		t.Errorf("got the approvals %+v, %v; want none", got, err)
	}
}
