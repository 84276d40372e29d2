package postgres

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"

	"github.com/jackc/pgx/v5"
)

// mark identifies a commit, in order to detect data loss. Commits become durable in order, so a ledger that contains a
// mark also contains every earlier commit. Checking the newest notification ID instead would miss lost outcomes.
type mark struct {
	// timeline is the server's WAL timeline, which increases with each promotion. It is informational.
	timeline int64
	// resumed is when an operator last resumed a ledger_rewound pause, in Unix microseconds. Earlier
	// marks are no longer enforced.
	resumed int64
	// n is the mark's sequence number. token distinguishes marks with the same number, issued before
	// and after a restore. See also newTokenSQL.
	n, token int64
}

// recentMarks is how many tokens the ledger keeps. An older mark, such as one from a restored Redis,
// is checked only by its number.
const recentMarks = 16

func (m mark) String() string {
	return fmt.Sprintf("%d.%d.%d.%d", m.timeline, m.resumed, m.n, m.token)
}

// parseMark returns the zero mark for an empty string.
func parseMark(s string) (m mark, err error) {
	if s == "" {
		return mark{}, nil
	}
	parts := strings.Split(s, ".")
	to := []*int64{&m.timeline, &m.resumed, &m.n, &m.token}
	if len(parts) != len(to) {
		return mark{}, fmt.Errorf("malformed ledger mark %q", s)
	}
	for i, p := range parts {
		if *to[i], err = strconv.ParseInt(p, 10, 64); err != nil {
			return mark{}, fmt.Errorf("malformed ledger mark %q", s)
		}
	}
	return m, nil
}

// issuedMark records the last mark issued to this process, and the process's commit count at that time.
type issuedMark struct {
	mu      sync.Mutex
	mark    mark
	commits int64
}

// isCoveredBy reports whether m is newer than all of this process's commits. A mark from before the last resume is not,
// whatever its number: it can belong to another copy of the ledger, which has issued more marks.
func (g *issuedMark) isCoveredBy(m mark, commits int64) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	isAsNew := m.resumed >= g.mark.resumed && m.n >= g.mark.n
	return isAsNew && g.mark.n > 0 && commits == g.commits
}

func (g *issuedMark) set(m mark, commits int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.mark = m
	g.commits = commits
}

// rewindResumedSQL is the current value of mark.resumed.
const rewindResumedSQL = `(SELECT coalesce((extract(epoch FROM max(p.resumed_at)) * 1000000)::bigint, 0) FROM pause p WHERE p.cause = 'ledger_rewound')`

// knowsMarkSQL matches the row m of a ledger that recognizes a mark. $1, $2 and $3 are the mark's fields resumed, n and
// token, and $4 is recentMarks.
const knowsMarkSQL = `m.one AND ($2::bigint = 0 OR ` + rewindResumedSQL + ` > $1::bigint OR ` + rewindResumedSQL + ` = $1 AND m.n >= $2
	AND (m.n - $2 >= $4::int OR m.recent[m.n - $2 + 1] = $3::bigint))`

// Mark checks for lost commits. known is true if the ledger contains the commit that issued the earlier mark (was) and
// the last notifications and suppressions that this process stored, or if a ledger_rewound pause has been resumed since.
// Mark then also returns a current mark, which is unchanged if this process has made no commit or probe since. If the
// earlier mark is empty, Mark only issues a new one. Nodes can share marks.
func (l *Ledger) Mark(ctx context.Context, was string) (is string, known bool, err error) {
	const (
		look = `SELECT m.n FROM mark m WHERE ` + knowsMarkSQL
		give = `UPDATE mark m SET n = m.n + 1, recent = (` + newTokenSQL + ` || m.recent)[1:$4] WHERE ` + knowsMarkSQL +
			` RETURNING m.n, m.recent[1], ` + rewindResumedSQL
	)
	old, err := parseMark(was)
	if err != nil {
		return "", false, err
	}
	commits, fresh := l.commits.Load(), mark{timeline: l.failover.timeline.Load()}
	if was != "" && l.lastMark.isCoveredBy(old, commits) {
		is = was
		err = l.hot.QueryRow(ctx, look, old.resumed, old.n, old.token, recentMarks).Scan(new(int64))
	}
	// Only a write may report lost commits. A former primary lacks its successor's marks too, but is read-only.
	if is == "" || errors.Is(err, pgx.ErrNoRows) {
		err = l.hot.QueryRow(ctx, give, old.resumed, old.n, old.token, recentMarks, int64(rand.Int32())).Scan(&fresh.n, &fresh.token, &fresh.resumed)
		is = fresh.String()
	}
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return "", false, nil
	case err != nil:
		return "", false, fmt.Errorf("write the marker that detects lost commits: %w", err)
	}
	if found, err := l.hasRecentWrites(ctx, old); !found {
		return "", false, err
	}
	if is != was {
		l.lastMark.set(fresh, commits)
	}
	return is, true, nil
}

// Used reports whether the ledger retains any accepted notification.
func (l *Ledger) Used(ctx context.Context) (used bool, err error) {
	if err := l.urgentReads.QueryRow(ctx, `SELECT EXISTS (SELECT 1 FROM notification)`).Scan(&used); err != nil {
		return false, fmt.Errorf("check whether the ledger is empty: %w", err)
	}
	return used, nil
}
