package postgres

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// Outcomes have no index by time or account, because every send would pay for it. Recent sends are sampled in two
// ways instead. The newest notifications cover messages that are sent at once. The deliveries that were at the front of
// the queues during the previous sample cover backlogs, retries and scheduled campaigns, however busy other accounts are.

// maxWatchedDays limits a sample's statements, because each reads one day's partitions.
const maxWatchedDays = 4

const (
	// queueFrontsSQL lists a few deliveries per lane of the accounts in $3, which a node other than $2 is sending or may
	// send next.
	queueFrontsSQL = `SELECT DISTINCT f.nid, f.ordinal FROM (SELECT b.id FROM (` + queuedLanesSQL + ` UNION ` + waitingLanesSQL + `) b
			WHERE (SELECT channel || '.' || account FROM lane WHERE id = b.id) = ANY ($3::text[]) ORDER BY random() LIMIT 128) l
		CROSS JOIN LATERAL (
			(SELECT nid, ordinal FROM queue WHERE lane = l.id AND (status = 0 OR split_part(owner, '@', 1) <> $2) ORDER BY lane, nid, ordinal LIMIT 2)
			UNION ALL (SELECT nid, ordinal FROM queue WHERE lane = l.id AND status = 0 ORDER BY lane, nid, ordinal LIMIT 2)
			UNION ALL (SELECT nid, ordinal FROM later WHERE lane = l.id AND due <= ` + sqlNow + ` ORDER BY lane, due LIMIT 2)) f`

	newestOutcomesSQL  = `SELECT * FROM outcome WHERE nid BETWEEN $day AND nid BETWEEN $5 AND $6 ORDER BY nid DESC LIMIT 1500`
	watchedOutcomesSQL = `SELECT x.* FROM unnest($5::uuid[], $6::int[]) s(nid, ordinal)
		CROSS JOIN LATERAL (SELECT * FROM outcome WHERE nid = s.nid AND nid BETWEEN $day AND ordinal = s.ordinal OFFSET 0) x`
)

// sendsAmongSQL returns a statement that summarizes the sends among outcomes. Sends from the future are left over from
// before the clock was set back.
func sendsAmongSQL(outcomes string) string {
	return `SELECT l.channel, l.account, g.owner, g.terms, g.at FROM (SELECT lane, owner,
				CASE WHEN $4 THEN (SELECT terms FROM delivery WHERE nid = o.nid AND nid BETWEEN $day AND ordinal = o.ordinal) END AS terms, max(started_at) AS at
			FROM (` + outcomes + `) o
			WHERE outcome = 'sent' AND started_at > $3 AND started_at <= ` + sqlNow + ` AND split_part(owner, '@', 1) <> $2 GROUP BY 1, 2, 3) g
		CROSS JOIN LATERAL (SELECT * FROM lane WHERE id = g.lane OFFSET 0) l`
}

// sendSample holds the deliveries whose outcomes the next sample reads.
type sendSample struct {
	mu      sync.Mutex
	watched []notifier.DeliveryID
}

// sampledSend is a row of sendsAmongSQL.
type sampledSend struct {
	Channel, Account string
	Owner            ledger.Owner
	Terms            *int32
	StartedAt        time.Time
}

// calledAccount names the account that made the call, which may be a backup.
func (s *sampledSend) calledAccount() string {
	if _, backup := s.Owner.Split(); backup != "" {
		return s.Channel + "." + backup
	}
	return s.Channel + "." + s.Account
}

// SentByOthers returns, by "channel.account", when a process other than self last began a call that sent its message.
// It searches the minute after since. It reads only a sample, which favors the given accounts and improves if it is
// called repeatedly. If checkRedis is true, withRedis covers the deliveries that cannot be sent without Redis.
func (l *Ledger) SentByOthers(ctx context.Context, self ledger.Owner, accounts []string, since time.Time, checkRedis bool) (sent, withRedis map[string]time.Time, err error) {
	sends, err := l.sampleSends(ctx, self, accounts, since, checkRedis)
	if err != nil {
		return nil, nil, fmt.Errorf("sample other nodes' sends: %w", err)
	}
	sent = map[string]time.Time{}
	withRedis = map[string]time.Time{}
	for _, s := range sends {
		name := s.calledAccount()
		if s.StartedAt.After(sent[name]) {
			sent[name] = s.StartedAt
		}
		if s.Terms == nil || !s.StartedAt.After(withRedis[name]) {
			continue
		}
		terms, err := l.lookups.termsFor(ctx, l.urgentReads, *s.Terms, "")
		if err != nil {
			return nil, nil, fmt.Errorf("sample other nodes' sends: %w", err)
		}
		if terms.RedisDown == notifier.RedisDownWait {
			withRedis[name] = s.StartedAt
		}
	}
	return sent, withRedis, nil
}

func (l *Ledger) sampleSends(ctx context.Context, self ledger.Owner, accounts []string, since time.Time, withTerms bool) (sends []sampledSend, err error) {
	l.sample.mu.Lock()
	defer l.sample.mu.Unlock()
	collect := func(rows pgx.Rows) (err error) {
		sends, err = pgx.AppendRows(sends, rows, pgx.RowToStructByPos[sampledSend])
		return err
	}
	statements := new(pgx.Batch)
	for day, ids := range groupByDay(l.sample.watched) { // in random order
		if statements.Len() == maxWatchedDays {
			break
		}
		nids, chs := splitIDs(ids)
		watched := withDayBounds(sendsAmongSQL(watchedOutcomesSQL), day)
		statements.Queue(watched, l.clockArgument(), self, since, withTerms, nids, chs).Query(collect)
	}

	first := ledger.Lowest(since.UnixMilli())
	last := ledger.Lowest(since.Add(time.Minute).UnixMilli())
	newest := withDayRange(sendsAmongSQL(newestOutcomesSQL), idDay(first), idDay(last))
	statements.Queue(newest, l.clockArgument(), self, since, withTerms, [16]byte(first), [16]byte(last)).Query(collect)

	statements.Queue(queueFrontsSQL, l.clockArgument(), self, accounts).Query(func(rows pgx.Rows) (err error) {
		l.sample.watched, err = pgx.CollectRows(rows, func(row pgx.CollectableRow) (id notifier.DeliveryID, err error) {
			err = row.Scan((*[16]byte)(&id.Notification), &id.Ordinal)
			return id, err
		})
		return err
	})
	err = l.hot.SendBatch(ctx, statements).Close()
	return sends, err
}
