package postgres

import (
	"context"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/attachment"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/route"
)

// acceptExtendedSQL is acceptSQL for batches with attachments, deferrals, entity versions or
// routes. Entities are written after all keys and in digest order, which avoids deadlocks,
// and once each, because a statement cannot update a row twice. A cancellation gets its outcome
// instead of a queue row.
const acceptExtendedSQL = acceptFacts + `
	n AS (INSERT INTO notification (accepted_at, ` + acceptColumns + `, attachments, attachment_data)
		SELECT ` + sqlNow + `, ` + acceptColumns + `,
			($43::bytea[])[array_position($42::int[], idx)], ($44::bytea[])[array_position($42::int[], idx)] FROM w),
	deferred AS MATERIALIZED (SELECT x.*, f.until, f.reason FROM x
		LEFT JOIN unnest($33::int[], $34::int[], $35::timestamptz[], $36::text[]) AS f(idx, ordinal, until, reason) USING (idx, ordinal)),
	waits AS (INSERT INTO later (lane, nid, ordinal, send_order, capped, reason, fence, owner, ended, due, expires_at, lease_ms, terms, tries, maybe, fails, cancel)
		SELECT lane, nid, ordinal, send_order, caps <> '', reason, 0, '', '', until, expires_at, lease_ms, terms, 0, 0, 0, '' FROM deferred WHERE until IS NOT NULL),
	versions AS MATERIALIZED (SELECT e.*, w.nid, row_number() OVER (PARTITION BY e.digest ORDER BY e.version DESC, e.cancels DESC, e.idx) = 1 AS newest
		FROM unnest($37::int[], $38::bytea[], $39::bigint[], $46::boolean[]) AS e(idx, digest, version, cancels) JOIN w USING (idx)),
	entities AS (INSERT INTO entity (digest, version, nid, replaced)
		SELECT digest, max(version), (array_agg(nid) FILTER (WHERE newest))[1],
			substr(coalesce(string_agg(int8send(version) || uuid_send(nid), ''::bytea ORDER BY version DESC) FILTER (WHERE NOT newest), ''), 1, $47::int)
		FROM versions GROUP BY digest ORDER BY digest
		ON CONFLICT (digest) DO UPDATE SET version = greatest(excluded.version, entity.version),
			nid = CASE WHEN ` + supersedesSQL + ` THEN excluded.nid ELSE entity.nid END,
			replaced = substr(CASE WHEN ` + supersedesSQL + ` THEN int8send(entity.version) || uuid_send(entity.nid)
				ELSE int8send(excluded.version) || uuid_send(excluded.nid) END || excluded.replaced || entity.replaced, 1, $47::int)
		RETURNING digest, version),
	cancellations AS (INSERT INTO outcome (nid, ordinal, lane, send_order, state, reason, fence, owner, closed, tries, maybe, finished_at, called, outcome,
			attempt_reason, provider_status, provider_id, unit)
		SELECT x.nid, x.ordinal, x.lane, x.send_order, CASE WHEN v.version = e.version THEN 'cancelled' ELSE 'suppressed' END,
			CASE WHEN v.version = e.version THEN 'caller' ELSE 'stale' END, 0, '', 'cancel', 0, 0, ` + sqlNow + `, false, '', '', '', '', 0
		FROM versions v JOIN entities e USING (digest) JOIN x USING (idx) WHERE v.cancels),
	journaled AS (INSERT INTO unjournaled (at, body)
		SELECT ` + sqlNow + `, json_build_object('versions', json_agg(json_build_object('entity', encode(digest, 'base64'), 'number', version, 'cancels', true)))
		FROM versions WHERE cancels HAVING count(*) > 0),
	routes AS (INSERT INTO route (nid, hop, deadline, due, priority)
		SELECT w.nid, 1, o.deadline, o.deadline, o.priority
		FROM unnest($40::int[], $41::timestamptz[], $45::text[]) AS o(idx, deadline, priority) JOIN w USING (idx)),
	y AS NOT MATERIALIZED (SELECT * FROM deferred WHERE until IS NULL AND idx NOT IN (SELECT idx FROM versions WHERE cancels)),` + acceptQueue

// supersedesSQL is true if the batch's newest version of an entity takes the place of the stored one. For other
// notifications with an equal version, see releaseVersions.
const supersedesSQL = `(excluded.version > entity.version
	OR excluded.version = entity.version AND excluded.nid IN (SELECT nid FROM versions WHERE cancels))`

// extension holds the additional arguments of acceptExtendedSQL, by column. It is computed once per Accept, so that a
// retry uses the same values as an earlier insert whose response was lost.
type extension struct {
	now time.Time

	waitIntent, waitOrdinal []int
	waitUntil               []time.Time
	waitReason              []string

	entityIntent  []int
	entityDigest  [][]byte
	entityVersion []int64
	entityCancels []bool

	routeIntent   []int
	routeDeadline []time.Time
	routePriority []string

	fileIntent         []int
	fileList, fileData [][]byte
}

// buildExtension returns nil if acceptSQL is sufficient for the intents.
func (l *Ledger) buildExtension(ctx context.Context, intents []ledger.Intent) (x *extension, err error) {
	for i := range intents {
		if !needsExtension(&intents[i]) {
			continue
		}
		if x == nil {
			x = new(extension)
			if err := l.hot.QueryRow(ctx, `SELECT `+sqlNow, l.clockArgument()).Scan(&x.now); err != nil {
				return nil, err
			}
		}
		x.add(i, &intents[i])
	}
	return x, l.releaseVersions(ctx, intents, x)
}

// needsExtension reports whether an intent has attachments, an entity version, a route or quiet hours.
func needsExtension(in *ledger.Intent) bool {
	for i := range in.Deliveries {
		if t := &in.Deliveries[i].Terms; t.Attachments || t.Versioned || t.Hop > 0 || !t.Quiet.IsZero() {
			return true
		}
	}
	return false
}

func (x *extension) add(i int, in *ledger.Intent) {
	if len(in.Attachments) > 0 {
		list, data := attachment.Encode(in.Attachments)
		x.fileIntent, x.fileList, x.fileData = append(x.fileIntent, i), append(x.fileList, list), append(x.fileData, data)
	}
	if in.Version > 0 {
		x.entityIntent = append(x.entityIntent, i)
		x.entityDigest, x.entityVersion = append(x.entityDigest, in.Entity[:]), append(x.entityVersion, in.Version)
		x.entityCancels = append(x.entityCancels, in.IsCancellation())
	}
	for ch := range in.Deliveries {
		d := ledger.Accepted(in, ch, notifier.ID{}, x.now)
		due, reason := d.FirstDue(x.now)
		if ch == 0 && d.Terms.Hop > 0 {
			x.routeIntent, x.routeDeadline = append(x.routeIntent, i), append(x.routeDeadline, route.Begin(&d, due).Deadline)
			x.routePriority = append(x.routePriority, string(d.Lane.Priority))
		}
		if isDeferral(reason) {
			x.waitIntent, x.waitOrdinal = append(x.waitIntent, i), append(x.waitOrdinal, ch)
			x.waitUntil, x.waitReason = append(x.waitUntil, due), append(x.waitReason, string(reason))
		}
	}
}

// isDeferred reports whether a delivery must wait for quiet hours or an earlier hop, and so cannot be leased yet.
func (x *extension) isDeferred(in *ledger.Intent, ch int) bool {
	d := ledger.Accepted(in, ch, notifier.ID{}, x.now)
	_, reason := d.FirstDue(x.now)
	return isDeferral(reason)
}

// isDeferral excludes ReasonScheduled, because the accept statement checks send_at against the database clock.
func isDeferral(r notifier.Reason) bool {
	return r == notifier.ReasonNextChannel || r == notifier.ReasonQuietHours
}

func (x *extension) args() []any {
	return []any{x.waitIntent, x.waitOrdinal, x.waitUntil, x.waitReason,
		x.entityIntent, x.entityDigest, x.entityVersion, x.routeIntent, x.routeDeadline, x.fileIntent, x.fileList, x.fileData, x.routePriority,
		x.entityCancels, ledger.MaxReplacedBytes}
}
