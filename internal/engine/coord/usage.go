package coord

import (
	"context"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/caps"
	"github.com/notifier/notifier/internal/request"
)

// usageReader is a frequency cap store whose counts can be read without changing them.
type usageReader interface {
	Usage(ctx context.Context, of []caps.Cap) ([]caps.Usage, error)
}

// CapUsage returns the current count of each frequency cap that matches q. It returns an error if
// the counts may be incomplete, as they are during an outage or a rebuild.
func (c *Client) CapUsage(ctx context.Context, rules *request.Rules, q notifier.CapQuery) ([]notifier.CapUsage, error) {
	rows, limits, err := rules.CapCounters(q)
	if err != nil {
		return nil, err
	}
	var counted []*notifier.CapUsage
	var counters []caps.Cap
	for i := range rows {
		if len(rows[i].Missing) == 0 {
			counted, counters = append(counted, &rows[i]), append(counters, toCap(limits[i]))
		}
	}
	reader, ok := c.caps.(usageReader)
	switch {
	case len(counters) == 0:
		return rows, nil
	case !ok:
		return nil, &notifier.Error{Code: notifier.CodeNotFound, Field: "path", Message: "this frequency cap store does not support reading usage"}
	}
	ctx, cancel := c.withTimeout(ctx, decisionTimeout)
	defer cancel()
	usage, err := reader.Usage(ctx, counters)
	if err != nil || c.rebuilding.Load() || c.monitored && c.down.Load() {
		return nil, &notifier.Error{Code: notifier.CodeOverloaded, Err: err, Message: "frequency caps are unavailable or being rebuilt; retry the request"}
	}
	now := time.Now().UTC()
	for i, u := range usage {
		if counted[i].Count = &u.Count; u.Count > 0 {
			counted[i].FreesAt = now.Add(u.FreesAfter)
		}
	}
	return rows, nil
}
