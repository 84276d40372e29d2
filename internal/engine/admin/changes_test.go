package admin

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/sqlite"
	"github.com/notifier/notifier/internal/storage/transfer"
)

// countChanges reads all pages, and counts the records of each key and state.
func countChanges(t *testing.T, s *Service, q request.ChangeQuery) map[string]int {
	t.Helper()
	counts := map[string]int{}
	for {
		page, err := s.Changes(t.Context(), q)
		enginetest.Must(t, err)
		for _, r := range page.Deliveries {
			counts[r.Key+" "+string(r.State)]++
		}
		if q.Cursor = page.Next; q.Cursor == "" {
			return counts
		}
	}
}

func TestChanges(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := enginetest.New(t, sqlite.Open)
		s := newService(f)
		cancel := func(ids ...notifier.DeliveryID) {
			_, err := f.Ledger.CancelMany(t.Context(), tenant, ids, notifier.Cancellation{Reason: notifier.ReasonOperator})
			enginetest.Must(t, err)
		}
		want := map[string]int{"confirmed sent": 1, "slow cancelled": 1, "new cancelled": 1}
		f.Unknown("unchanged")
		confirmed := f.Unknown("confirmed")
		f.Accept("still waiting")
		var campaign []notifier.DeliveryID
		for i := range changeRows + 10 {
			campaign = append(campaign, f.Accept(fmt.Sprint(i)))
			want[fmt.Sprint(i, " cancelled")] = 1
		}
		time.Sleep(30 * time.Minute)
		cancel(f.Accept("long ago"))
		time.Sleep(21 * 24 * time.Hour)
		slow := f.Accept("slow")
		cancel(f.Accept("just before"))
		time.Sleep(59 * time.Minute)

		since := time.Now()
		cancel(append(campaign, slow, f.Accept("new"))...) // the pages must divide changes that have one time
		time.Sleep(time.Second)
		_, err := f.Ledger.AddEvidence(t.Context(), enginetest.Owner, ledger.Evidence{
			LeaseID: confirmed.LeaseID(), Kind: ledger.EvidenceLate, Attempt: ledger.Attempt{StartedAt: since, Outcome: notifier.OutcomeSent},
		})
		enginetest.Must(t, err)
		if diff := cmp.Diff(want, countChanges(t, s, request.ChangeQuery{Tenant: tenant, Since: since})); diff != "" {
			t.Errorf("records (-want +got):\n%s", diff)
		}
		for _, q := range []request.ChangeQuery{{Tenant: "other", Since: since}, {Tenant: tenant, Types: []string{"other_*"}, Since: since}} {
			if got := countChanges(t, s, q); len(got) > 0 {
				t.Errorf("%+v: got %d records, want none", q, len(got))
			}
		}
	})
}

// slowTranscripts is a ledger whose reads are so slow that a page ends after two notifications.
type slowTranscripts struct{ store.Database }

func (l slowTranscripts) Transcripts(ctx context.Context, tenant string, ids []notifier.ID, maxBytes int) ([]ledger.Transcript, int, error) {
	time.Sleep(exportPageTime / 2)
	return l.Database.Transcripts(ctx, tenant, ids[:1], maxBytes)
}

func TestChanges_ContinuesAPageThatEndedEarly(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := enginetest.New(t, sqlite.Open)
		f.Ledger.Database = slowTranscripts{f.Ledger.Database}
		want := map[string]int{}
		var ids []notifier.DeliveryID
		for _, age := range []string{"late", "recent"} {
			time.Sleep(2 * ledger.LateAfter)
			for i := range 5 {
				ids = append(ids, f.Accept(fmt.Sprint(age, i)))
				want[fmt.Sprint(age, i, " cancelled")] = 1
			}
		}
		since := time.Now()
		_, err := f.Ledger.CancelMany(t.Context(), tenant, ids, notifier.Cancellation{Reason: notifier.ReasonOperator})
		enginetest.Must(t, err)
		if diff := cmp.Diff(want, countChanges(t, newService(f), request.ChangeQuery{Tenant: tenant, Since: since})); diff != "" {
			t.Errorf("records (-want +got):\n%s", diff)
		}
	})
}

func TestChanges_ReportsARestore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := enginetest.New(t, sqlite.Open)
		backedUp := time.Now()
		f.Unknown("in the backup")
		time.Sleep(30 * 24 * time.Hour)
		restored := time.Now()
		_, err := f.Ledger.Pause(t.Context(), transfer.RestorePause("test", "restored", backedUp))
		enginetest.Must(t, err)
		time.Sleep(time.Hour)
		f.Unknown("afterwards")
		page, err := newService(f).Changes(t.Context(), request.ChangeQuery{Tenant: tenant, Since: restored.Add(-time.Hour)})
		if err != nil || !page.RestoredAt.Equal(restored) || !page.GapStart.Equal(backedUp) {
			t.Errorf("got a restore at %v with a gap from %v, %v; want %v and %v", page.RestoredAt, page.GapStart, err, restored, backedUp)
		}
		if page, err = newService(f).Changes(t.Context(), request.ChangeQuery{Tenant: tenant, Since: time.Now()}); err != nil || !page.RestoredAt.IsZero() {
			t.Errorf("got a restore at %v, %v; want none after its time", page.RestoredAt, err)
		}
	})
}
