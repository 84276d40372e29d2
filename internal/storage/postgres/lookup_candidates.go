package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/corrupt"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// LookupCandidates returns up to limit deliveries with UnknownLookup that ended unknown at or
// after since and have neither been confirmed as sent nor looked up.
func (l *Ledger) LookupCandidates(ctx context.Context, since time.Time, limit int) ([]ledger.LookupCandidate, error) {
	const lookedUp = `t.body LIKE '%"unknown":"lookup"%'`
	const find = `SELECT o.nid, o.ordinal, o.fence, o.finished_at, o.lane, o.send_order, d.terms
		FROM outcome o CROSS JOIN LATERAL (SELECT terms FROM delivery
			WHERE nid = o.nid AND ordinal = o.ordinal AND nid BETWEEN $day AND content IS NOT NULL OFFSET 0) d JOIN terms t ON t.id = d.terms
		WHERE o.state = 'unknown' AND o.finished_at >= $1 AND o.nid BETWEEN $day AND ` + lookedUp + `
			AND NOT EXISTS (SELECT 1 FROM evidence e WHERE e.nid = o.nid AND e.ordinal = o.ordinal AND e.nid BETWEEN $day
				AND (e.kind = 'lookup_none' OR ` + ledger.ResolvesUnknownSQL + `) OFFSET 0)
		ORDER BY o.finished_at LIMIT $2`
	var used bool
	var bounded string
	err := l.reads.QueryRow(ctx, `SELECT EXISTS (SELECT 1 FROM terms t WHERE `+lookedUp+`)`).Scan(&used)
	if used {
		bounded, err = l.limitToDays(ctx, find, `SELECT nid FROM outcome WHERE state = 'unknown' AND finished_at >= $1`, since)
	}
	if err != nil {
		return nil, fmt.Errorf("find unknown outcomes: %w", err)
	}
	if bounded == "" {
		return nil, nil
	}
	rows, _ := l.reads.Query(ctx, bounded, since, limit) // ForEachRow returns the error
	var (
		out     []ledger.LookupCandidate
		ids     []notifier.DeliveryID
		terms   []int32
		lanes   []int16
		nid     [16]byte
		u       ledger.LookupCandidate
		lane    int16
		termsID int32
	)
	_, err = pgx.ForEachRow(rows, []any{&nid, &u.ID.Ordinal, &u.Fence, &u.FinishedAt, &lane, &u.Order, &termsID}, func() error {
		u.ID.Notification, u.FinishedAt = nid, u.FinishedAt.UTC()
		out, ids = append(out, u), append(ids, u.ID)
		lanes, terms = append(lanes, lane), append(terms, termsID)
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("find unknown outcomes: %w", err)
	}
	facts, err := l.readDeliveriesWithContent(ctx, l.reads, ids)
	if err != nil {
		return nil, err
	}
	for i := range out {
		f := facts[out[i].ID]
		f.Order = out[i].Order
		out[i].Delivery = f.Delivery
		if out[i].Lane, err = l.lookups.laneFor(ctx, l.reads, lanes[i]); err != nil {
			return nil, err
		}
		if out[i].Terms, err = l.lookups.termsFor(ctx, l.reads, terms[i], ""); err != nil {
			return nil, err
		}
		if out[i].Terms.Caps, err = ledger.DecodeCaps(f.caps); errors.Join(err, f.unreadable, corrupt.CheckTerms(&out[i].Terms)) != nil {
			out[i].Content = nil
		}
	}
	// A delivery may have been erased between the two queries. An unreadable one cannot be looked up, and stays unknown.
	return slices.DeleteFunc(out, func(u ledger.LookupCandidate) bool { return u.Content == nil }), nil
}
