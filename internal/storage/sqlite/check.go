package sqlite

import (
	"context"
	"fmt"

	"github.com/notifier/notifier/internal/storage/ledger"
)

// invariant pairs the description of a violation (wrong) with a query that counts its occurrences (count).
type invariant struct{ wrong, count string }

func listInvariants() []invariant {
	return []invariant{
		{"deliveries are both in the queue and finished; a finished delivery must leave the queue",
			`SELECT count(*) FROM queue q JOIN outcome o ON o.nid = q.nid AND o.ordinal = q.ordinal`},
		{"accepted deliveries are neither in the queue nor finished", `SELECT count(*) FROM notification n JOIN delivery d
			ON d.d >= n.n AND d.d < n.n + n.deliveries
			LEFT JOIN queue q ON q.nid = n.nid AND q.ordinal = d.d - n.n LEFT JOIN outcome o ON o.nid = n.nid AND o.ordinal = d.d - n.n
			WHERE q.nid IS NULL AND o.nid IS NULL`},
		{"deliveries are missing or extra: the number queued or finished differs from the number accepted or redriven", `SELECT abs((SELECT coalesce(sum(deliveries), 0) FROM notification)
			+ (SELECT count(*) FROM delivery WHERE d < 0) - (SELECT count(*) FROM queue) - (SELECT count(*) FROM outcome))`},
		{"delivery rows are missing or belong to no accepted notification",
			`SELECT abs((SELECT coalesce(sum(deliveries), 0) FROM notification) - (SELECT count(*) FROM delivery WHERE d > 0))`},
		{"redriven deliveries have no valid original: the original delivery must have failed or ended as unknown, and must record the redrive", `SELECT count(*) FROM
				(SELECT nid, ordinal, d FROM queue UNION ALL SELECT nid, ordinal, d FROM outcome) x JOIN delivery d ON d.d = x.d
			WHERE (x.d < 0) <> (d.redrive_of IS NOT NULL) OR x.d < 0 AND NOT EXISTS (SELECT 1 FROM outcome o JOIN evidence e ON e.nid = o.nid AND e.ordinal = o.ordinal
				WHERE o.nid = x.nid AND o.ordinal = d.redrive_of AND o.ordinal < x.ordinal AND e.kind = 'redrive'
					AND (o.state IN ('dead', 'unknown', 'expired', 'rejected', 'suppressed')
						OR EXISTS (SELECT 1 FROM evidence r WHERE r.nid = o.nid AND r.ordinal = o.ordinal AND r.kind = 'receipt_rejected')))`},
		{"redrives did not create exactly one delivery", `SELECT abs((SELECT count(*) FROM evidence WHERE kind = 'redrive') - (SELECT count(*) FROM delivery WHERE d < 0))`},
		{"claim_first deliveries called the provider without the required permit", `SELECT count(*) FROM outcome WHERE send_order = 'claim_first'
			AND (called OR state = 'unknown' AND closed <> 'complete') AND state IN ('sent', 'rejected', 'unknown') AND permit_fence IS NOT fence
			AND attempt_reason <> 'ledger_rewound' AND NOT EXISTS (SELECT 1 FROM attempt a
				WHERE (a.nid, a.ordinal, a.fence) = (outcome.nid, outcome.ordinal, outcome.fence) AND a.reason = 'ledger_rewound')`}, // the permit may have been lost in a restore
		{"claim_first deliveries have more than one attempt that may have arrived, which violates at-most-once delivery", `SELECT count(*) FROM outcome
			WHERE send_order = 'claim_first' AND maybe + (called AND outcome IN ` + ledger.MayHaveArrivedSQL + `) > 1`},
		{"queued deliveries have a missing or unexpected send permit, or one issued for a different attempt",
			`SELECT count(*) FROM queue WHERE (state = 'sending') <> (permit_fence IS NOT NULL) OR permit_fence <> fence`},
		{"queued deliveries are leased but missing from the index of active leases, or pending but still in that index",
			`SELECT count(*) FROM queue WHERE (state <> 'pending') <> (` + isOpen + `)`},
		{"deliveries wait for a route that is closed", `SELECT count(*) FROM queue q
			WHERE q.reason = 'next_channel' AND NOT EXISTS (SELECT 1 FROM route r WHERE r.nid = q.nid)`},
		{"cancelled deliveries are still waiting in the queue", `SELECT count(*) FROM queue WHERE state = 'pending' AND cancel <> ''`},
		{"attempts are recorded twice", `SELECT count(*) FROM (SELECT 1 FROM attempt GROUP BY nid, ordinal, fence HAVING count(*) > 1)`},
		{"attempts have a higher fence (lease number) than any issued for their delivery", `SELECT count(*) FROM attempt a
			LEFT JOIN queue q ON q.nid = a.nid AND q.ordinal = a.ordinal LEFT JOIN outcome o ON o.nid = a.nid AND o.ordinal = a.ordinal
			WHERE a.fence > coalesce(q.fence, o.fence, -1)`},
		{"attempts are recorded as finished although their worker still holds the lease", `SELECT count(*) FROM attempt a
			JOIN queue q ON q.nid = a.nid AND q.ordinal = a.ordinal WHERE q.state <> 'pending' AND a.fence >= q.fence`},
		{"final attempts are stored twice, in the delivery's outcome and among its earlier attempts", `SELECT count(*) FROM attempt a
			JOIN outcome o ON o.nid = a.nid AND o.ordinal = a.ordinal WHERE o.called AND a.fence >= o.fence`},
		{"deliveries have a possible_effects count that differs from the number of recorded attempts that may have arrived", `SELECT count(*) FROM (
				SELECT nid, ordinal, maybe FROM queue UNION ALL SELECT nid, ordinal, maybe FROM outcome) x
			WHERE x.maybe <> (SELECT count(*) FROM attempt a WHERE a.nid = x.nid AND a.ordinal = x.ordinal AND a.maybe)`},
		{"idempotency keys point to the wrong notification",
			`SELECT count(*) FROM idem i LEFT JOIN notification n ON n.n = i.n WHERE n.tenant IS NOT i.tenant OR n.key IS NOT i.key`},
	}
}

// Check describes each violated ledger invariant, or returns nil. It scans the whole
// ledger and is meant for tests and reconciliation.
func (l *Ledger) Check(ctx context.Context) []string {
	var wrong []string
	for _, a := range listInvariants() {
		var n int64
		err := l.reads.QueryRowContext(ctx, a.count).Scan(&n)
		switch {
		case err != nil:
			wrong = append(wrong, fmt.Sprintf("cannot check whether %s: %v", a.wrong, err))
		case n != 0:
			wrong = append(wrong, fmt.Sprintf("%d %s", n, a.wrong))
		}
	}
	return wrong
}
