package ledger

import (
	"context"
	"encoding/binary"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/reach"
	"github.com/notifier/notifier/internal/storage/skew"
)

// Searcher searches notifications by the properties of their deliveries.
type Searcher interface {
	// Search returns a page of matching notifications. One call reads at most about
	// 50,000 rows.
	Search(ctx context.Context, s notifier.Search) (notifier.Page, error)
}

const (
	// searchRows is the approximate row limit of one search.
	searchRows = 50_000
	// collectTime limits how long a search for a bulk action runs. Such a search has no row limit, so that it selects
	// as many deliveries as possible from one snapshot.
	collectTime = 3 * time.Second
	// possiblyTime limits how long a search by Possibility runs. The outcomes that it skips do not count as rows.
	possiblyTime = 250 * time.Millisecond
	// minSearchBatch and maxSearchBatch limit the number of notifications that a
	// search requests in one batch.
	minSearchBatch, maxSearchBatch = 50, 5000
)

// Range is the half-open ID interval [From, To).
type Range struct{ From, To notifier.ID }

// Older is one batch of notifications that may match a search. A search reads batches
// from newest to oldest, and each batch is ordered newest first.
type Older struct {
	IDs []notifier.ID
	// Next is the ID below which the search continues, or zero if the whole range has been
	// read.
	Next notifier.ID
	// Rows is the number of rows read.
	Rows int
}

// Seen holds the fields of a notification that a search filters on.
type Seen struct {
	notifier.Notification
	// Addresses holds the unredacted address of each delivery.
	Addresses []string
}

// SearchSnapshot gives Search access to one snapshot of a ledger.
type SearchSnapshot interface {
	// Older scans up to n notifications that may match the search's state and reason.
	Older(ctx context.Context, in Range, n int) (Older, error)
	// Pages reads one hash bucket (page), selected by number, from each of up to n search
	// index segments that may overlap the range, newest first. If a segment has no index of
	// types (TypesPage), that page is returned empty.
	Pages(ctx context.Context, number int, in Range, n int) ([]Page, error)
	// Listed returns the interval [from, to) that the search index covers, in Unix milliseconds.
	Listed(ctx context.Context) (from, to int64, err error)
	// Accepted returns the IDs of the notifications accepted at the given Unix millisecond
	// timestamps, which are distinct and newest first. It may omit those that cannot match the search. scanned counts
	// those too, because a large batch puts thousands of notifications into one millisecond.
	Accepted(ctx context.Context, at []int64) (ids []notifier.ID, scanned int, err error)
	// Read loads the notifications in ids that match the search's tenant, type, recipient and acceptance time. Unless
	// the search sets Unreached, Read may omit deliveries that cannot match. If the search filters on no delivery
	// field (see WantsDeliveries), Read may omit all deliveries.
	Read(ctx context.Context, ids []notifier.ID) ([]Seen, error)
	// HasFutureIDs reports whether the newest notification ID is ahead of the ledger's clock. IDs keep increasing
	// when the clock is set back, so an ID's timestamp can then be much later than its acceptance.
	HasFutureIDs(ctx context.Context) (bool, error)
	// WindowStart returns the ID at which the newest window of outcomes in [from, to) starts, or zero if one window
	// covers the range. A search by Possibility scans one window at a time.
	WindowStart(ctx context.Context, from, to notifier.ID) (notifier.ID, error)
	// ScanWindow returns the notification IDs of up to n deliveries in [from, to) that may have the search's
	// Possibility, newest first.
	ScanWindow(ctx context.Context, from, to notifier.ID, n int) ([]notifier.ID, error)
}

// WantsDeliveries reports whether s filters on any delivery-level field.
func WantsDeliveries(s *notifier.Search) bool {
	return s.Channel != "" || s.Account != "" || s.Address != "" || WantsState(s)
}

// WantsState reports whether s filters on a delivery's state or history.
func WantsState(s *notifier.Search) bool {
	return s.State != "" || len(s.States) > 0 || s.Reason != "" || s.BoundsEnd() || !s.ActiveSince.IsZero() || s.Unhandled || s.Unfinished || s.Unreached
}

// Lowest returns the smallest ID with the given Unix millisecond timestamp.
func Lowest(ms int64) (id notifier.ID) {
	var b [8]byte
	binary.BigEndian.PutUint64(b[:], uint64(max(0, ms)))
	copy(id[:6], b[2:])
	return id
}

// searchRange returns the IDs that a search must read. While IDs are ahead of the clock, s.Until does not limit them.
// Once the clock has caught up, a search omits the IDs dated after s.Until, even if they were accepted before it.
func searchRange(ctx context.Context, s *notifier.Search, l SearchSnapshot) (Range, error) {
	in := Range{To: s.Before}
	if in.To.IsZero() {
		in.To = Lowest(1<<48 - 1)
	}
	if !s.Since.IsZero() {
		in.From = Lowest(s.Since.UnixMilli())
	}
	if s.Until.IsZero() {
		return in, nil
	}
	if ahead, err := l.HasFutureIDs(ctx); ahead || err != nil {
		return in, err
	}
	if end := Lowest(s.Until.Add(skew.Tolerance).UnixMilli() + 1); compareIDs(end, in.To) < 0 {
		in.To = end
	}
	return in, nil
}

// ceilMicros rounds t up to the stored precision of one microsecond.
func ceilMicros(t time.Time) time.Time {
	if whole := t.Truncate(time.Microsecond); whole.Before(t) {
		return whole.Add(time.Microsecond)
	}
	return t
}

func compareIDs(a, b notifier.ID) int { return slices.Compare(a[:], b[:]) }

// Search returns a page of matching notifications. One call reads at most about 50,000
// rows.
func Search(ctx context.Context, s *notifier.Search, l SearchSnapshot) (page notifier.Page, err error) {
	s.Since, s.Until = ceilMicros(s.Since), ceilMicros(s.Until)
	in, err := searchRange(ctx, s, l)
	if err != nil {
		return page, err
	}
	switch {
	case s.Recipient != "" || s.Address != "":
		l, err = newIndexSearch(ctx, s, l)
	case s.Possibly != "":
		l = outcomeSearch{l}
	case s.Type != "" && SourcesOf(s).All:
		l, err = newTypeSearch(ctx, s, l)
	}
	if err != nil {
		return page, err
	}
	limit := max(1, s.Limit)
	rows := 0
	for n, began := limit+1, time.Now(); ; {
		got, err := l.Older(ctx, in, min(max(n, minSearchBatch), maxSearchBatch))
		if err != nil {
			return notifier.Page{}, err
		}
		found, read, err := filterCandidates(ctx, s, l, got.IDs)
		if err != nil {
			return notifier.Page{}, err
		}
		if page.IDs = append(page.IDs, found...); len(page.IDs) > limit {
			page.IDs = page.IDs[:limit]
			page.Next = page.IDs[limit-1]
			return page, nil
		}
		rows += got.Rows + read
		if s.Collect != nil && !s.Unreached { // bulk actions have no row limit, but the dashboard's count does
			rows = 0
		}
		if got.Next.IsZero() || compareIDs(got.Next, in.From) <= 0 {
			return page, nil
		}
		in.To = got.Next
		if len(page.IDs) == limit || rows >= searchRows || isOutOfTime(s, time.Since(began)) {
			page.Next = maskCursor(in.To, page.IDs)
			return page, nil
		}
		// Double the batch size, within the remaining row budget.
		n = min(2*n, (searchRows-rows)/(1+read/max(1, len(got.IDs))))
	}
}

func isOutOfTime(s *notifier.Search, elapsed time.Duration) bool {
	if s.Possibly != "" {
		return elapsed >= possiblyTime
	}
	return s.Collect != nil && elapsed >= collectTime
}

// maskCursor returns the pagination cursor for a search that stopped at the ID next. That ID may belong to another
// tenant, so maskCursor sets all of its random bits to one. If that cursor would make the next page repeat the last
// ID in found, it returns that ID instead.
func maskCursor(next notifier.ID, found []notifier.ID) notifier.ID {
	if n := len(found); n > 0 && [8]byte(found[n-1][:8]) == [8]byte(next[:8]) {
		return found[n-1]
	}
	binary.BigEndian.PutUint64(next[8:], 1<<64-1)
	return next
}

// filterCandidates returns the IDs that match s, newest first, and the number of rows read.
func filterCandidates(ctx context.Context, s *notifier.Search, l SearchSnapshot, ids []notifier.ID) (found []notifier.ID, rows int, err error) {
	if len(ids) == 0 {
		return nil, 0, nil
	}
	seen, err := l.Read(ctx, ids)
	if err != nil {
		return nil, 0, err
	}
	for i := range seen {
		rows += len(seen[i].Deliveries)
		if !WantsDeliveries(s) || matchesSearch(s, &seen[i]) {
			found = append(found, seen[i].ID)
		}
	}
	return sortNewestFirst(found), rows, nil
}

// matchesSearch reports whether any single delivery of n satisfies the whole filter.
// It passes each such delivery to s.Collect.
func matchesSearch(s *notifier.Search, n *Seen) (found bool) {
	if s.Unreached && !reach.Unreached(&n.Notification) {
		return false
	}
	if s.Unreached && s.Unhandled && reach.Resent(n.Deliveries) {
		return false
	}
	if s.Show != nil && slices.ContainsFunc(n.Deliveries, func(d notifier.DeliveryState) bool { return !d.State.Finished() }) {
		s.Show(&n.Notification)
	}
	for i := range n.Deliveries {
		if s.Picks(&n.Deliveries[i]) && (s.Address == "" || reach.SameAddress(s.Address, n.Addresses[i])) {
			found = true
			if s.Collect != nil {
				s.Collect(&n.Notification, &n.Deliveries[i])
			}
		}
	}
	return found
}
