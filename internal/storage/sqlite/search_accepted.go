package sqlite

import (
	"context"
	"encoding/json"

	"github.com/notifier/notifier"
)

// These queries list the notifications of each millisecond in the JSON array ?1, with the columns of olderWaiting and
// olderAddress.
const (
	acceptedAll = `SELECT n.nid, n.n, n.tenant = ?2 AND ?3 IN ('', n.recipient) AND ?4 IN ('', n.type)
		FROM json_each(?1) s CROSS JOIN notification n ON ` + inMillisecondRowsSQL
	acceptedAddress = `SELECT n.nid, n.n, ` + addressValueSQL + ` FROM json_each(?1) s CROSS JOIN notification n ON ` + inMillisecondRowsSQL + `
		LEFT JOIN delivery d ON n.tenant = ?2 AND d.d >= n.n AND d.d < n.n + n.deliveries`
	// Row numbers increase with IDs, but only queue and outcome are indexed by ID.
	inMillisecondRowsSQL = `n.n >= (SELECT min(n) FROM (
			SELECT (SELECT ` + parentSQL + ` FROM queue WHERE ` + inMillisecondSQL + ` ORDER BY nid LIMIT 1) AS n UNION ALL
			SELECT (SELECT ` + parentSQL + ` FROM outcome WHERE ` + inMillisecondSQL + ` ORDER BY nid LIMIT 1)))
		AND n.n <= (SELECT max(n) FROM (
			SELECT (SELECT ` + parentSQL + ` FROM queue WHERE ` + inMillisecondSQL + ` ORDER BY nid DESC LIMIT 1) AS n UNION ALL
			SELECT (SELECT ` + parentSQL + ` FROM outcome WHERE ` + inMillisecondSQL + ` ORDER BY nid DESC LIMIT 1)))`
	// The first six bytes of an ID are its millisecond.
	inMillisecondSQL = `nid >= unhex(printf('%012x', s.value)) AND nid < unhex(printf('%012x', s.value + 1))`
)

// Accepted implements ledger.SearchSnapshot.
func (k *searchReader) Accepted(ctx context.Context, at []int64) (ids []notifier.ID, scanned int, err error) {
	milliseconds, err := json.Marshal(at)
	if err != nil {
		return nil, 0, err
	}
	var all []candidate
	if k.s.Recipient == "" && k.s.Address != "" {
		err = k.appendCandidates(ctx, &all, acceptedAddress, string(milliseconds), k.s.Tenant)
	} else {
		err = k.appendCandidates(ctx, &all, acceptedAll, string(milliseconds), k.s.Tenant, k.s.Recipient, k.s.Type)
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
	return ids, scanned, err
}
