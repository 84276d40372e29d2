package coord

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/caps"
	"github.com/notifier/notifier/internal/engine/request"
)

// CapUsage returns the current count of each frequency cap that matches q. It returns an error if
// the counts may be incomplete, as they are during an outage or a rebuild.
func (c *Client) CapUsage(ctx context.Context, rules *request.Rules, q notifier.CapQuery) ([]notifier.CapUsage, error) {
	rows, limits, err := rules.CapCounters(q)
	if err != nil {
		return nil, err
	}
	if err := c.readCounts(ctx, rows, limits); err != nil {
		return nil, err
	}
	if err := c.readRetryCounts(ctx, rows, limits); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(rows, func(u notifier.CapUsage) bool {
		hasRetries := u.RetryCount != nil && *u.RetryCount > 0
		return u.Country != "" && *u.Count == 0 && !hasRetries
	}), nil
}

// readRetryCounts is like readCounts, for the retry counters of the rows that have a RetryLimit.
func (c *Client) readRetryCounts(ctx context.Context, rows []notifier.CapUsage, limits []notifier.Cap) error {
	var owners []*notifier.CapUsage
	var retries []notifier.CapUsage
	var counters []notifier.Cap
	for i := range rows {
		for _, ch := range rows[i].Channels {
			if counter, separate := limits[i].RetryCounter(ch); separate && rows[i].RetryLimit > 0 {
				owners = append(owners, &rows[i])
				retries = append(retries, notifier.CapUsage{Missing: rows[i].Missing})
				counters = append(counters, counter)
				break
			}
		}
	}
	if err := c.readCounts(ctx, retries, counters); err != nil {
		return err
	}
	for i, row := range owners {
		row.RetryCount = retries[i].Count
	}
	return nil
}

// readCounts sets the count of each row that has no missing variables. limits holds the rows' caps.
func (c *Client) readCounts(ctx context.Context, rows []notifier.CapUsage, limits []notifier.Cap) error {
	const concurrency = 64
	if !slices.ContainsFunc(rows, func(u notifier.CapUsage) bool { return len(u.Missing) == 0 }) {
		return nil
	}
	ctx, cancel := c.withTimeout(ctx, decisionTimeout)
	defer cancel()
	reads, ctx := errgroup.WithContext(ctx)
	reads.SetLimit(concurrency)
	for i := range rows {
		if len(rows[i].Missing) > 0 {
			continue
		}
		reads.Go(func() error {
			counter, _ := c.counterOf(&limits[i])
			usage, err := c.caps.Usage(ctx, []caps.Cap{counter})
			if err != nil {
				return err
			}
			if rows[i].Count = &usage[0].Count; usage[0].Count > 0 {
				rows[i].FreesAt = time.Now().UTC().Add(usage[0].FreesAfter)
			}
			return nil
		})
	}
	if err := reads.Wait(); err != nil || c.countsIncomplete() {
		return &notifier.Error{Code: notifier.CodeOverloaded, Err: err, Message: "frequency caps are unavailable or being rebuilt; retry the request"}
	}
	return nil
}
