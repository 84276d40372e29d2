package postgres

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/compression"
	"github.com/notifier/notifier/internal/storage/flow"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/route"
)

// Accept stores each intent, or returns the notification that already has its
// idempotency key. It alternates inserts and lookups until every key has a
// result.
func (l *Ledger) Accept(ctx context.Context, intents []ledger.Intent) ([]ledger.Stored, error) {
	for i := range intents {
		if n := len(intents[i].Deliveries); n > math.MaxInt16 || (n == 0) != intents[i].ReplayOnly {
			return nil, fmt.Errorf("accept idempotency key %q: the notification has %d deliveries; 1 to %d are allowed", intents[i].Key, n, math.MaxInt16)
		}
		if err := route.CheckIntent(&intents[i]); err != nil {
			return nil, fmt.Errorf("accept key %q: %w", intents[i].Key, err)
		}
	}
	if len(intents) == 0 {
		return nil, nil
	}
	extra, err := retryRead(func() (*extension, error) { return l.buildExtension(ctx, intents) })
	if err != nil {
		return nil, mapAcceptError(err)
	}
	a := acceptCall{l: l, extra: extra, intents: intents, out: make([]ledger.Stored, len(intents))}
	a.floor, a.tails = l.ids.nextSuffixes(len(intents))
	a.contents = make([][]compression.Value, len(intents))
	for i := range intents {
		a.contents[i] = l.codec.Compress(intents[i].Deliveries, intents[i].Dictionaries)
	}
	a.collectFirstLeases()
	for i := range intents {
		a.open = append(a.open, i)
	}
	// Sorting the keys prevents deadlocks between nodes.
	slices.SortStableFunc(a.open, func(x, y int) int {
		return compareIdempotencyKeys(&intents[x], &intents[y])
	})
	failed := 0
	for len(a.open) > 0 {
		err := l.withPartitions(ctx, func() error { return a.insertOrReplay(ctx) })
		if err == nil || errors.Is(err, errOutdatedResend) {
			continue
		}
		// Retrying after a lost response is safe. This call generated the IDs, so it recognizes the rows of its own
		// earlier insert and does not report them as replays.
		failed++
		if !isTransactionConflict(err) && !mayHaveCommitted(err) || failed == acceptTries || !waitBeforeRetry(ctx, failed) {
			return nil, mapAcceptError(err)
		}
		// The lost response would have reported whether any suppression exists. It is unknown whether the leases were
		// committed, so only the sweep can requeue them.
		if a.findSuppressions(ctx) != nil {
			a.cancelFirstLeases(nil)
		}
	}
	return a.out, nil
}

const acceptTries = 4

// waitBeforeRetry waits longer after each failure. It returns false if ctx ends first.
func waitBeforeRetry(ctx context.Context, failed int) bool {
	select {
	case <-time.After(time.Duration(failed*failed) * 20 * time.Millisecond):
		return true
	case <-ctx.Done():
		return false
	}
}

// mapAcceptError converts a lock timeout, which means that a concurrent request holds the idempotency
// key, to CodeKeyBusy.
func mapAcceptError(err error) error {
	if sqlState(err) == lockUnavailable {
		return &notifier.Error{Code: notifier.CodeKeyBusy, Field: "key", Err: err,
			Message: "another request with this idempotency key is in progress; retry the request"}
	}
	return fmt.Errorf("accept: %w", err)
}

func compareIdempotencyKeys(a, b *ledger.Intent) int {
	return cmp.Or(strings.Compare(a.Tenant, b.Tenant), strings.Compare(a.Key, b.Key))
}

type acceptCall struct {
	l       *Ledger
	intents []ledger.Intent
	out     []ledger.Stored
	extra   *extension // nil for most batches
	// contents holds the stored form of the content, by intent and delivery.
	contents [][]compression.Value
	// first lists the deliveries to lease in the same commit. subjects lists the addresses and recipients to check for
	// them, and held has the active suppressions that were found.
	first         []*notifier.Delivery
	subjects      []string
	replySubjects []string
	held          suppressions

	floor int64
	tails []string
	// open holds the indexes of the intents that have no result yet, sorted by idempotency key.
	open []int
}

// insertOrReplay inserts one unresolved intent per idempotency key, and then resolves all others as replays. The
// number of statements therefore does not grow with the copies of a key in the batch.
func (a *acceptCall) insertOrReplay(ctx context.Context) error {
	stored, err := a.insertIntents(ctx, slices.CompactFunc(slices.Clone(a.open), a.haveSameKey))
	if err != nil {
		return err
	}
	var others []int
	for _, i := range a.open {
		if !stored[i] {
			others = append(others, i)
		}
	}
	left, err := a.resolveReplays(ctx, others)
	if err != nil {
		return err
	}
	a.open = left
	return nil
}

func (a *acceptCall) haveSameKey(i, j int) bool {
	return compareIdempotencyKeys(&a.intents[i], &a.intents[j]) == 0
}

// acceptSQL stores idempotency keys, notifications, deliveries and queue rows in one statement. Only
// newly inserted keys get queue rows, because an existing key's deliveries may have been sent. Keys
// are inserted in argument order to avoid deadlocks. IDs take their timestamp from the statement. The
// last column reports whether any subject of a leased delivery has a suppression or a consent, which is rare.
//
// Like the other frequent statements, it unnests arrays in a select list. In FROM, Postgres would
// first copy each one to a tuple store.
const acceptSQL = acceptFacts + `
	n AS (INSERT INTO notification (accepted_at, ` + acceptColumns + `) SELECT ` + sqlNow + `, ` + acceptColumns + ` FROM w),
	y AS NOT MATERIALIZED (SELECT * FROM x),` + acceptQueue

// acceptColumns are copied from the CTE w (see acceptFacts) to the notification table.
const acceptColumns = `nid, send_at, expires_at, policy, deliveries, tenant, key, recipient, fingerprint, parts, label`

// acceptFacts starts the accept statement. It inserts the idempotency keys and deliveries, and defines the CTEs w (the
// new notifications) and x (their deliveries).
const acceptFacts = `WITH s AS MATERIALIZED (
		SELECT a.*, ((SELECT lpad(to_hex(greatest((extract(epoch FROM ` + sqlNow + `) * 1000)::bigint, $2)), 12, '0')) || a.tail)::uuid AS nid
		FROM (SELECT unnest($3::int[]) AS idx, unnest($4::text[]) AS tail, unnest($5::text[]) AS tenant, unnest($6::text[]) AS key,
			unnest($7::text[]) AS recipient, unnest($8::text[]) AS send_order, unnest($9::int[]) AS policy, unnest($10::bytea[]) AS fingerprint,
			unnest($11::bytea[]) AS parts, unnest($12::timestamptz[]) AS send_at, unnest($13::timestamptz[]) AS expires_at,
			unnest($14::bigint[]) AS keep_us, unnest($15::smallint[]) AS deliveries, unnest($31::text[]) AS label) a),
	i AS (INSERT INTO idem (tenant, key, nid, keep_until)
		SELECT tenant, key, nid, greatest(` + sqlNow + `, send_at, expires_at) + keep_us * interval '1 microsecond'
		FROM s ON CONFLICT DO NOTHING RETURNING nid),
	w AS MATERIALIZED (SELECT s.* FROM s JOIN i ON i.nid = s.nid),
	x AS MATERIALIZED (
		SELECT d.*, w.nid, w.send_order, CASE WHEN w.send_at > ` + sqlNow + ` THEN w.send_at ELSE ` + sqlNow + ` END AS due,
			d.first AND NOT coalesce(w.send_at > ` + sqlNow + `, false) AND d.expires_at > ` + sqlNow + ` AS leased
		FROM (SELECT unnest($16::int[]) AS idx, unnest($17::int[]) AS ordinal, unnest($18::smallint[]) AS lane, unnest($19::int[]) AS terms,
			unnest($20::text[]) AS caps, unnest($21::bytea[]) AS address, unnest($22::bytea[]) AS content, unnest($23::bytea[]) AS collapse_id,
			unnest($24::bytea[]) AS effect_key, unnest($25::timestamptz[]) AS expires_at, unnest($26::int[]) AS lease_ms, unnest($27::bool[]) AS first,
			unnest($32::bigint[]) AS dictionary) d
		JOIN w ON w.idx = d.idx),
	d AS (INSERT INTO delivery (nid, send_at, ordinal, terms, lane, caps, address, content, dictionary, collapse_id, effect_key)
		SELECT nid, due, ordinal, terms, lane, caps, address, content, nullif(dictionary, 0), collapse_id, effect_key FROM x),`

// acceptQueue ends the accept statement. It queues the deliveries in the CTE y.
const acceptQueue = `
	h AS (INSERT INTO queue (lane, nid, ordinal, send_order, status, capped, fence, owner, ended, leased_at, lease_until, due, expires_at, lease_ms, terms,
			tries, maybe, fails, cancel)
		SELECT lane, nid, ordinal, send_order, leased::int, caps <> '', leased::int, CASE WHEN leased THEN $28 ELSE '' END, '',
			CASE WHEN leased THEN ` + sqlNow + ` END, CASE WHEN leased THEN ` + sqlNow + ` + lease_ms * interval '1 millisecond' END,
			due, expires_at, lease_ms, terms, 0, 0, 0, '' FROM y WHERE due <= ` + sqlNow + `),
	r AS (INSERT INTO later (lane, nid, ordinal, send_order, capped, reason, fence, owner, ended, due, expires_at, lease_ms, terms, tries, maybe, fails, cancel)
		SELECT lane, nid, ordinal, send_order, caps <> '', 'scheduled', 0, '', '', due, expires_at, lease_ms, terms, 0, 0, 0, ''
		FROM y WHERE due > ` + sqlNow + `)
	SELECT idx, nid, ` + sqlNow + `, (SELECT EXISTS (SELECT 1 FROM unnest($29::text[])` + activeBySubject + `)
		OR EXISTS (SELECT 1 FROM unnest($30::text[])` + withConsent + `)) FROM w`

// insertIntents stores the intents whose idempotency keys are unused, and returns their indexes.
func (a *acceptCall) insertIntents(ctx context.Context, which []int) (stored map[int]bool, err error) {
	var in intentColumns
	var de deliveryColumns
	var owner ledger.Owner
	changes := a.l.Changes()
	for _, i := range which {
		if a.intents[i].ReplayOnly {
			continue
		}
		if err := in.add(ctx, a.l, i, a.tails[i], &a.intents[i]); err != nil {
			return nil, err
		}
		if err := de.add(ctx, a.l, i, &a.intents[i], a.contents[i]); err != nil {
			return nil, err
		}
		if o := a.intents[i].Lease.Owner; o != "" {
			owner = o
		}
	}
	if len(in.idx) == 0 {
		return nil, nil
	}
	conn, err := a.l.hot.Acquire(ctx)
	if err != nil {
		return nil, err
	}
	defer conn.Release()
	if a.l.Changes() != changes { // the cached lookup IDs predate a restart or failover
		conn.Release()
		return a.insertIntents(ctx, which)
	}
	if a.l.failover.requireTrustedServer() != nil {
		a.cancelFirstLeases(de.first)
	}
	statement, args := acceptSQL, []any{a.l.clockArgument(), a.floor, in.idx, in.tail, in.tenant, in.key, in.recipient, in.ord,
		in.policy, in.fingerprint, in.parts, in.sendAt, in.expiresAt, in.keep, in.deliveries,
		de.idx, de.ch, de.lane, de.terms, de.caps, de.address, de.content, de.collapse, de.effect, de.expiresAt, de.lease, de.first, owner,
		a.subjects, a.replySubjects, in.label, de.dictionary}
	if a.extra != nil {
		statement, args = acceptExtendedSQL, append(args, a.extra.args()...)
	}
	statement, args = a.scheduleErasures(statement, args)
	statement, args = a.storeDictionaries(statement, args)
	var inserted insertedIntents
	if a.hasResends(which) {
		inserted, err = a.insertAndLinkResends(ctx, conn, statement, args)
	} else {
		inserted, err = a.runInsert(ctx, conn.executor, statement, args)
	}
	conn.Release()
	if err != nil || len(inserted.stored) == 0 {
		return nil, err
	}
	a.l.commits.Add(1)
	a.l.recordWrite(writtenRow{notification: inserted.lastID})
	unread := inserted.suppressed && a.findSuppressions(ctx) != nil
	for i := range inserted.stored {
		if a.out[i], err = a.newResult(i, inserted.ids[i], inserted.at.UTC()); err != nil {
			return nil, err
		}
	}
	if unread {
		a.returnUnread(ctx, owner, inserted.stored)
		a.cancelFirstLeases(nil)
	}
	return inserted.stored, nil
}

// insertedIntents is the result of an accept statement. stored and ids are indexed like acceptCall.intents.
type insertedIntents struct {
	stored     map[int]bool
	ids        []notifier.ID
	lastID     notifier.ID
	at         time.Time
	suppressed bool
}

// runInsert runs acceptSQL or acceptExtendedSQL.
func (a *acceptCall) runInsert(ctx context.Context, db executor, statement string, args []any) (insertedIntents, error) {
	rows, err := db.Query(ctx, statement, args...)
	if err != nil {
		return insertedIntents{}, err
	}
	out := insertedIntents{stored: make(map[int]bool, len(a.open)), ids: make([]notifier.ID, len(a.intents))}
	var i int
	var nid [16]byte
	_, err = pgx.ForEachRow(rows, []any{&i, &nid, &out.at, &out.suppressed}, func() error {
		out.stored[i] = true
		out.ids[i] = nid
		out.lastID = nid
		a.l.ids.observeID(nid)
		return nil
	})
	return out, err
}

// newResult builds the result for an intent that this call stored, possibly in a round whose response was lost.
func (a *acceptCall) newResult(i int, nid notifier.ID, now time.Time) (ledger.Stored, error) {
	in := &a.intents[i]
	s := ledger.Stored{ID: nid, Fingerprint: in.Fingerprint, Parts: in.Parts, AcceptedAt: now}
	for ch := range in.Deliveries {
		if in.Lease.Owner == "" || ch >= in.Lease.Count {
			break
		}
		d := ledger.Accepted(in, ch, nid, now)
		if d.SendAt.After(now) || !d.ExpiresAt.IsZero() && !d.ExpiresAt.After(now) || a.extra != nil && a.extra.isDeferred(in, ch) {
			continue
		}
		lane, err := a.l.lookups.laneID(context.Background(), a.l.hot, d.Lane) // cached by the insert
		if err != nil {
			return s, err
		}
		a.l.lanes.put(d.ID, lane)
		s.Leased = append(s.Leased, ledger.Leased{Delivery: d, Fence: 1, LeasedAt: now})
		a.held.markLeased(&s.Leased[len(s.Leased)-1])
	}
	return s, nil
}

type intentColumns struct {
	idx, policy                       []int32
	tail, tenant, key, recipient, ord []string
	fingerprint, parts                [][]byte
	sendAt, expiresAt                 []*time.Time
	keep                              []int64
	deliveries                        []int16
	// label ends with the last intent that has one. The statement pads it with NULL.
	label []*string
}

func (c *intentColumns) add(ctx context.Context, l *Ledger, i int, tail string, in *ledger.Intent) error {
	policy, err := l.lookups.policyID(ctx, l.hot, policyRow{in.Type, in.Order, in.PolicyVersion})
	if err != nil {
		return err
	}
	if in.Label != "" {
		c.label = append(c.label, make([]*string, len(c.idx)-len(c.label))...)
		c.label = append(c.label, &in.Label)
	}
	c.idx = append(c.idx, int32(i))
	c.tail = append(c.tail, tail)
	c.tenant, c.key = append(c.tenant, in.Tenant), append(c.key, in.Key)
	c.recipient, c.ord, c.policy = append(c.recipient, in.Recipient), append(c.ord, string(in.Order)), append(c.policy, policy)
	c.fingerprint, c.parts = append(c.fingerprint, in.Fingerprint[:]), append(c.parts, ledger.EncodeParts(in.Parts))
	c.sendAt, c.expiresAt = append(c.sendAt, zeroToNull(in.SendAt)), append(c.expiresAt, zeroToNull(in.ExpiresAt))
	c.keep = append(c.keep, in.KeepFor.Microseconds())
	c.deliveries = append(c.deliveries, int16(len(in.Deliveries)))
	return nil
}

type deliveryColumns struct {
	idx, ch, terms, lease              []int32
	lane                               []int16
	caps                               []string
	content, address, collapse, effect [][]byte
	expiresAt                          []pgtype.Timestamptz
	first                              []bool
	// dictionary ends with the last delivery that has one. The statement pads it with NULL.
	dictionary []int64
}

func (c *deliveryColumns) add(ctx context.Context, l *Ledger, i int, in *ledger.Intent, contents []compression.Value) error {
	for ch := range in.Deliveries {
		d := &in.Deliveries[ch]
		first, queue := in.Lease.Owner != "" && ch < in.Lease.Count, d.Lane
		if !first {
			var err error
			if queue, err = l.sublaneForFlow(ctx, flow.KeyOf(in, d)); err != nil {
				return err
			}
		}
		lane, err := l.lookups.laneID(ctx, l.hot, queue)
		if err != nil {
			return err
		}
		terms, err := l.lookups.termsID(ctx, l.hot, d.Terms)
		if err != nil {
			return err
		}
		caps, err := ledger.EncodeCaps(d.Terms.Caps)
		if err != nil {
			return err
		}
		address, err := packAddress(d.Address)
		if err != nil {
			return err
		}
		expires := d.ExpiresAt
		if expires.IsZero() {
			expires = in.ExpiresAt
		}
		if dictionary := contents[ch].Dictionary; dictionary != nil {
			c.dictionary = append(c.dictionary, make([]int64, len(c.idx)-len(c.dictionary))...)
			c.dictionary = append(c.dictionary, dictionary.Hash())
		}
		c.idx, c.ch, c.terms, c.lane = append(c.idx, int32(i)), append(c.ch, int32(ch)), append(c.terms, terms), append(c.lane, lane)
		c.caps, c.address = append(c.caps, caps), append(c.address, address)
		c.collapse, c.effect = append(c.collapse, packCollapse(d.CollapseID, d.EffectKey)), append(c.effect, packString(d.EffectKey))
		c.content, c.expiresAt = append(c.content, contents[ch].Bytes), append(c.expiresAt, zeroToInfinity(expires))
		c.lease = append(c.lease, int32(d.Terms.Lease.Milliseconds()))
		c.first = append(c.first, first)
	}
	return nil
}

var errMissing = errors.New("an expected ledger row is missing")

// cancelFirstLeases makes the call store its deliveries without leasing any of them.
func (a *acceptCall) cancelFirstLeases(first []bool) {
	clear(first)
	for i := range a.intents {
		a.intents[i].Lease = ledger.FirstLease{}
	}
}

// collectFirstLeases collects the deliveries to lease in the accepting commit, and their suppression subjects.
func (a *acceptCall) collectFirstLeases() {
	for i := range a.intents {
		in := &a.intents[i]
		if in.Lease.Owner == "" {
			continue
		}
		for ch := range in.Deliveries[:min(in.Lease.Count, len(in.Deliveries))] {
			d := ledger.Accepted(in, ch, notifier.ID{}, time.Time{})
			a.first = append(a.first, &d)
		}
	}
	a.subjects = suppressionSubjects(a.first)
	a.replySubjects = replySubjects(a.first)
}

// findSuppressions loads the suppressions for the deliveries leased by this call. If that fails, none may be
// returned as leased.
func (a *acceptCall) findSuppressions(ctx context.Context) (err error) {
	a.held, err = retryRead(func() (suppressions, error) { return a.l.findSuppressions(ctx, a.first) })
	return err
}

// isOwnID reports whether this call generated nid for intent i.
func (a *acceptCall) isOwnID(i int, nid notifier.ID) bool {
	return hex.EncodeToString(nid[6:]) == a.tails[i]
}
