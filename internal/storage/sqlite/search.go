package sqlite

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/reach"
	"github.com/notifier/notifier/internal/storage/skew"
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
	tx, err := l.reads.BeginTx(ctx, &sql.TxOptions{ReadOnly: true})
	if err != nil {
		return page, fmt.Errorf("search: %w", err)
	}
	defer func() { err = errors.Join(err, tx.Rollback()) }()
	if s.Channel != "" {
		var known bool
		err := tx.QueryRowContext(ctx, `SELECT EXISTS (SELECT 1 FROM lane WHERE channel = ?)`, s.Channel).Scan(&known)
		if err != nil || !known {
			return page, err
		}
	}
	k := &searchReader{tx: tx, s: &s, now: toMicros(l.now()), from: ledger.SourcesOf(&s), onlyRetries: onlyRetries,
		rows: make(map[notifier.ID]int64), verified: make(map[notifier.ID]bool)}
	if page, err = ledger.Search(ctx, &s, k); err != nil {
		return notifier.Page{}, fmt.Errorf("search: %w", err)
	}
	return page, nil
}

type searchReader struct {
	tx   *sql.Tx
	s    *notifier.Search
	now  int64
	from ledger.Sources
	// onlyRetries limits the waiting candidates to the requeued deliveries of s.Channel.
	onlyRetries bool
	// rows maps the IDs of candidates to their row numbers.
	rows map[notifier.ID]int64
	// verified holds the candidates that match the notification-level filters other than Fanout, if their listing shows that.
	verified map[notifier.ID]bool
	yielder  yielder
}

type candidate struct {
	id   notifier.ID
	n    int64
	fits bool
}

// These queries list candidates, newest first. They name their index, because without statistics the
// planner may scan the table instead.
const (
	// olderAll selects the type of each row that matches the other notification-level filters.
	olderAll = `SELECT nid, n, iif(tenant = ? AND ? IN ('', recipient) AND accepted_at >= ? AND accepted_at < ?, type, '')
		FROM notification WHERE n >= ? AND n < ? ORDER BY n DESC LIMIT ?`
	// olderAddress also selects each address, so that the caller can compare its notifier.Folded form.
	olderAddress = `SELECT n.nid, n.n, ` + addressValueSQL + ` FROM notification n CROSS JOIN delivery d ON d.d >= n.n AND d.d < n.n + n.deliveries
		WHERE n.n >= ? AND n.n < ? ORDER BY n.n DESC LIMIT ?`
	olderWaiting = `SELECT nid, ` + parentSQL + `, state = 'pending' OR ? FROM queue WHERE nid >= ? AND nid < ? ORDER BY nid DESC LIMIT ?`
	olderRetries = `SELECT q.nid, ` + queueParentSQL + `, true FROM lane l CROSS JOIN queue q INDEXED BY queue_due
		WHERE l.channel = ? AND q.lane = l.id AND q.state = 'pending' AND q.fence > 0 AND q.nid >= ? AND q.nid < ? ORDER BY q.nid DESC LIMIT ?`
	olderSending = `SELECT nid, ` + parentSQL + `, true FROM queue INDEXED BY queue_open WHERE ` + isOpen + ` AND nid >= ? AND nid < ? ORDER BY nid DESC LIMIT ?`
	olderEnded   = `SELECT nid, ` + parentSQL + `, true FROM outcome INDEXED BY outcome_state
		WHERE state = ? AND state <> 'sent' AND nid >= ? AND nid < ? ORDER BY nid DESC LIMIT ?`
	olderReason = `SELECT nid, ` + parentSQL + `, true FROM outcome INDEXED BY outcome_reason
		WHERE reason = ? AND state <> 'sent' AND nid >= ? AND nid < ? ORDER BY nid DESC LIMIT ?`
	olderEvidence = `SELECT nid, ` + evidenceParentSQL + `, true FROM evidence e INDEXED BY evidence_kind
		WHERE kind = ? AND nid >= ? AND nid < ? ORDER BY nid DESC LIMIT ?`
	olderEvidenceReason = `SELECT nid, ` + evidenceParentSQL + `, true FROM evidence e INDEXED BY evidence_reason
		WHERE reason = ? AND reason <> '' AND nid >= ? AND nid < ? ORDER BY nid DESC LIMIT ?`
	// evidenceParentSQL is notification.n for the evidence row e.
	evidenceParentSQL = `coalesce((SELECT ` + outcomeParentSQL + ` FROM outcome o WHERE o.nid = e.nid LIMIT 1), (SELECT ` + queueParentSQL + ` FROM queue q WHERE q.nid = e.nid LIMIT 1), 0)`
)

// Older lists candidate notifications in a range, newest first, reading up to n rows.
func (k *searchReader) Older(ctx context.Context, in ledger.Range, n int) (out ledger.Older, err error) {
	all, err := k.listCandidates(ctx, in, n)
	if err != nil {
		return out, err
	}
	slices.SortFunc(all, func(a, b candidate) int { return slices.Compare(b.id[:], a.id[:]) })
	if out.Rows = len(all); len(all) >= n {
		all = all[:n]
		all[n-1].fits = true // keep the last candidate: the limit may have cut off its matching rows
		out.Next = all[n-1].id
	}
	for _, c := range all {
		if c.fits {
			k.rows[c.id] = c.n
			out.IDs = append(out.IDs, c.id)
		}
	}
	return out, nil
}

// listCandidates returns the newest n candidates from each table or index that the search needs.
func (k *searchReader) listCandidates(ctx context.Context, in ledger.Range, n int) (all []candidate, err error) {
	add := func(text string, args ...any) {
		if err == nil {
			err = k.appendCandidates(ctx, &all, text, append(args, n)...)
		}
	}
	from, to := in.From[:], in.To[:]
	for _, source := range k.from.Split() {
		switch {
		case source.All:
			var first, last int64
			if first, err = k.firstRowNumber(ctx, in.From); err == nil {
				last, err = k.firstRowNumber(ctx, in.To)
			}
			if k.s.Address != "" {
				add(olderAddress, first, last)
			} else {
				add(olderAll, k.s.Tenant, k.s.Recipient, toMicros(k.s.Since), toMicrosOrNever(k.s.Until), first, last)
			}
		case source.Waiting && k.onlyRetries:
			add(olderRetries, k.s.Channel, from, to)
		case source.Waiting:
			add(olderWaiting, source.Sending, from, to)
		case source.Sending:
			add(olderSending, from, to)
		case source.Reason != "":
			add(olderReason, source.Reason, from, to)
			add(olderEvidenceReason, source.Reason, from, to)
		case source.Ended != "":
			add(olderEnded, source.Ended, from, to)
		}
		for _, kind := range source.EvidenceKinds {
			add(olderEvidence, kind, from, to)
		}
	}
	return all, err
}

func (k *searchReader) appendCandidates(ctx context.Context, all *[]candidate, text string, args ...any) error {
	address := reach.CanonicalAddress(k.s.Address)
	var nid sql.RawBytes
	var c candidate
	var detail string
	columns := []any{&nid, &c.n, &c.fits}
	if text == olderAll || text == olderAddress || text == acceptedAddress {
		columns[2] = &detail
	}
	return k.yielder.queryEachRow(ctx, k.tx, text, func(scan func(...any) error) error {
		if err := scan(columns...); err != nil {
			return err
		}
		c.id = idFromBytes(nid)
		switch text {
		case olderAll:
			c.fits = detail != "" && k.s.OfType(detail)
			if c.fits {
				k.verified[c.id] = true
			}
		case olderAddress, acceptedAddress:
			c.fits = detail != "" && reach.CanonicalAddress(detail) == address
		}
		*all = append(*all, c)
		return nil
	}, args...)
}

// firstRowNumber returns the row number of the first notification at or after id.
func (k *searchReader) firstRowNumber(ctx context.Context, id notifier.ID) (n int64, err error) {
	err = k.tx.QueryRowContext(ctx, numberSQL, id[:], int64(math.MaxInt64), id[:], int64(math.MaxInt64)).Scan(&n)
	return n, err
}

// HasFutureIDs reports whether the newest notification ID is ahead of the ledger's clock.
func (k *searchReader) HasFutureIDs(ctx context.Context) (bool, error) {
	var nid []byte
	switch err := k.tx.QueryRowContext(ctx, newestSQL).Scan(&nid); {
	case errors.Is(err, sql.ErrNoRows):
		return false, nil
	case err != nil:
		return false, err
	}
	return skew.IsAhead(idFromBytes(nid).Time(), fromMicros(k.now)), nil
}

// Listed returns the time range, in Unix milliseconds, that the search index covers.
func (k *searchReader) Listed(ctx context.Context) (from, to int64, err error) {
	err = k.tx.QueryRowContext(ctx, directoryRangeSQL).Scan(&from, &to)
	return from, to, err
}

// Pages reads the page with the given number from up to n segments of the search index, newest first.
func (k *searchReader) Pages(ctx context.Context, number int, in ledger.Range, n int) (pages []ledger.Page, err error) {
	const (
		named = `SELECT since, entries FROM directory WHERE page = ? AND since <= ? AND until > ? ORDER BY since DESC LIMIT ?`
		typed = `SELECT d.since, coalesce(t.entries, x'') FROM directory d LEFT JOIN directory t ON t.page = ? AND t.since = d.since
			WHERE d.page = 0 AND d.since <= ? AND d.until > ? ORDER BY d.since DESC LIMIT ?`
	)
	find := named
	if number == ledger.TypesPage {
		find = typed
	}
	err = k.yielder.queryEachRow(ctx, k.tx, find, func(scan func(...any) error) error {
		var p ledger.Page
		err := scan(&p.From, &p.Entries)
		pages = append(pages, p)
		return err
	}, number, in.To.Time().UnixMilli(), in.From.Time().UnixMilli(), n)
	return pages, err
}

// rowNumbersJSON returns the row numbers of candidates as a JSON array.
func (k *searchReader) rowNumbersJSON(ids []notifier.ID) (string, error) {
	all := make([]int64, len(ids))
	for i, id := range ids {
		all[i] = k.rows[id]
	}
	b, err := json.Marshal(all)
	return string(b), err
}
