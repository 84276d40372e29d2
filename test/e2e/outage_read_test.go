package e2e

import (
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/ledger"
)

// bulkReader reads notifications of one delivery each, all at once: one by one,
// as the ledger does it, a hundred thousand take minutes.
type bulkReader struct {
	*outageWorld
	db    *pgx.Conn
	all   []notifier.Notification
	place map[[16]byte]int

	// What a row is read into.
	nid               [16]byte
	attempt           notifier.AttemptView
	started, finished pgtype.Timestamptz
}

// everything is all notifications, and what type each was sent as.
func (w *outageWorld) everything() (all []notifier.Notification, typeOf map[string]string) {
	w.t.Helper()
	db, err := pgx.Connect(w.t.Context(), w.database)
	if err != nil {
		w.t.Fatal(err)
	}
	defer db.Close(w.t.Context())
	r := &bulkReader{outageWorld: w, db: db, place: map[[16]byte]int{}}
	typeOf = map[string]string{}
	for typ, ids := range w.ids {
		for _, s := range ids {
			id, err := notifier.ParseID(s)
			if err != nil {
				w.t.Fatal(err)
			}
			typeOf[s], r.place[id] = typ, len(r.all)
			r.all = append(r.all, notifier.Notification{ID: id,
				Deliveries: []notifier.DeliveryState{{ID: notifier.DeliveryID{Notification: id}, State: notifier.StatePending}}})
		}
	}
	r.notifications()
	r.attempts()
	r.outcomes()
	r.settledLater()
	return r.all, typeOf
}

// each calls row for every row of a query, whose first column is the id.
func (r *bulkReader) each(text string, into []any, row func(*notifier.Notification, *notifier.DeliveryState)) {
	r.t.Helper()
	rows, err := r.db.Query(r.t.Context(), text)
	if err == nil {
		_, err = pgx.ForEachRow(rows, append([]any{&r.nid}, into...), func() error {
			i, ok := r.place[r.nid]
			switch {
			case r.over[notifier.ID(r.nid).String()]:
				return nil
			case !ok:
				return fmt.Errorf("nobody sent %s", notifier.ID(r.nid))
			}
			row(&r.all[i], &r.all[i].Deliveries[0])
			return nil
		})
	}
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *bulkReader) notifications() {
	var order notifier.Order
	var accepted, expires time.Time
	r.each(`SELECT n.nid, p.ord, n.accepted_at, n.expires_at FROM notification n JOIN policy p ON p.id = n.policy`, []any{&order, &accepted, &expires},
		func(n *notifier.Notification, _ *notifier.DeliveryState) {
			n.Order, n.AcceptedAt, n.ExpiresAt = order, accepted, expires
		})
}

// columns are those that attempts and outcomes have in common.
func (r *bulkReader) columns(more ...any) []any {
	return append([]any{&r.attempt.Fence, &r.attempt.Outcome, &r.attempt.Reason, &r.started, &r.finished}, more...)
}

func (r *bulkReader) add(d *notifier.DeliveryState, mayHaveArrived bool) {
	a, started, finished := r.attempt, r.started.Time, r.finished.Time
	a.StartedAt, a.FinishedAt = &started, &finished
	if d.Attempts = append(d.Attempts, a); mayHaveArrived {
		d.PossibleEffects++
	}
}

func (r *bulkReader) attempts() {
	var maybe bool
	r.each(`SELECT nid, fence, outcome, reason, started_at, finished_at, maybe FROM attempt_end ORDER BY nid, fence`, r.columns(&maybe),
		func(_ *notifier.Notification, d *notifier.DeliveryState) { r.add(d, maybe) })
}

func (r *bulkReader) outcomes() {
	var state notifier.State
	var reason notifier.Reason
	var called bool
	r.each(`SELECT nid, fence, outcome, attempt_reason, started_at, finished_at, state, reason, called FROM outcome`, r.columns(&state, &reason, &called),
		func(_ *notifier.Notification, d *notifier.DeliveryState) {
			if d.State, d.Reason = state, reason; !called {
				return
			}
			var o notifier.Outcome
			if err := o.UnmarshalText([]byte(r.attempt.Outcome)); err != nil {
				r.t.Fatal(err)
			}
			r.add(d, ledger.MayHaveArrived(o))
		})
}

// settledLater reads those again, by the ledger itself, of which there is a
// late word: few, and the rules for them are the ledger's.
func (r *bulkReader) settledLater() {
	var late []string
	r.each(`SELECT DISTINCT nid FROM evidence`, nil, func(n *notifier.Notification, _ *notifier.DeliveryState) { late = append(late, n.ID.String()) })
	for _, n := range r.notes(late) {
		r.all[r.place[n.ID]] = n
	}
}
