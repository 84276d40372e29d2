// Package uncertain narrows a search for possible duplicates or losses.
//
// An index would add to the cost of every send, so the search scans the outcome table in bounded windows. The scan only
// selects candidates. It must select every delivery that reach.Possibilities marks, and may select more.
package uncertain

import (
	"fmt"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// CandidatesSQL returns the clauses of a ledger.SearchSnapshot's ScanWindow query that follow its columns, in both ledgers' dialects. The
// parameters are @from, @to, @endedSince and @n. followsSQL is true if the row o of outcome belongs to a redrive, or to a
// route's second or later hop.
func CandidatesSQL(p notifier.Possibility, followsSQL string) string {
	condition := `o.state <> 'sent' AND ` + hasEffectSQL("o")
	if p == notifier.PossiblyDuplicated {
		// This counts the earlier deliveries that cannot have arrived, because an unfinished one has no row to check.
		earlierMayHaveArrived := `o.ordinal > (SELECT count(*) FROM outcome earlier
			WHERE earlier.nid = o.nid AND earlier.nid >= @from AND earlier.nid < @to AND earlier.ordinal < o.ordinal
				AND NOT ` + mayHaveArrivedSQL("earlier") + `)`
		condition = `o.maybe > 1 OR o.maybe = 1 AND ` + lastCallSQL("o") + `
			OR o.ordinal > 0 AND ` + mayHaveArrivedSQL("o") + ` AND ` + followsSQL + ` AND ` + earlierMayHaveArrived
	}
	return ` FROM outcome o WHERE o.nid >= @from AND o.nid < @to AND o.finished_at >= @endedSince AND (` + condition + `)
		ORDER BY o.nid DESC LIMIT @n`
}

// lastCallSQL is true if the named row of outcome ended with a provider call that may have arrived. The column maybe
// counts the earlier such calls.
func lastCallSQL(row string) string {
	return fmt.Sprintf(`(%[1]s.called AND %[1]s.outcome IN %[2]s)`, row, ledger.MayHaveArrivedSQL)
}

// hasEffectSQL is true if the named row of outcome records an attempt that may have arrived.
func hasEffectSQL(row string) string {
	return fmt.Sprintf(`(%[1]s.state IN ('sent', 'unknown') OR %[1]s.maybe > 0 OR %[2]s)`, row, lastCallSQL(row))
}

// mayHaveArrivedSQL is like hasEffectSQL, but also allows for later evidence, such as a receipt.
func mayHaveArrivedSQL(row string) string {
	return fmt.Sprintf(`(%[2]s OR EXISTS (SELECT 1 FROM evidence e
		WHERE e.nid = %[1]s.nid AND e.nid >= @from AND e.nid < @to AND e.ordinal = %[1]s.ordinal AND e.kind NOT IN ('redrive', 'cancel')))`, row, hasEffectSQL(row))
}
