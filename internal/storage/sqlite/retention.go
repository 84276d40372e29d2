package sqlite

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/job"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/tally"
)

// These limit how many notifications a retention job visits per commit, separately for first visits and revisits.
const (
	minRetentionBatch = 5
	maxRetentionBatch = 100
)

// retentionBytes is how many bytes of attachments a job overwrites before it defers the rest
// of a batch.
const retentionBytes = 4 << 20

// retentionJob removes data of notifications that have been idle for a retention period.
type retentionJob struct {
	name string
	keep time.Duration
	// idleSince is an SQL expression for the start of a notification's retention period, or the current time if it is
	// unfinished. Its parameters are the notification ID (?1), the current time (?2) and the period (?3).
	idleSince string
	remove    func(*writer, notifier.ID) error
}

const lastEnd = `iif(EXISTS (SELECT 1 FROM queue WHERE nid = ?1), ?2, (SELECT max(finished_at) FROM outcome WHERE nid = ?1))`

// Retention returns the jobs that remove old content and records. The delivery engine runs them. Zero means no limit.
func (l *Ledger) Retention(content, records time.Duration, _ *slog.Logger) []job.Job {
	return job.Retention(l, content, records)
}

// ExpireContent erases the content of some notifications that finished at least keep ago. Call
// it again while more is true.
func (l *Ledger) ExpireContent(ctx context.Context, keep time.Duration) (more bool, err error) {
	return writeValue(ctx, l, "erase old content", func(w *writer) (bool, error) {
		return w.runRetention(&retentionJob{"content", keep, lastEnd, (*writer).eraseContent})
	})
}

// ExpireRecords deletes some notifications that finished at least keep ago and whose idempotency key has expired, and
// some of the search index and the statistics of that age. Call it again while more is true.
func (l *Ledger) ExpireRecords(ctx context.Context, keep time.Duration) (more bool, err error) {
	more, err = l.deleteOldRecords(ctx, keep)
	moreIndex, indexErr := l.deleteOldIndex(ctx, keep)
	moreTallies, talliesErr := l.deleteOldTallies(ctx, keep)
	return more || moreIndex || moreTallies, errors.Join(err, indexErr, talliesErr)
}

// RecordRetention returns the work of ExpireRecords as jobs that can fail independently.
func (l *Ledger) RecordRetention(keep time.Duration) []job.Job {
	newJob := func(name string, expire func(context.Context, time.Duration) (bool, error)) job.Job {
		run := func(ctx context.Context) (bool, error) { return expire(ctx, keep) }
		return job.Job{Name: name, Interval: time.Minute, Paced: true, Run: run}
	}
	return []job.Job{
		newJob(job.RecordRetention, l.deleteOldRecords),
		newJob(job.IndexRetention, l.deleteOldIndex),
		newJob(job.StatisticsRetention, l.deleteOldTallies),
	}
}

func (l *Ledger) deleteOldRecords(ctx context.Context, keep time.Duration) (more bool, err error) {
	const idleSince = `max(` + lastEnd + `, coalesce((SELECT i.keep_until - ?3 FROM notification n
		CROSS JOIN idem i ON i.tenant = n.tenant AND i.key = n.key AND i.n = n.n WHERE n.n = ` + itsNumber + `), 0))`
	return writeValue(ctx, l, "delete old records", func(w *writer) (bool, error) {
		return w.runRetention(&retentionJob{"records", keep, idleSince, (*writer).deleteRecords})
	})
}

func (l *Ledger) deleteOldIndex(ctx context.Context, keep time.Duration) (more bool, err error) {
	return writeValue(ctx, l, "delete old rows", func(w *writer) (bool, error) { return w.trimDirectory(w.now.Add(-keep)) })
}

func (l *Ledger) deleteOldTallies(ctx context.Context, keep time.Duration) (more bool, err error) {
	return writeValue(ctx, l, "delete old rows", func(w *writer) (bool, error) { return w.trimTallies(w.now.Add(-keep)) })
}

// runRetention applies job to one batch of notifications, and defers those whose retention period has not ended.
func (w *writer) runRetention(job *retentionJob) (more bool, err error) {
	const postpone = `INSERT INTO retention_deferred (job, since, nid) VALUES (?, ?, ?)`
	cutoff := w.now.Add(-job.keep)
	size := w.nextRetentionBatch(job.name)
	ids, err := w.takeRetentionBatch(job.name, cutoff, size)
	if err != nil {
		return false, err
	}
	inspect, overwritten := `SELECT `+job.idleSince+`, (SELECT length(data) FROM attachment WHERE nid = ?1), ?3`, int64(0)
	for _, id := range ids {
		r, err := w.queryRow(inspect, id[:], toMicros(w.now), job.keep.Microseconds())
		if err != nil {
			return false, err
		}
		if since := r.int(0); since > toMicros(cutoff) || overwritten > retentionBytes {
			_, err = w.exec(postpone, job.name, since, id[:])
		} else {
			overwritten += r.int(1)
			err = job.remove(w, id)
		}
		if err != nil {
			return false, err
		}
	}
	return len(ids) >= size || overwritten > retentionBytes, nil
}

// nextRetentionBatch returns the size of a job's next batch. Other writes wait for its commit, so unless the ledger
// is idle, it is only large enough to outpace the deliveries that were accepted since the previous one.
func (w *writer) nextRetentionBatch(job string) int {
	const lead = 4
	accepted := w.next - w.retentionMarks[job]
	w.retentionMarks[job] = w.next
	if lastAccept := time.UnixMilli(w.ids.ms); w.now.Sub(lastAccept) > time.Second {
		return maxRetentionBatch
	}
	return int(min(max(lead*accepted, minRetentionBatch), maxRetentionBatch))
}

// takeRetentionBatch advances a job's cursor over notifications accepted before cutoff, and
// returns them along with the deferred ones that are due.
func (w *writer) takeRetentionBatch(job string, cutoff time.Time, size int) (ids []notifier.ID, err error) {
	const (
		unvisited = ` WHERE nid > coalesce((SELECT nid FROM retention_cursor WHERE job = ?1), x'') AND nid < ?2`
		fresh     = `SELECT nid FROM outcome` + unvisited + ` UNION SELECT nid FROM queue` + unvisited + ` ORDER BY 1 LIMIT ?3`
		advance   = `INSERT OR REPLACE INTO retention_cursor (job, nid) VALUES (?, ?)`
	)
	add := func(r row) error {
		ids = append(ids, idFromBytes(r.bytes(0)))
		return nil
	}
	end := ledger.Lowest(cutoff.UnixMilli())
	if err = w.forEachRow(fresh, add, job, end[:], int64(size)); err == nil && len(ids) > 0 {
		_, err = w.exec(advance, job, ids[len(ids)-1][:])
	}
	if err != nil {
		return nil, err
	}
	deferred, err := w.takeDeferred(job, cutoff, size)
	return append(ids, deferred...), err
}

// takeDeferred removes and returns up to size notifications that a job has deferred since cutoff or earlier.
func (w *writer) takeDeferred(job string, cutoff time.Time, size int) (ids []notifier.ID, err error) {
	const take = `DELETE FROM retention_deferred WHERE (job, since, nid) IN (
		SELECT job, since, nid FROM retention_deferred WHERE job = ? AND since <= ? LIMIT ?) RETURNING nid`
	err = w.forEachRow(take, func(r row) error {
		ids = append(ids, idFromBytes(r.bytes(0)))
		return nil
	}, job, toMicros(cutoff), int64(size))
	return ids, err
}

func (w *writer) deleteRecords(id notifier.ID) error {
	return w.execForNotification(id,
		`DELETE FROM idem WHERE (tenant, key, n) = (SELECT tenant, key, n FROM notification WHERE n = `+itsNumber+`)`,
		`DELETE FROM notification WHERE n = `+itsNumber,
		`DELETE FROM delivery WHERE d IN `+itsDeliveries,
		`DELETE FROM attachment WHERE nid = ?1`,
		`DELETE FROM attempt WHERE nid = ?1`,
		`DELETE FROM evidence WHERE nid = ?1`,
		`DELETE FROM route WHERE nid = ?1`,
		`DELETE FROM outcome WHERE nid = ?1`, // last, because the other rows are found through it
	)
}

// trimDirectory deletes the oldest segment of the search index if it ends before cutoff.
// Searches scan the notifications that outlive their segment. The newest segment always stays,
// because it marks where indexing continues.
func (w *writer) trimDirectory(cutoff time.Time) (deleted bool, err error) {
	const oldest = `SELECT since FROM (SELECT since, until FROM directory WHERE page = 0 ORDER BY since LIMIT 1)
		WHERE until < ? AND since < (SELECT max(since) FROM directory WHERE page = 0)`
	r, err := w.queryRow(oldest, cutoff.UnixMilli())
	for page := int64(0); page <= ledger.TypesPage && r != nil && err == nil; page++ {
		_, err = w.exec(`DELETE FROM directory WHERE page = ? AND since = ?`, page, r.int(0))
	}
	return r != nil, err
}

// trimTallies deletes some of the dashboard's counts from before cutoff. It visits a few tenants per call, because the
// primary key does not start with the time.
func (w *writer) trimTallies(cutoff time.Time) (more bool, err error) {
	const (
		maxTenants = 50
		maxRows    = 250
		next       = `SELECT tenant FROM tally WHERE tenant >= ? ORDER BY tenant LIMIT 1`
		trim       = `DELETE FROM tally WHERE (` + tallyKey + `) IN (SELECT ` + tallyKey + ` FROM tally
			WHERE tenant = ? AND series IN (?, ?) AND span = ? AND minute < ? LIMIT ?)`
	)
	remaining := int64(maxRows)
	for range maxTenants {
		r, err := w.queryRow(next, w.nextTallyTenant)
		if err != nil || r == nil {
			w.nextTallyTenant = ""
			return false, err
		}
		tenant := r.str(0)
		for _, span := range ledger.TallySpans {
			deleted, err := w.exec(trim, tenant, tally.Activity(tenant).Name, tally.Outcomes(tenant).Name, span, ledger.MinuteOf(cutoff)-span, remaining)
			remaining -= deleted
			if err != nil || remaining == 0 {
				return true, err
			}
		}
		w.nextTallyTenant = tenant + "\x01" // sorts before any later name
	}
	return true, nil
}
