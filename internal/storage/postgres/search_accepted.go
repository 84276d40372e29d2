package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/reach"
)

// Accepted implements ledger.SearchSnapshot.
func (k *searchReader) Accepted(ctx context.Context, at []int64) (ids []notifier.ID, scanned int, err error) {
	const find = `SELECT count(*), array_agg(nid) FILTER (WHERE ` + notificationFitsSQL + `)
		FROM unnest(@from::uuid[], @to::uuid[]) s(low, high) CROSS JOIN LATERAL (SELECT nid, tenant, recipient, policy FROM notification n
			WHERE n.nid >= s.low AND n.nid < s.high AND n.nid >= @first AND n.nid < @last OFFSET 0) n`
	args := argsForMilliseconds(at)
	if k.s.Recipient == "" && k.s.Address != "" {
		return k.filterAcceptedByAddress(ctx, args)
	}
	args["tenant"] = k.s.Tenant
	args["recipient"] = k.s.Recipient
	args["policies"] = k.policies
	var nids [][16]byte
	err = k.tx.QueryRow(ctx, find, args).Scan(&scanned, &nids)
	for _, nid := range nids {
		ids = append(ids, nid)
	}
	return ids, scanned, err
}

// filterAcceptedByAddress is FilterAccepted for a search by address, which scans the delivery table. SQL cannot compare
// the spellings of an address.
func (k *searchReader) filterAcceptedByAddress(ctx context.Context, args pgx.NamedArgs) (ids []notifier.ID, scanned int, err error) {
	const find = `SELECT d.nid, d.ordinal, d.address FROM unnest(@from::uuid[], @to::uuid[]) s(low, high) CROSS JOIN LATERAL (
		SELECT nid, ordinal, address FROM delivery d WHERE d.nid >= s.low AND d.nid < s.high AND d.nid >= @first AND d.nid < @last OFFSET 0) d`
	rows, _ := k.tx.Query(ctx, find, args) // ForEachRow returns the error
	var nid [16]byte
	var ordinal int32
	var packed []byte
	address := reach.CanonicalAddress(k.s.Address)
	_, err = pgx.ForEachRow(rows, []any{&nid, &ordinal, &packed}, func() error {
		if ordinal == 0 {
			scanned++
		}
		if reach.CanonicalAddress(addressOrZero(packed).Value) == address {
			ids = append(ids, nid)
		}
		return nil
	})
	return ids, scanned, err
}

// argsForMilliseconds returns the ID range of each millisecond, and the range of all for partition pruning. at is
// ordered newest first.
func argsForMilliseconds(at []int64) pgx.NamedArgs {
	var from, to [][16]byte
	for _, ms := range at {
		from = append(from, ledger.Lowest(ms))
		to = append(to, ledger.Lowest(ms+1))
	}
	return pgx.NamedArgs{"from": from, "to": to, "first": from[len(from)-1], "last": to[0]}
}
