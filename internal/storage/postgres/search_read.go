package postgres

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/route"
)

// Read loads the candidates that match the search's notification-level filters.
func (k *searchReader) Read(ctx context.Context, ids []notifier.ID) (seen []ledger.Seen, err error) {
	for _, group := range groupByNearbyDays(ids) {
		found, err := k.readGroup(ctx, group)
		if err != nil {
			return nil, err
		}
		seen = append(seen, found...)
	}
	return seen, nil
}

// maxPartitionVisits limits a statement's number of IDs times the days between its first and last ID. Each lookup reads
// one daily partition, but Postgres restarts the scans of all partitions in the statement's range.
const maxPartitionVisits = 3000

// groupByNearbyDays divides ids into groups that stay within maxPartitionVisits, newest first.
func groupByNearbyDays(ids []notifier.ID) (groups [][]notifier.ID) {
	rest := slices.SortedFunc(slices.Values(ids), newestFirst)
	for len(rest) > 0 {
		size := 1
		for size < len(rest) && int64(size)*(idDay(rest[0])-idDay(rest[size])) <= maxPartitionVisits {
			size++
		}
		groups = append(groups, rest[:size])
		rest = rest[size:]
	}
	return groups
}

func (k *searchReader) readGroup(ctx context.Context, ids []notifier.ID) (seen []ledger.Seen, err error) {
	const find = `SELECT n.nid, n.policy, n.key FROM unnest(@ids::uuid[]) s(nid) CROSS JOIN LATERAL (
			SELECT nid, policy, tenant, recipient, key, accepted_at FROM notification n WHERE n.nid = s.nid AND n.nid >= @low AND n.nid <= @high OFFSET 0) n
		WHERE n.tenant = @tenant AND @recipient IN ('', n.recipient) AND (@policies::int[] IS NULL OR n.policy = ANY (@policies))
			AND (@fanout::text = '' OR starts_with(n.key, @fanout || '/'))
			AND (@since::timestamptz IS NULL OR n.accepted_at >= @since) AND (@until::timestamptz IS NULL OR n.accepted_at < @until)`
	args := k.argsForIDs(ids)
	args["tenant"], args["recipient"], args["policies"] = k.s.Tenant, k.s.Recipient, k.policies
	args["since"], args["until"] = zeroToNull(k.s.Since), zeroToNull(k.s.Until)
	args["fanout"] = sanitizeText(k.s.Fanout)
	rows, _ := k.tx.Query(ctx, find, args) // ForEachRow returns the error
	var nid [16]byte
	var policy int32
	var key string
	var policies []int32
	_, err = pgx.ForEachRow(rows, []any{&nid, &policy, &key}, func() error {
		seen, policies = append(seen, ledger.Seen{Notification: notifier.Notification{ID: nid, Tenant: k.s.Tenant, Key: key}}), append(policies, policy)
		return nil
	})
	if err != nil || len(seen) == 0 || !ledger.WantsDeliveries(k.s) {
		return seen, err
	}
	for i := range seen {
		p, err := k.l.lookups.policyFor(ctx, k.tx, policies[i])
		if err != nil {
			return nil, err
		}
		seen[i].Type, seen[i].Order = p.typ, p.order
	}
	return seen, k.addDeliveries(ctx, seen)
}

// argsForIDs returns the arguments for a query about ids, including their lowest and highest value for
// partition pruning.
func (k *searchReader) argsForIDs(ids []notifier.ID) pgx.NamedArgs {
	compare := func(a, b notifier.ID) int { return bytes.Compare(a[:], b[:]) }
	low, high := slices.MinFunc(ids, compare), slices.MaxFunc(ids, compare)
	return pgx.NamedArgs{"ids": toNIDs(ids), "low": [16]byte(low), "high": [16]byte(high), "now": k.now, "lanes": k.lanes}
}

const (
	searchDeliveries = `SELECT d.nid, d.ordinal, d.redrive_of, d.lane, d.address, d.terms, `
	searchFacts      = ` FROM unnest(@ids::uuid[]) s(nid) CROSS JOIN LATERAL (SELECT nid, ordinal, redrive_of, lane, address, terms FROM delivery d
			WHERE d.nid = s.nid AND d.nid >= @low AND d.nid <= @high AND (@lanes::smallint[] IS NULL OR d.lane = ANY (@lanes)) OFFSET 0) d`
	noStates = `'', '', '', NULL::timestamptz, NULL::timestamptz, '', 0, ''` + searchFacts
)

// Most deliveries are finished, so the queue is read only for those without an outcome.
var states = `coalesce(o.state, q.state, w.state, ''), coalesce(o.reason, q.reason, w.reason, ''), coalesce(o.provider_id, ''), coalesce(q.due, w.due), o.finished_at,
		coalesce(o.cause, ''), coalesce(o.maybe + (o.called AND o.outcome IN ` + ledger.MayHaveArrivedSQL + `)::int, 0),
		CASE WHEN o.called THEN o.owner ELSE '' END` + searchFacts + `
	LEFT JOIN LATERAL (SELECT * FROM outcome o
		WHERE o.nid = d.nid AND o.ordinal = d.ordinal AND o.nid >= @low AND o.nid <= @high OFFSET 0) o ON true
	LEFT JOIN LATERAL (SELECT CASE q.status WHEN 0 THEN 'pending' ELSE 'sending' END AS state, CASE q.status WHEN 0 THEN 'due' ELSE '' END AS reason, q.due
		FROM queue q WHERE o.state IS NULL AND q.lane = d.lane AND q.nid = d.nid AND q.ordinal = d.ordinal OFFSET 0) q ON true
	LEFT JOIN LATERAL (SELECT 'pending' AS state, CASE WHEN r.due <= @now AND ` + isTimedSQL + ` THEN 'due'
			WHEN ` + supersededSQL + ` THEN 'stale' ELSE reason END AS reason, r.due
		FROM later r WHERE o.state IS NULL AND r.nid = d.nid AND r.ordinal = d.ordinal OFFSET 0) w ON true`

// addDeliveries adds the deliveries in the searched lanes to seen.
func (k *searchReader) addDeliveries(ctx context.Context, seen []ledger.Seen) (err error) {
	if k.allLanes == nil {
		if k.allLanes, err = k.l.readAllLanes(ctx, k.tx); err != nil {
			return err
		}
	}
	of, ids := make(map[notifier.ID]*ledger.Seen, len(seen)), make([]notifier.ID, len(seen))
	for i := range seen {
		of[seen[i].ID], ids[i] = &seen[i], seen[i].ID
	}
	statement := searchDeliveries + noStates
	evidence := map[notifier.DeliveryID][]ledger.EvidenceSummary{}
	if ledger.WantsState(k.s) {
		statement = searchDeliveries + states
		if evidence, err = k.readEvidence(ctx, ids); err != nil {
			return err
		}
	}
	args := k.argsForIDs(ids)
	if k.s.Unreached {
		args["lanes"] = []int16(nil) // the classification needs all deliveries
	}
	rows, _ := k.tx.Query(ctx, statement, args) // ForEachRow returns the error
	var (
		nid     [16]byte
		lane    int16
		terms   int32
		termsOf = map[notifier.DeliveryID]int32{} // of the deliveries whose terms matter
		copyOf  *uint16
		d       notifier.DeliveryState
		packed  []byte
		message string
		caller  ledger.Owner
		due     pgtype.Timestamptz
		ended   pgtype.Timestamptz
	)
	_, err = pgx.ForEachRow(rows, []any{&nid, &d.ID.Ordinal, &copyOf, &lane, &packed, &terms, &d.State, &d.Reason, &message, &due, &ended, &d.Cause, &d.PossibleEffects, &caller}, func() error {
		one := d
		one.ID.Notification = nid
		one.Channel = k.allLanes[lane].Channel
		one.Account = k.allLanes[lane].Account
		one.NextAttemptAt = timePtr(due)
		one.RedriveOf = originalDeliveryID(one.ID, copyOf)
		if one.State.Finished() {
			one.EndedAt = timeOrZero(ended)
			route.ApplyEvidence(&one, message, ledger.ApplicableEvidence(one.Channel, one.State, message, caller, evidence[one.ID]))
		}
		if one.Channel == notifier.ChannelEmail || k.s.Unreached {
			termsOf[one.ID] = terms
		}
		n := of[nid]
		n.Deliveries, n.Addresses = append(n.Deliveries, one), append(n.Addresses, addressOrZero(packed).Value)
		return nil
	})
	for i := range seen {
		for j := 0; j < len(seen[i].Deliveries) && err == nil; j++ {
			d := &seen[i].Deliveries[j]
			if id, ok := termsOf[d.ID]; ok {
				var t notifier.Terms
				t, err = k.l.lookups.termsFor(ctx, k.tx, id, "")
				d.Copy = t.Copy
				d.AwaitReceipt = t.AwaitReceipt
			}
		}
	}
	return err
}

// readEvidence reads the evidence about the notifications' deliveries, such as receipts and resolutions.
func (k *searchReader) readEvidence(ctx context.Context, ids []notifier.ID) (map[notifier.DeliveryID][]ledger.EvidenceSummary, error) {
	const find = `SELECT e.nid, e.ordinal, e.kind, e.outcome, e.reason, e.provider_id, e.started_at, e.at, e.owner, e.person FROM unnest(@ids::uuid[]) s(nid) CROSS JOIN LATERAL (
			SELECT * FROM evidence e WHERE e.nid = s.nid AND e.nid >= @low AND e.nid <= @high OFFSET 0) e
		WHERE e.kind <> 'lookup_none' ORDER BY e.at`
	rows, _ := k.tx.Query(ctx, find, k.argsForIDs(ids)) // ForEachRow returns the error
	var (
		nid     [16]byte
		id      notifier.DeliveryID
		one     ledger.EvidenceSummary
		outcome string
		started pgtype.Timestamptz
		at      time.Time
	)
	all := make(map[notifier.DeliveryID][]ledger.EvidenceSummary)
	_, err := pgx.ForEachRow(rows, []any{&nid, &id.Ordinal, &one.Kind, &outcome, &one.Reason, &one.Message, &started, &at, &one.Owner, &one.By}, func() error {
		id.Notification, one.At = nid, cmp.Or(timeOrZero(started), at.UTC())
		all[id] = append(all[id], one)
		return all[id][len(all[id])-1].Outcome.UnmarshalText([]byte(outcome))
	})
	return all, err
}
