package admin

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/sqlite"
)

func TestForget(t *testing.T) {
	t.Parallel()
	f := enginetest.New(t, sqlite.Open)
	s, pending, inFlight := newService(f), f.Accept("pending"), f.Lease("in-flight")
	f.Unknown("finished")
	forget := func(sel notifier.Selection, want notifier.Acted) {
		t.Helper()
		sel.Recipient = "u_1"
		if got, err := s.Forget(t.Context(), sel, "ann"); err != nil || !cmp.Equal(got, want) {
			t.Errorf("got %+v, %v, want %+v", got, err, want)
		}
	}
	if _, err := s.Forget(t.Context(), notifier.Selection{Tenant: tenant}, "ann"); store.ErrorCode(err) != notifier.CodeInvalid {
		t.Errorf("without a recipient: got %v, want invalid", err)
	}
	forget(notifier.Selection{Tenant: "other"}, notifier.Acted{})
	forget(notifier.Selection{Tenant: tenant, DryRun: true}, notifier.Acted{Done: 3})
	forget(notifier.Selection{Tenant: tenant}, notifier.Acted{Done: 2, Refused: 1, Next: "0"})
	_, err := f.Ledger.Return(t.Context(), enginetest.Owner, []ledger.Return{{LeaseID: inFlight.LeaseID(), Reason: notifier.ReasonBackoff}})
	enginetest.Must(t, err)
	forget(notifier.Selection{Tenant: tenant, Cursor: "0"}, notifier.Acted{Done: 1})
	for _, id := range []notifier.DeliveryID{pending, inFlight.ID} {
		if d := f.State(id); d.State != notifier.StateCancelled || d.Reason != notifier.ReasonForgotten {
			t.Errorf("got %s, %s, want cancelled, forgotten", d.State, d.Reason)
		}
	}
}
