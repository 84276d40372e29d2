package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/reach"
)

// Search returns a page of matching notifications. One call reads at most about 50,000
// rows.
func (l *Ledger) Search(ctx context.Context, s notifier.Search) (page notifier.Page, err error) {
	return l.search(ctx, s, false)
}

// SearchRetries is like Search for the pending deliveries of s.Channel, but may omit those that were never requeued.
func (l *Ledger) SearchRetries(ctx context.Context, s notifier.Search) (notifier.Page, error) {
	return l.search(ctx, s, true)
}

func (l *Ledger) search(ctx context.Context, s notifier.Search, onlyRetries bool) (page notifier.Page, err error) {
	s.Tenant, s.Recipient, s.Address = sanitizeText(s.Tenant), sanitizeText(s.Recipient), sanitizeText(s.Address)
	err = l.inSearchTransaction(ctx, pgx.TxOptions{IsoLevel: pgx.RepeatableRead, AccessMode: pgx.ReadOnly}, func(tx pgx.Tx, now time.Time, directory bool) error {
		k := &searchReader{l: l, tx: tx, s: &s, now: now, directory: directory, from: ledger.SourcesOf(&s), onlyRetries: onlyRetries}
		if none, err := k.resolveFilterIDs(ctx); none || err != nil {
			return err
		}
		if s.Unreached && s.Since.IsZero() {
			if _, err := tx.Exec(ctx, reusePlansSQL); err != nil {
				return err
			}
		}
		page, err = ledger.Search(ctx, &s, k)
		return err
	})
	if err != nil {
		return notifier.Page{}, fmt.Errorf("search: %w", err)
	}
	return page, nil
}

// reusePlansSQL is for the dashboard's counts, which read every partition. A custom plan could skip none, and would
// take longer to make than to run.
const reusePlansSQL = `SET LOCAL plan_cache_mode = force_generic_plan`

// inSearchTransaction runs a transaction that forces index scans, regardless of statistics, and custom plans, which
// skip irrelevant partitions. It passes directory=false if the node's role cannot access the directory table yet.
//
// A plan that needs a disabled step has a cost that triggers JIT compilation, which takes seconds. The transaction turns
// that off itself, because a connection through a pooler does not have readSettings.
func (l *Ledger) inSearchTransaction(ctx context.Context, options pgx.TxOptions, each func(tx pgx.Tx, now time.Time, directory bool) error) (err error) {
	const begin = `SELECT ` + sqlNow + `, has_table_privilege('directory', 'INSERT') FROM (
		SELECT set_config(name, value, true) FROM (VALUES ('enable_seqscan', 'off'), ('enable_bitmapscan', 'off'), ('enable_hashjoin', 'off'),
			('enable_mergejoin', 'off'), ('enable_sort', 'off'), ('jit', 'off'), ('plan_cache_mode', 'force_custom_plan')) v(name, value) OFFSET 0) s`
	tx, err := l.reads.BeginTx(ctx, options)
	if err != nil {
		return err
	}
	defer func() {
		// Roll back after a panic too, or the pool would lose the connection. After a commit, this does nothing.
		if e := tx.Rollback(context.WithoutCancel(ctx)); err != nil {
			err = errors.Join(err, e)
		}
	}()
	var now time.Time
	var directory bool
	rows, _ := tx.Query(ctx, begin, l.clockArgument()) // ForEachRow returns the error
	if _, err := pgx.ForEachRow(rows, []any{&now, &directory}, func() error { return nil }); err != nil {
		return err
	}
	if err := each(tx, now, directory); err != nil {
		return err
	}
	return tx.Commit(ctx)
}

type searchReader struct {
	l    *Ledger
	tx   pgx.Tx
	s    *notifier.Search
	now  time.Time
	from ledger.Sources
	// onlyRetries limits the waiting candidates to the requeued deliveries of s.Channel.
	onlyRetries bool
	// directory is true if the node's role may use the directory table.
	directory bool
	// policies and lanes are the IDs that match the search's types, and its channel and account. nil matches all.
	policies []int32
	lanes    []int16
	// allLanes is loaded with the first deliveries.
	allLanes map[int16]notifier.Lane
}

// resolveFilterIDs resolves the search's types, channel and account to IDs. none is true if nothing can match.
func (k *searchReader) resolveFilterIDs(ctx context.Context) (none bool, err error) {
	if k.s.Type != "" || len(k.s.Types) > 0 {
		types, err := readPolicyTypes(ctx, k.tx)
		for id, name := range types {
			if k.s.OfType(name) {
				k.policies = append(k.policies, id)
			}
		}
		if err != nil || k.policies == nil {
			return true, err
		}
	}
	if k.s.Channel == "" && k.s.Account == "" {
		return false, nil
	}
	all, err := k.l.readAllLanes(ctx, k.tx)
	for id, lane := range all {
		if (k.s.Channel == "" || lane.Channel == k.s.Channel) && (k.s.Account == "" || lane.Account == k.s.Account) {
			k.lanes = append(k.lanes, id)
		}
	}
	return k.lanes == nil, err
}

// notificationFitsSQL is false for a row of notification that cannot match the search.
const notificationFitsSQL = `tenant = @tenant AND @recipient::text IN ('', recipient) AND (@policies::int[] IS NULL OR policy = ANY (@policies))`

// These queries list candidates, newest first. The column fits is false for rows that cannot match.
//
// A row comparison such as (state, nid) >= (…) forces the composite index. Otherwise, the planner
// might overestimate the matches and scan the primary key. The separate bounds on nid prune
// partitions.
const (
	olderAll = `SELECT nid, ` + notificationFitsSQL + ` AS fits
		FROM (SELECT nid, tenant, recipient, policy FROM notification WHERE nid >= @from AND nid < @to ORDER BY nid DESC LIMIT @n) n`
	olderWaiting = `(SELECT nid, true AS fits FROM later WHERE nid >= @from AND nid < @to ORDER BY nid DESC LIMIT @n)`
	olderQueued  = `(SELECT q.nid, CASE q.status WHEN 0 THEN @waiting::boolean ELSE @sending::boolean END AS fits
		FROM ` + queuedLanesSQL + ` l CROSS JOIN LATERAL (SELECT nid, status FROM queue q
		WHERE (q.lane, q.nid) >= (l.id, @from::uuid) AND (q.lane, q.nid) < (l.id, @to::uuid)
		ORDER BY q.lane DESC, q.nid DESC LIMIT @n) q WHERE @lanes::smallint[] IS NULL OR l.id = ANY (@lanes))`
	olderEnded = `(SELECT nid, finished_at >= @endedSince AS fits FROM outcome WHERE (state, nid) >= (@ended::text, @from::uuid) AND (state, nid) < (@ended::text, @to::uuid)
		AND state <> 'sent' AND nid >= @from AND nid < @to ORDER BY state DESC, nid DESC LIMIT @n)`
	olderEvidence = `(SELECT e.nid, true AS fits FROM unnest(@kinds::text[]) s(kind) CROSS JOIN LATERAL (SELECT nid FROM evidence e
		WHERE (e.kind, e.nid) >= (s.kind, @from::uuid) AND (e.kind, e.nid) < (s.kind, @to::uuid) AND e.nid >= @from AND e.nid < @to
		ORDER BY e.kind DESC, e.nid DESC LIMIT @n) e)`
	olderReason = `(SELECT nid, finished_at >= @endedSince AS fits FROM outcome WHERE (reason, nid) >= (@reason::text, @from::uuid) AND (reason, nid) < (@reason::text, @to::uuid)
			AND state <> 'sent' AND nid >= @from AND nid < @to ORDER BY reason DESC, nid DESC LIMIT @n)
		UNION ALL (SELECT nid, true AS fits FROM evidence WHERE (reason, nid) >= (@reason::text, @from::uuid) AND (reason, nid) < (@reason::text, @to::uuid)
			AND reason <> '' AND nid >= @from AND nid < @to ORDER BY reason DESC, nid DESC LIMIT @n)`
	// OFFSET 0 forces the index by lane. The primary key would lead through every other lane's rows.
	olderRetries = `SELECT r.nid, true AS fits FROM unnest(@lanes::smallint[]) l(id)
		CROSS JOIN LATERAL (SELECT nid FROM later WHERE lane = l.id AND fence > 0 OFFSET 0) r WHERE r.nid >= @from AND r.nid < @to`
	union = ` UNION ALL `
)

// Older lists candidate notifications in a range, newest first, reading up to n rows of each source.
func (k *searchReader) Older(ctx context.Context, in ledger.Range, n int) (out ledger.Older, err error) {
	for _, source := range k.from.Split() {
		part, err := k.listCandidates(ctx, source, in, n)
		if err != nil {
			return out, err
		}
		out.IDs, out.Rows = append(out.IDs, part.IDs...), out.Rows+part.Rows
		if newestFirst(part.Next, out.Next) < 0 {
			out.Next = part.Next
		}
	}
	// Below Next, at least one source is incomplete.
	out.IDs = slices.DeleteFunc(out.IDs, func(id notifier.ID) bool { return newestFirst(out.Next, id) < 0 })
	slices.SortFunc(out.IDs, newestFirst)
	out.IDs = slices.Compact(out.IDs)
	return out, nil
}

func newestFirst(a, b notifier.ID) int { return slices.Compare(b[:], a[:]) }

func (k *searchReader) listCandidates(ctx context.Context, source ledger.Sources, in ledger.Range, n int) (out ledger.Older, err error) {
	args := pgx.NamedArgs{"from": [16]byte(in.From), "to": [16]byte(in.To), "n": n, "waiting": source.Waiting, "sending": source.Sending, "lanes": k.lanes,
		"reason": source.Reason, "ended": source.Ended, "kinds": source.EvidenceKinds, "tenant": k.s.Tenant, "recipient": k.s.Recipient, "policies": k.policies}
	args["endedSince"] = cmp.Or(k.s.EndedSince, k.s.ActiveSince)
	var parts string
	switch {
	case source.All && k.s.Address != "":
		return k.listCandidatesByAddress(ctx, args, n)
	case source.All:
		parts = olderAll
	case source.Waiting && k.onlyRetries:
		parts = olderRetries
	case source.Waiting:
		parts = olderWaiting + union + olderQueued
	case source.Sending:
		parts = olderQueued
	case source.Reason != "":
		parts = olderReason
	case source.EvidenceKinds == nil:
		parts = olderEnded
	case source.Ended == "":
		parts = olderEvidence
	default:
		parts = olderEnded + union + olderEvidence
	}
	rows, _ := k.tx.Query(ctx, `SELECT nid, fits FROM (`+parts+`) o ORDER BY nid DESC LIMIT @n`, args) // ForEachRow returns the error
	var nid [16]byte
	var fits bool
	_, err = pgx.ForEachRow(rows, []any{&nid, &fits}, func() error {
		if out.Rows++; fits {
			out.IDs = append(out.IDs, nid)
		}
		return nil
	})
	if out.Rows == n {
		// The last notification may have further rows beyond the limit.
		out.IDs, out.Next = append(out.IDs, nid), nid
	}
	return out, err
}

// listCandidatesByAddress is Older for a search by address, which scans the delivery table.
func (k *searchReader) listCandidatesByAddress(ctx context.Context, args pgx.NamedArgs, n int) (out ledger.Older, err error) {
	const older = `SELECT nid, address FROM delivery WHERE nid >= @from AND nid < @to ORDER BY nid DESC LIMIT @n`
	rows, _ := k.tx.Query(ctx, older, args) // ForEachRow returns the error
	var nid [16]byte
	var packed []byte
	address := reach.CanonicalAddress(k.s.Address)
	_, err = pgx.ForEachRow(rows, []any{&nid, &packed}, func() error {
		if out.Rows++; reach.CanonicalAddress(addressOrZero(packed).Value) == address {
			out.IDs = append(out.IDs, nid)
		}
		return nil
	})
	if out.Rows == n {
		out.IDs, out.Next = append(out.IDs, nid), nid
	}
	return out, err
}

// Listed returns the range of milliseconds that the directory covers.
func (k *searchReader) Listed(ctx context.Context) (from, to int64, err error) {
	if !k.directory {
		return 0, 0, nil
	}
	to, err = directoryEnd(ctx, k.tx)
	return 0, reliableDirectoryEnd(to, k.now), err
}

// Pages reads up to n directory pages with the given number, newest first.
func (k *searchReader) Pages(ctx context.Context, number int, in ledger.Range, n int) (pages []ledger.Page, err error) {
	const (
		named = `SELECT since, entries FROM directory WHERE page = @page AND since <= @to AND until > @from ORDER BY since DESC LIMIT @n`
		typed = `SELECT d.since, coalesce(t.entries, '') FROM directory d LEFT JOIN directory t ON t.page = @page AND t.since = d.since
			WHERE d.page = 0 AND d.since <= @to AND d.until > @from ORDER BY d.since DESC LIMIT @n`
	)
	find := named
	if number == ledger.TypesPage {
		find = typed
	}
	return queryRows[ledger.Page](ctx, k.tx, find, pgx.NamedArgs{"page": number, "from": in.From.Time().UnixMilli(), "to": in.To.Time().UnixMilli(), "n": n})
}
