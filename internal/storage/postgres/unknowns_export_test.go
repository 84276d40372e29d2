package postgres

import "time"

const ManyUnknowns = manyUnknowns

// ExpireUnknowns makes l count its unknown outcomes again.
func ExpireUnknowns(l *Ledger) {
	l.unknownsByType.until = time.Time{}
	l.unknownsByLane.until = time.Time{}
}
