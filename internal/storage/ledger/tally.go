package ledger

import (
	"context"
	"fmt"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/tally"
)

// Tallier stores per-minute event counts so that reports need not scan deliveries.
type Tallier interface {
	// AddTallies adds a batch of events to the per-minute counts. Each process gives its
	// batches increasing numbers. A batch with the same number as that process's previous
	// batch is ignored, so retries are safe.
	AddTallies(ctx context.Context, by Owner, number int64, add []TenantTally) error
	// Tallies returns a series' non-zero counts per interval, oldest first, starting with the
	// interval that contains the given time. step is the interval length and must be whole
	// minutes. Counts are retained as long as other records.
	Tallies(ctx context.Context, series tally.Series, since time.Time, step time.Duration) ([]Tally, error)
}

// TenantTally is a count of delivery events together with the tenant that they belong
// to.
type TenantTally struct {
	Tenant string
	Tally
}

// MinuteOf returns t as minutes since the Unix epoch.
func MinuteOf(t time.Time) int64 { return t.Unix() / 60 }

// Minute returns the start of a minute numbered by MinuteOf.
func Minute(number int64) time.Time { return time.Unix(number*60, 0).UTC() }

// Spans rounds the start time down to a multiple of step. It returns that time as a minute
// number (see MinuteOf), and step in minutes. Intervals are aligned to the Unix epoch, so
// hours and days match UTC.
func Spans(since time.Time, step time.Duration) (from, minutes int64, err error) {
	if step < time.Minute || step%time.Minute != 0 {
		return 0, 0, &notifier.Error{Code: notifier.CodeInvalid, Field: "step",
			Message: fmt.Sprintf("invalid step %s: must be whole minutes, at least 1m", step)}
	}
	minutes = int64(step / time.Minute)
	from = max(0, MinuteOf(since))
	return from - from%minutes, minutes, nil
}

// TallySpans lists the bucket sizes, in minutes, in which counts are stored.
var TallySpans = [...]int64{1, 15}

// TallySpan returns the largest bucket size in TallySpans that evenly divides the given
// interval length. Both are in minutes.
func TallySpan(minutes int64) int64 {
	if last := TallySpans[len(TallySpans)-1]; minutes%last == 0 {
		return last
	}
	return TallySpans[0]
}

// AppendTally completes t from the columns minute, metric and above_ms, and appends it. It skips a metric that only a
// later release knows.
func AppendTally(all []Tally, t Tally, minute int64, metric string, aboveMillis int64) []Tally {
	var known bool
	if t.Metric, known = tally.ParseMetric(metric); !known {
		return all
	}
	t.From = Minute(minute)
	t.Above = time.Duration(aboveMillis) * time.Millisecond
	return append(all, t)
}

// HasDeliveriesSQL selects the rows of tally that show a tenant to have notifications. A rejected request creates none.
const HasDeliveriesSQL = `series = 'activity' AND metric = 'deliveries'`
