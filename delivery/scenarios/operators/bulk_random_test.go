package operators

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/reach"
	"github.com/notifier/notifier/internal/testkit"
)

var (
	bulkSeed  = flag.Uint64("bulk.seed", 1, "the first seed of TestBulkActions_Random")
	bulkSeeds = flag.Uint64("bulk.seeds", testkit.Size[uint64](4, 12), "the number of seeds of TestBulkActions_Random")
)

// TestBulkActions_Random gives two tenants the same random notifications. One tenant uses bulk actions with random
// filters. The other searches with the same filters, and acts on each listed delivery by its ID. Both must end up with
// the same timelines and provider requests. The seed determines the whole history, which "make thorough" also compares
// between the ledgers.
func TestBulkActions_Random(t *testing.T) {
	t.Parallel()
	for i := range *bulkSeeds {
		seed := *bulkSeed + i
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			history := newTwins(t, seed, openTwinSQLite).run()
			t.Run("postgres", func(t *testing.T) {
				testkit.RequireThorough(t)
				requireSameEntries(t, "the ledgers disagree", history, newTwins(t, seed, openTwinPostgres).run())
			})
		})
	}
}

// run alternates between random events and actions. It returns each action's counts and the resulting timelines.
func (w *twins) run() (history []string) {
	const steps = 16
	w.runEngine(w.acceptRandom, w.acceptRandomFanout, w.acceptRandom)
	for range steps {
		w.applyRandomEvent()
		a := w.randomAction()
		if a.kind == twinRetry {
			w.skipHour()
		}
		history = append(history, w.checkAction(a)...)
	}
	for _, problem := range w.store.Check(w.T.Context()) {
		w.T.Errorf("ledger invariant: %s", problem)
	}
	return history
}

// checkAction applies an action to both tenants and checks its properties. It returns the action's part of the history.
func (w *twins) checkAction(a *twinAction) []string {
	before := w.notifications(bulkTenant)
	defer func() {
		if w.T.Failed() {
			w.T.Logf("the action was %+v, on:\n%s", *a, strings.Join(w.describe(before), "\n"))
		}
	}()
	began := time.Now()
	predicted := w.actInBulk(a, true)
	w.requireTimelines(bulkTenant, before, "the dry run changed something")

	got := w.actInBulk(a, false)
	want := w.actOnListed(a)
	w.T.Logf("%s %s %s: %+v", a.kind, a.filter.State, a.filter.Reason, got)
	if got != want {
		w.T.Fatalf("the bulk action counted %+v, but the single actions %+v", got, want)
	}
	if !a.matchesDryRun(got, predicted) {
		w.T.Fatalf("the bulk action counted %+v, but its dry run %+v", got, predicted)
	}
	if got.done+got.redriven > 0 {
		w.runEngine()
	}
	after := w.notifications(bulkTenant)
	w.requireTimelines(singleTenant, after, "the single actions differ from the bulk action")
	for i := range before {
		w.checkRedrives(before[i], after[i])
	}

	// Retrying now is idempotent only during its cooldown, which a stalled machine could outlast.
	if a.kind != twinRetry || time.Since(began) < reach.RetryCooldown/3 {
		w.actInBulk(a, false)
		w.requireTimelines(bulkTenant, after, "repeating the action changed something")
	}
	return append(w.describe(after), fmt.Sprintf("%s %+v", a.kind, got))
}

// matchesDryRun requires equal counts, unless the action searches several states. A dry run stores nothing between the
// searches, so it can then count two hops of one route.
func (a *twinAction) matchesDryRun(got, predicted twinCounts) bool {
	if len(a.states()) > 1 {
		return got.done <= predicted.done && got.skipped == predicted.skipped
	}
	return got == predicted
}

// checkRedrives checks the deliveries that an action has added to a notification. Both tenants use the ledger's rules,
// so comparing them cannot reveal a wrong rule.
func (w *twins) checkRedrives(before, after *notifier.Notification) {
	for _, created := range after.Deliveries[len(before.Deliveries):] {
		original := &after.Deliveries[created.RedriveOf.Ordinal]
		mayHaveArrived := original.PossibleEffects > 0 && !reach.Has(original, notifier.ActNotSent)
		if mayHaveArrived && after.Order == notifier.OrderClaimFirst {
			w.T.Fatalf("%s repeats a claim_first message that may have arrived", created.ID)
		}
		for _, d := range before.Deliveries {
			if reach.Has(&d, notifier.ActCancel) {
				w.T.Fatalf("%s redrives a cancelled notification", created.ID)
			}
			sameMessage := d.ID == original.ID || d.Hop != original.Hop
			if sameMessage && d.Arrived() {
				w.T.Fatalf("%s repeats %s, which has arrived", created.ID, d.ID)
			}
		}
	}
}

// checkSearch checks that the pages of the single tenant's search list the wanted notifications.
func (w *twins) checkSearch(f notifier.Filter, want []notifier.ID) {
	var got []notifier.ID
	q := notifier.Search{Tenant: singleTenant, Filter: f, Limit: twinPageSize}
	for more := true; more; more = !q.Before.IsZero() {
		page, err := w.Engine.Search(w.T.Context(), q)
		w.require(err)
		got = append(got, page.IDs...)
		q.Before = page.Next
	}
	if !slices.Equal(got, want) {
		w.T.Fatalf("the search lists %v, but the timelines of %v match", got, want)
	}
}

func (w *twins) requireTimelines(tenant string, want []*notifier.Notification, problem string) {
	w.T.Helper()
	requireSameEntries(w.T, problem, w.describe(want), w.describe(w.notifications(tenant)))
}

// requireSameEntries reports only the first difference, because that usually causes the others.
func requireSameEntries(t *testing.T, problem string, want, got []string) {
	t.Helper()
	for i := range min(len(want), len(got)) {
		if got[i] != want[i] {
			t.Fatalf("%s:\ngot %s\nwant %s", problem, got[i], want[i])
		}
	}
	if len(got) != len(want) {
		t.Fatalf("%s: got %d entries, want %d", problem, len(got), len(want))
	}
}
