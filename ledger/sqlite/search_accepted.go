package sqlite

import (
	"context"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/ledger"
)

// These queries list the notifications with IDs from ?1 to before ?2, with the columns of olderAll and olderAddress.
const (
	acceptedAll     = `SELECT nid, n, tenant = ?3 AND ?4 IN ('', recipient) AND ?5 IN ('', type) FROM notification n WHERE ` + inIDRangeSQL
	acceptedAddress = `SELECT n.nid, n.n, ` + addressValueSQL + ` FROM notification n
		LEFT JOIN delivery d ON n.tenant = ?3 AND d.d >= n.n AND d.d < n.n + n.deliveries WHERE ` + inIDRangeSQL
	// Row numbers increase with IDs, but only queue and outcome are indexed by ID.
	inIDRangeSQL = `n.n >= (SELECT min(n) FROM (
			SELECT (SELECT ` + parentSQL + ` FROM queue WHERE nid >= ?1 AND nid < ?2 ORDER BY nid LIMIT 1) AS n UNION ALL
			SELECT (SELECT ` + parentSQL + ` FROM outcome WHERE nid >= ?1 AND nid < ?2 ORDER BY nid LIMIT 1)))
		AND n.n <= (SELECT max(n) FROM (
			SELECT (SELECT ` + parentSQL + ` FROM queue WHERE nid >= ?1 AND nid < ?2 ORDER BY nid DESC LIMIT 1) AS n UNION ALL
			SELECT (SELECT ` + parentSQL + ` FROM outcome WHERE nid >= ?1 AND nid < ?2 ORDER BY nid DESC LIMIT 1)))`
)

// Accepted returns the notifications that were accepted in the given milliseconds and may match the search.
func (k *searchReader) Accepted(ctx context.Context, at []int64) ([]notifier.ID, error) {
	ids, _, err := k.FilterAccepted(ctx, at)
	return ids, err
}

// FilterAccepted is like Accepted, and also returns the number of notifications that it scanned.
func (k *searchReader) FilterAccepted(ctx context.Context, at []int64) (ids []notifier.ID, scanned int, err error) {
	var all []candidate
	for _, ms := range at {
		all = all[:0]
		low, high := ledger.Lowest(ms), ledger.Lowest(ms+1)
		if k.s.Recipient == "" && k.s.Address != "" {
			err = k.appendCandidates(ctx, &all, acceptedAddress, low[:], high[:], k.s.Tenant)
		} else {
			err = k.appendCandidates(ctx, &all, acceptedAll, low[:], high[:], k.s.Tenant, k.s.Recipient, k.s.Type)
		}
		if err != nil {
			return nil, 0, err
		}
		for i, c := range all {
			if i == 0 || c.id != all[i-1].id { // acceptedAddress returns a row per delivery
				scanned++
			}
			if c.fits {
				k.rows[c.id] = c.n
				ids = append(ids, c.id)
			}
		}
	}
	return ids, scanned, nil
}
