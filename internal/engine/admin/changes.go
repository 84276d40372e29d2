package admin

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// changeRows is the number of outcomes and evidence that one page of changes scans.
const changeRows = 2000

// Changes returns a page of the finished deliveries whose outcome or latest evidence is not older than q.Since, and audits
// that. A delivery can repeat.
//
// The pages first cover the notifications that were accepted less than ledger.LateAfter before q.Since, or later, by ID.
// Every change to an older notification is late, so the remaining pages find those by time.
func (s *Service) Changes(ctx context.Context, q request.ChangeQuery) (page request.ChangePage, err error) {
	page.AsOf = s.ledger.Clock.Now().UTC()
	// The indexes round to milliseconds.
	oldest := ledger.Lowest(q.Since.Add(-ledger.LateAfter - time.Second).UnixMilli())
	scan := ledger.ChangeScan{Tenant: q.Tenant, After: ledger.Change{ID: oldest}, Limit: changeRows}
	if q.Cursor == "" {
		page.RestoredAt, page.GapStart, err = s.findRestore(ctx, q.Tenant, q.Since)
	} else {
		scan.Late, scan.After, err = parseChangeCursor(q.Cursor)
	}
	if err != nil {
		return page, err
	}
	changes, err := store.Read(ctx, func(ctx context.Context) ([]ledger.Change, error) { return s.ledger.ScanChanges(ctx, scan) })
	if err != nil {
		return page, err
	}

	var ids []notifier.ID
	var firstChange []int // of each ID in changes
	listed := map[notifier.ID]bool{}
	for i, c := range changes {
		isCovered := scan.Late && slices.Compare(c.ID[:], oldest[:]) > 0
		if c.Own && !isCovered && !listed[c.ID] {
			listed[c.ID] = true
			ids = append(ids, c.ID)
			firstChange = append(firstChange, i)
		}
	}
	types := notifier.Search{Types: q.Types}
	records, read, err := s.readRecords(ctx, q.Tenant, ids)
	if err != nil {
		return page, err
	}
	hasMore := len(changes) == changeRows || read < len(ids)
	if read < len(ids) {
		changes = changes[:firstChange[read]]
	}
	page.Deliveries = slices.DeleteFunc(records, func(r request.Record) bool {
		if r.ChangedAt.IsZero() || r.ChangedAt.Before(q.Since) || !types.OfType(r.Type) {
			return true
		}
		// Among late changes, a delivery belongs to the page that has its latest one.
		return scan.Late && (r.ChangedAt.Before(scan.After.At) || hasMore && r.ChangedAt.After(changes[len(changes)-1].At))
	})
	s.auditExport(q.Tenant, q.By, page.Deliveries)

	switch {
	case hasMore:
		page.Next = formatChangeCursor(scan.Late, changes[len(changes)-1])
	case !scan.Late && !oldest.IsZero():
		page.Next = formatChangeCursor(true, ledger.Change{At: q.Since.Add(-time.Microsecond), ID: oldest})
	}
	return page, nil
}

// formatChangeCursor returns the notification's ID, followed by the time for a late change.
func formatChangeCursor(late bool, c ledger.Change) string {
	if !late {
		return c.ID.String()
	}
	return c.ID.String() + "." + strconv.FormatInt(c.At.UnixMicro(), 10)
}

func parseChangeCursor(cursor string) (late bool, after ledger.Change, err error) {
	id, at, late := strings.Cut(cursor, ".")
	if after.ID, err = notifier.ParseID(id); err != nil {
		return false, after, request.ErrChangeCursor
	}
	if !late {
		return false, after, nil
	}
	micros, err := strconv.ParseUint(at, 10, 58)
	if err != nil {
		return false, after, request.ErrChangeCursor
	}
	after.At = time.UnixMicro(int64(micros))
	return true, after, nil
}

// findRestore returns when the latest restore after since began, and when the tenant's last notification before it was
// accepted. Both are zero without such a restore.
func (s *Service) findRestore(ctx context.Context, tenant string, since time.Time) (at, gapStart time.Time, err error) {
	active, err := s.pauses.Pauses(ctx)
	if err != nil {
		return at, gapStart, err
	}
	ended, err := s.pauses.PausesEnded(ctx, since)
	if err != nil {
		return at, gapStart, err
	}
	for _, p := range slices.Concat(active, ended) {
		if p.Cause == notifier.PauseRewound && p.Since.After(since) && p.Since.After(at) {
			at = p.Since.UTC()
		}
	}
	if at.IsZero() {
		return at, gapStart, nil
	}
	found, err := s.Search(ctx, notifier.Search{Tenant: tenant, Filter: notifier.Filter{Since: time.Unix(0, 0), Until: at}, Limit: 1})
	if len(found.IDs) > 0 {
		found.Next = found.IDs[0]
	}
	return at, found.Next.Time().UTC(), err
}
