package admin

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/engine/pause"
	"github.com/notifier/notifier/internal/engine/stats"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/sqlite"
)

const tenant = enginetest.Tenant

func newService(f *enginetest.Fixture) *Service {
	rec := stats.New(f.Ledger, enginetest.Owner, true, f.Log)
	return New(f.Ledger, f.Accounts, f.Rules, pause.New(f.Ledger, f.Accounts, f.Rules, rec.Pauses, f.Log), nil, rec, f.Log)
}

func selectAll() notifier.Selection {
	return notifier.Selection{Tenant: tenant, Filter: notifier.Filter{Type: enginetest.Type}}
}

func TestQueries_ShowPauses(t *testing.T) {
	t.Parallel()
	f := enginetest.New(t, sqlite.Open)
	s, id := newService(f), f.Accept("k")
	_, err := s.pauses.Pause(notifier.Pause{Channel: f.Lane.Channel})
	enginetest.Must(t, err)

	n, err := s.ByKey(t.Context(), tenant, "k")
	enginetest.Must(t, err)
	if d := n.Deliveries[0]; d.Reason != notifier.ReasonPaused || d.NextAttemptAt != nil {
		t.Errorf("got %s until %v, want paused indefinitely", d.Reason, d.NextAttemptAt)
	}
	backlog, err := s.Backlog(t.Context())
	want := []ledger.Backlog{{Channel: f.Lane.Channel, State: notifier.StatePending, Reason: notifier.ReasonPaused, Count: 1}}
	if diff := cmp.Diff(want, backlog); err != nil || diff != "" {
		t.Errorf("backlog: %v (-want +got):\n%s", err, diff)
	}
	page, err := s.Search(t.Context(), notifier.Search{Tenant: tenant, Limit: 10, Filter: notifier.Filter{State: notifier.StatePending, Reason: notifier.ReasonPaused}})
	if err != nil || !slices.Equal(page.IDs, []notifier.ID{id.Notification}) {
		t.Errorf("search: got %v, %v, want the paused notification", page.IDs, err)
	}
}

func TestCancelAll(t *testing.T) {
	t.Parallel()
	f := enginetest.New(t, sqlite.Open)
	s, id, sel := newService(f), f.Accept("pending"), selectAll()
	f.Lease("in-flight")
	for _, sel.DryRun = range []bool{true, false} {
		got, err := s.CancelAll(t.Context(), sel, notifier.Cancellation{Reason: notifier.ReasonCaller})
		if err != nil || got.Done != 1 || got.Refused != 1 {
			t.Errorf("dry run %v: got %+v, %v, want one cancelled and one too late", sel.DryRun, got, err)
		}
		if state := f.State(id).State; (state == notifier.StateCancelled) == sel.DryRun {
			t.Errorf("dry run %v: got state %s", sel.DryRun, state)
		}
	}
}

func TestResolveAll_RetryRedrivesOnce(t *testing.T) {
	t.Parallel()
	f := enginetest.New(t, sqlite.Open)
	s, id := newService(f), f.Unknown("k").ID
	for _, want := range []int{1, 0} {
		got, err := s.ResolveAll(t.Context(), selectAll(), notifier.Resolution{By: "ann", Force: true}, &notifier.Redrive{By: "ann"})
		if err != nil || got.Done != want || got.Redriven != want {
			t.Errorf("got %+v, %v, want %d resolved and redriven", got, err, want)
		}
	}
	n, err := s.Notification(t.Context(), tenant, id.Notification)
	enginetest.Must(t, err)
	if len(n.Deliveries) != 2 || n.Deliveries[1].RedriveOf != id {
		t.Errorf("got %+v, want the original and one redrive", n.Deliveries)
	}
}

func TestRedrive_ConflictIncludesState(t *testing.T) {
	t.Parallel()
	f := enginetest.New(t, sqlite.Open)
	_, _, err := newService(f).Redrive(t.Context(), tenant, notifier.Redrive{ID: f.Accept("k")})
	var conflict *notifier.Error
	if !errors.As(err, &conflict) || conflict.Code != notifier.CodeStateConflict || conflict.Details["state"] != "pending" {
		t.Errorf("got %#v, want a conflict with state pending", err)
	}
}

func TestCursor(t *testing.T) {
	t.Parallel()
	for _, id := range []notifier.ID{{}, notifier.NewID(time.Now(), 1, [8]byte{})} {
		if pass, before, err := parseCursor(formatCursor(1, id), 2); err != nil || pass != 1 || before != id {
			t.Errorf("got %d, %v, %v, want 1, %v", pass, before, err, id)
		}
	}
	for _, cursor := range []string{"2", "-1", "x", "0.x"} {
		if _, _, err := parseCursor(cursor, 2); store.ErrorCode(err) != notifier.CodeInvalid {
			t.Errorf("%q: got %v, want invalid", cursor, err)
		}
	}
}
