package postgres

import (
	"context"
	"fmt"

	"github.com/notifier/notifier/internal/storage/ledger"
)

// invariant pairs a description of a violation with the query that counts such violations.
type invariant struct{ wrong, count string }

const unfinishedSQL = `(SELECT nid, ordinal, send_order, status, fence, permit_fence, maybe, cancel FROM queue
	UNION ALL SELECT nid, ordinal, send_order, 0::smallint, fence, NULL, maybe, cancel FROM later)`

func listInvariants() []invariant {
	return []invariant{
		{"deliveries are queued twice",
			`SELECT count(*) FROM (SELECT 1 FROM ` + unfinishedSQL + ` x GROUP BY nid, ordinal HAVING count(*) > 1) y`},
		{"deliveries are both in the queue and finished; a finished delivery must leave the queue", `SELECT count(*) FROM ` + unfinishedSQL + ` q JOIN outcome o ON o.nid = q.nid AND o.ordinal = q.ordinal`},
		{"accepted deliveries are neither in the queue nor finished", `SELECT count(*) FROM delivery d
			LEFT JOIN ` + unfinishedSQL + ` q ON q.nid = d.nid AND q.ordinal = d.ordinal LEFT JOIN outcome o ON o.nid = d.nid AND o.ordinal = d.ordinal
			WHERE q.nid IS NULL AND o.nid IS NULL`},
		{"deliveries are missing or extra: the number queued or finished differs from the number accepted or redriven", `SELECT abs((SELECT coalesce(sum(deliveries), 0) FROM notification)
			+ (SELECT count(*) FROM delivery WHERE redrive_of IS NOT NULL) - (SELECT count(*) FROM ` + unfinishedSQL + ` x) - (SELECT count(*) FROM outcome))`},
		{"delivery rows are missing or belong to no accepted notification",
			`SELECT abs((SELECT coalesce(sum(deliveries), 0) FROM notification) - (SELECT count(*) FROM delivery WHERE redrive_of IS NULL))`},
		{"redriven deliveries have no valid original: the original delivery must have failed or ended as unknown, and must record the redrive", `SELECT count(*) FROM delivery d WHERE d.redrive_of IS NOT NULL
			AND NOT EXISTS (SELECT 1 FROM outcome o JOIN evidence e ON e.nid = o.nid AND e.ordinal = o.ordinal
				WHERE o.nid = d.nid AND o.ordinal = d.redrive_of AND o.ordinal < d.ordinal AND e.kind = 'redrive'
					AND (o.state IN ('dead', 'unknown', 'expired', 'rejected', 'suppressed')
						OR EXISTS (SELECT 1 FROM evidence r WHERE r.nid = o.nid AND r.ordinal = o.ordinal AND r.kind = 'receipt_rejected')))`},
		{"redrives did not create exactly one delivery", `SELECT abs((SELECT count(*) FROM evidence WHERE kind = 'redrive')
			- (SELECT count(*) FROM delivery WHERE redrive_of IS NOT NULL))`},
		{"deliveries are queued in the wrong lane (the queue for one account and priority)",
			`SELECT count(*) FROM (SELECT nid, ordinal, lane FROM queue q UNION ALL SELECT nid, ordinal, lane FROM later) q JOIN delivery d USING (nid, ordinal) WHERE q.lane <> d.lane`},
		{"claim_first deliveries called the provider without the required permit", `SELECT count(*) FROM outcome WHERE send_order = 'claim_first'
			AND (called OR state = 'unknown' AND closed <> 'complete') AND state IN ('sent', 'rejected', 'unknown') AND permit_fence IS DISTINCT FROM fence
			AND attempt_reason <> 'ledger_rewound' AND NOT EXISTS (SELECT FROM attempt_end a
				WHERE (a.nid, a.ordinal, a.fence) = (outcome.nid, outcome.ordinal, outcome.fence) AND a.reason = 'ledger_rewound')`}, // the permit was among the lost commits
		{"claim_first deliveries have more than one attempt that may have arrived, which violates at-most-once delivery", `SELECT count(*) FROM outcome
			WHERE send_order = 'claim_first' AND maybe + (called AND outcome IN ` + ledger.MayHaveArrivedSQL + `)::int > 1`},
		{"queued deliveries have a missing or unexpected send permit, or one issued for a different attempt",
			`SELECT count(*) FROM queue WHERE (status = 2) <> (permit_fence IS NOT NULL) OR permit_fence <> fence`},
		{"deliveries wait for a route that is closed", `SELECT count(*) FROM later q
			WHERE q.reason = 'next_channel' AND NOT EXISTS (SELECT 1 FROM route r WHERE r.nid = q.nid)`},
		{"cancelled deliveries are still waiting in the queue", `SELECT count(*) FROM ` + unfinishedSQL + ` q WHERE status = 0 AND cancel <> ''`},
		{"attempts have a higher fence (lease number) than any issued for their delivery", `SELECT count(*) FROM attempt_end a
			LEFT JOIN ` + unfinishedSQL + ` q ON q.nid = a.nid AND q.ordinal = a.ordinal LEFT JOIN outcome o ON o.nid = a.nid AND o.ordinal = a.ordinal
			WHERE a.fence > coalesce(q.fence, o.fence, -1)`},
		{"attempts are recorded as finished although their worker still holds the lease", `SELECT count(*) FROM attempt_end a
			JOIN queue q ON q.nid = a.nid AND q.ordinal = a.ordinal WHERE q.status <> 0 AND a.fence >= q.fence`},
		{"final attempts are stored twice, in the delivery's outcome and among its earlier attempts", `SELECT count(*) FROM attempt_end a
			JOIN outcome o ON o.nid = a.nid AND o.ordinal = a.ordinal WHERE o.called AND a.fence >= o.fence`},
		{"deliveries have a possible_effects count that differs from the number of recorded attempts that may have arrived", `SELECT count(*) FROM (
				SELECT nid, ordinal, maybe FROM ` + unfinishedSQL + ` q UNION ALL SELECT nid, ordinal, maybe FROM outcome) x
			WHERE x.maybe <> (SELECT count(*) FROM attempt_end a WHERE a.nid = x.nid AND a.ordinal = x.ordinal AND a.maybe)`},
		{"idempotency keys point to the wrong notification", `SELECT count(*) FROM idem i LEFT JOIN notification n ON n.nid = i.nid
			WHERE n.tenant IS DISTINCT FROM i.tenant OR n.key IS DISTINCT FROM i.key`},
	}
}

// Check describes each violated ledger invariant, or returns nil. It scans the whole
// ledger and is meant for tests and reconciliation.
func (l *Ledger) Check(ctx context.Context) []string {
	var wrong []string
	for _, a := range listInvariants() {
		var n int64
		err := l.reads.QueryRow(ctx, a.count).Scan(&n)
		switch {
		case err != nil:
			wrong = append(wrong, fmt.Sprintf("cannot check whether %s: %v", a.wrong, err))
		case n != 0:
			wrong = append(wrong, fmt.Sprintf("%d %s", n, a.wrong))
		}
	}
	return wrong
}
