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
// and once each, because a statement cannot update a row twice.
const acceptExtendedSQL = acceptFacts + `
	n AS (INSERT INTO notification (accepted_at, ` + acceptColumns + `, attachments, attachment_data)
		SELECT ` + sqlNow + `, ` + acceptColumns + `,
			($42::bytea[])[array_position($41::int[], idx)], ($43::bytea[])[array_position($41::int[], idx)] FROM w),
	deferred AS MATERIALIZED (SELECT x.*, f.until, f.reason FROM x
		LEFT JOIN unnest($32::int[], $33::int[], $34::timestamptz[], $35::text[]) AS f(idx, ordinal, until, reason) USING (idx, ordinal)),
	waits AS (INSERT INTO later (lane, nid, ordinal, send_order, capped, reason, fence, owner, ended, due, expires_at, lease_ms, terms, tries, maybe, fails, cancel)
		SELECT lane, nid, ordinal, send_order, caps <> '', reason, 0, '', '', until, expires_at, lease_ms, terms, 0, 0, 0, '' FROM deferred WHERE until IS NOT NULL),
	entities AS (INSERT INTO entity (digest, version, nid)
		SELECT DISTINCT ON (e.digest) e.digest, e.version, w.nid FROM unnest($36::int[], $37::bytea[], $38::bigint[]) AS e(idx, digest, version)
			JOIN w USING (idx) ORDER BY e.digest, e.version DESC, e.idx
		ON CONFLICT (digest) DO UPDATE SET version = excluded.version, nid = excluded.nid WHERE excluded.version > entity.version),
	routes AS (INSERT INTO route (nid, hop, deadline, due, priority)
		SELECT w.nid, 1, o.deadline, o.deadline, o.priority
		FROM unnest($39::int[], $40::timestamptz[], $44::text[]) AS o(idx, deadline, priority) JOIN w USING (idx)),
	y AS NOT MATERIALIZED (SELECT * FROM deferred WHERE until IS NULL),` + acceptQueue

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
		x.entityIntent, x.entityDigest, x.entityVersion, x.routeIntent, x.routeDeadline, x.fileIntent, x.fileList, x.fileData, x.routePriority}
}
