package postgres

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/storage/ledger"
)

// keyInUseSQL is true if the idempotency key in row i has an unfinished delivery. LIMIT keeps the planner from turning
// the subqueries into joins, which could scan the whole queue.
const keyInUseSQL = `((SELECT true FROM later r WHERE r.nid = i.nid LIMIT 1) IS NOT NULL
	OR (SELECT true FROM delivery d` + joinQueueSQL + ` WHERE d.nid = i.nid LIMIT 1) IS NOT NULL)`

// keysSQL finds the notification of each idempotency key, and whether the key has expired.
const keysSQL = `WITH t AS MATERIALIZED (SELECT ` + sqlNow + ` AS now)
	SELECT s.idx, i.nid, t.now, i.keep_until <= t.now FROM t, unnest($2::int[], $3::text[], $4::text[]) AS s(idx, tenant, key)
	JOIN idem i ON i.tenant = s.tenant AND i.key = s.key`

// reusableKeysSQL selects the notifications that have no unfinished delivery, so that their expired keys can be reused.
const reusableKeysSQL = `SELECT i.nid FROM unnest($1::uuid[]) AS i(nid) WHERE NOT ` + keyInUseSQL

// originalsSQL reads the fingerprints of one day's notifications.
const originalsSQL = `SELECT n.nid, n.fingerprint, n.parts, n.accepted_at FROM notification n WHERE n.nid = ANY($1::uuid[]) AND n.nid BETWEEN $day`

// resolveReplays sets the results of intents whose idempotency keys exist. It returns the intents that need
// another round, because their keys are not stored or have expired. Both lists are sorted by key.
func (a *acceptCall) resolveReplays(ctx context.Context, which []int) (left []int, err error) {
	if len(which) == 0 {
		return nil, nil
	}
	taken, now, err := a.findExistingKeys(ctx, which)
	if err != nil {
		return nil, err
	}
	free, err := a.findReusableKeys(ctx, taken)
	if err != nil {
		return nil, err
	}
	copies, err := a.readOriginals(ctx, taken)
	if err != nil {
		return nil, err
	}
	found := make(map[int]bool)
	var counted [][16]byte
	for _, k := range taken {
		if slices.Contains(free, k.nid) {
			continue
		}
		found[k.i] = true
		repeats, err := a.setReplayResult(k, copies, now)
		if err != nil {
			return nil, err
		}
		if repeats {
			counted = append(counted, k.nid)
		}
	}
	for _, i := range which {
		followsInsert := len(left) > 0 && a.haveSameKey(left[len(left)-1], i)
		if !found[i] && (!a.intents[i].ReplayOnly || followsInsert) {
			left = append(left, i)
		}
	}
	return left, a.l.recordReplays(ctx, counted, free)
}

// existingKey is the stored idempotency key of intent i. The field over is true if the key has expired.
type existingKey struct {
	i    int
	nid  [16]byte
	over bool
}

func (a *acceptCall) findExistingKeys(ctx context.Context, which []int) (keys []existingKey, now time.Time, err error) {
	var idx []int32
	var tenants, names []string
	for _, i := range which {
		idx = append(idx, int32(i))
		tenants, names = append(tenants, a.intents[i].Tenant), append(names, a.intents[i].Key)
	}
	rows, _ := a.l.hot.Query(ctx, keysSQL, a.l.clockArgument(), idx, tenants, names) // ForEachRow returns the error
	var k existingKey
	_, err = pgx.ForEachRow(rows, []any{&k.i, &k.nid, &now, &k.over}, func() error {
		keys = append(keys, k)
		return nil
	})
	return keys, now, err
}

// findReusableKeys returns the notifications whose keys have expired and whose deliveries have all finished.
func (a *acceptCall) findReusableKeys(ctx context.Context, keys []existingKey) (nids [][16]byte, err error) {
	for _, k := range keys {
		if k.over {
			nids = append(nids, k.nid)
		}
	}
	if len(nids) == 0 {
		return nil, nil
	}
	rows, _ := a.l.hot.Query(ctx, reusableKeysSQL, nids) // CollectRows returns the error
	return pgx.CollectRows(rows, pgx.RowTo[[16]byte])
}

// original holds the fields of a stored notification that a replay needs.
type original struct {
	fingerprint, parts []byte
	acceptedAt         time.Time
}

func (a *acceptCall) readOriginals(ctx context.Context, keys []existingKey) (map[[16]byte]original, error) {
	var nids [][16]byte
	for _, k := range keys {
		nids = append(nids, k.nid)
	}
	copies := make(map[[16]byte]original, len(nids))
	for day, its := range groupNIDsByDay(nids) {
		rows, _ := a.l.hot.Query(ctx, withDayBounds(originalsSQL, day), its) // ForEachRow returns the error
		var nid [16]byte
		var c original
		if _, err := pgx.ForEachRow(rows, []any{&nid, &c.fingerprint, &c.parts, &c.acceptedAt}, func() error {
			copies[nid] = original{slices.Clone(c.fingerprint), slices.Clone(c.parts), c.acceptedAt}
			return nil
		}); err != nil {
			return nil, err
		}
	}
	return copies, nil
}

// setReplayResult sets an intent's result from the notification that has its key, and reports whether the
// intent is a replay with the same content.
func (a *acceptCall) setReplayResult(k existingKey, copies map[[16]byte]original, now time.Time) (repeats bool, err error) {
	first, ok := copies[k.nid]
	if !ok {
		return false, fmt.Errorf("find the notification for idempotency key %q: %w", a.intents[k.i].Key, errMissing)
	}
	if a.isOwnID(k.i, k.nid) {
		a.out[k.i], err = a.newResult(k.i, k.nid, first.acceptedAt.UTC())
		return false, err
	}
	s := ledger.Stored{ID: k.nid, Replayed: true, AcceptedAt: first.acceptedAt.UTC(), FirstAge: max(0, now.Sub(first.acceptedAt))}
	copy(s.Fingerprint[:], first.fingerprint)
	if s.Parts, err = ledger.DecodeParts(first.parts); err != nil {
		return false, fmt.Errorf("decode the request field hashes of %v: %w", s.ID, err)
	}
	a.out[k.i] = s
	return a.intents[k.i].Repeats(s.Fingerprint), nil
}

// recordReplays increments the replay counts of the notifications in counted, and deletes the expired idempotency keys
// of those in free.
func (l *Ledger) recordReplays(ctx context.Context, counted, free [][16]byte) error {
	const (
		// Rows are updated in index order, which avoids deadlocks. The count stops at the largest integer, because an
		// overflow would fail every further replay.
		count = `UPDATE notification n SET repeats = least(repeats + (SELECT count(*) FROM unnest($1::uuid[]) AS u(nid) WHERE u.nid = n.nid), 2147483647)
			WHERE n.nid = ANY($1::uuid[]) AND n.nid BETWEEN $day`
		// Matching nid protects a key that another request has reused since.
		forget = `DELETE FROM idem WHERE (tenant, key, nid) IN (
			SELECT n.tenant, n.key, n.nid FROM notification n WHERE n.nid = ANY($2::uuid[]) AND n.nid BETWEEN $day) AND keep_until <= ` + sqlNow
	)
	for day, its := range groupNIDsByDay(counted) {
		if _, err := l.hot.Exec(ctx, withDayBounds(count, day), its); err != nil {
			return fmt.Errorf("count replays: %w", err)
		}
	}
	for day, its := range groupNIDsByDay(free) {
		if _, err := l.hot.Exec(ctx, withDayBounds(forget, day), l.clockArgument(), its); err != nil {
			return fmt.Errorf("delete expired idempotency keys: %w", err)
		}
	}
	return nil
}
