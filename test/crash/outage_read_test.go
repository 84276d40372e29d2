package crash

import (
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// bulkReader reads single-delivery notifications with a few SQL queries. Reading 100,000 of them one by one
// through the ledger takes minutes.
type bulkReader struct {
	*outageWorld
	db    *pgx.Conn
	all   []notifier.Notification
	place map[[16]byte]int

	// Scan targets for the current row.
	nid               [16]byte
	attempt           notifier.AttemptView
	started, finished pgtype.Timestamptz
}

// readAll returns all notifications of the current outage, and their types by ID.
func (w *outageWorld) readAll() (all []notifier.Notification, typeOf map[string]string) {
	w.T.Helper()
	db, err := pgx.Connect(w.T.Context(), w.Database)
	if err != nil {
		w.T.Fatal(err)
	}
	defer db.Close(w.T.Context())
	r := &bulkReader{outageWorld: w, db: db, place: map[[16]byte]int{}}
	typeOf = map[string]string{}
	for typ, ids := range w.ids {
		for _, s := range ids {
			id, err := notifier.ParseID(s)
			if err != nil {
				w.T.Fatal(err)
			}
			typeOf[s], r.place[id] = typ, len(r.all)
			r.all = append(r.all, notifier.Notification{ID: id,
				Deliveries: []notifier.DeliveryState{{ID: notifier.DeliveryID{Notification: id}, State: notifier.StatePending}}})
		}
	}
	r.readNotificationRows()
	r.readAttempts()
	r.readOutcomes()
	r.rereadWithEvidence()
	return r.all, typeOf
}

// forEachRow calls row for every row of a query whose first column is the notification ID.
func (r *bulkReader) forEachRow(text string, into []any, row func(*notifier.Notification, *notifier.DeliveryState)) {
	r.T.Helper()
	rows, err := r.db.Query(r.T.Context(), text)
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
		r.T.Fatal(err)
	}
}

func (r *bulkReader) readNotificationRows() {
	var order notifier.Order
	var accepted, expires time.Time
	r.forEachRow(`SELECT n.nid, p.send_order, n.accepted_at, n.expires_at FROM notification n JOIN policy p ON p.id = n.policy`, []any{&order, &accepted, &expires},
		func(n *notifier.Notification, _ *notifier.DeliveryState) {
			n.Order, n.AcceptedAt, n.ExpiresAt = order, accepted, expires
		})
}

// scanTargets returns the targets for the columns that attempts and outcomes share, followed by more.
func (r *bulkReader) scanTargets(more ...any) []any {
	return append([]any{&r.attempt.Fence, &r.attempt.Outcome, &r.attempt.Reason, &r.started, &r.finished}, more...)
}

func (r *bulkReader) addAttempt(d *notifier.DeliveryState, mayHaveArrived bool) {
	a, started, finished := r.attempt, r.started.Time, r.finished.Time
	a.StartedAt, a.FinishedAt = &started, &finished
	if d.Attempts = append(d.Attempts, a); mayHaveArrived {
		d.PossibleEffects++
	}
}

func (r *bulkReader) readAttempts() {
	var maybe bool
	r.forEachRow(`SELECT nid, fence, outcome, reason, started_at, finished_at, maybe FROM attempt_end ORDER BY nid, fence`, r.scanTargets(&maybe),
		func(_ *notifier.Notification, d *notifier.DeliveryState) { r.addAttempt(d, maybe) })
}

func (r *bulkReader) readOutcomes() {
	var state notifier.State
	var reason notifier.Reason
	var called bool
	r.forEachRow(`SELECT nid, fence, outcome, attempt_reason, started_at, finished_at, state, reason, called FROM outcome`, r.scanTargets(&state, &reason, &called),
		func(_ *notifier.Notification, d *notifier.DeliveryState) {
			if d.State, d.Reason = state, reason; !called {
				return
			}
			var o notifier.Outcome
			if err := o.UnmarshalText([]byte(r.attempt.Outcome)); err != nil {
				r.T.Fatal(err)
			}
			r.addAttempt(d, ledger.MayHaveArrived(o))
		})
}

// rereadWithEvidence reads the few notifications that have late evidence through the ledger, which applies
// that evidence to their state.
func (r *bulkReader) rereadWithEvidence() {
	var late []string
	r.forEachRow(`SELECT DISTINCT nid FROM evidence`, nil, func(n *notifier.Notification, _ *notifier.DeliveryState) { late = append(late, n.ID.String()) })
	for _, n := range r.ReadNotifications(late) {
		r.all[r.place[n.ID]] = n
	}
}
