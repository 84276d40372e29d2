package dashboard

import (
	"context"
	"fmt"
	"net/url"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/storage/fanout"
)

// countBudget limits the time that the list page spends counting fan-out members, newest fan-out first. The remaining
// fan-outs are counted on their own pages.
const countBudget = time.Second

type fanoutsPage struct {
	Rows  []fanoutRow
	Error string
}

type fanoutRow struct {
	*fanout.Fanout
	// Closed is true if the members can no longer be counted.
	Closed               bool
	Recipients, Finished int64
	States               []stateShare
	// Error explains why the members were not counted.
	Error string
}

// stateShare is a segment of a progress bar. Offset and Width are percentages.
type stateShare struct {
	State         notifier.State
	Count         int64
	Offset, Width float64
}

func (d *Dashboard) showFanouts(v *request) (result, error) {
	if id := v.URL.Query().Get("id"); id != "" {
		return d.showFanout(v, id)
	}
	recent, err := d.desk.RecentFanouts(v.Context(), v.who, pageSize)
	body := &fanoutsPage{Error: d.sectionError(v, err)}
	ctx, cancel := context.WithTimeout(v.Context(), countBudget)
	defer cancel()
	for _, f := range recent {
		if ctx.Err() == nil {
			f.Progress, _ = d.desk.Fanouts.Progress(ctx, &f) // the fan-out's own page reports errors
		}
		body.Rows = append(body.Rows, newFanoutRow(&f, v.now))
	}
	return result{page: "fanouts", title: "Fan-outs", body: body}, nil
}

// showFanout shows a fan-out even if counting fails, so that it can still be cancelled.
func (d *Dashboard) showFanout(v *request, id string) (result, error) {
	f, err := d.desk.Fanout(v.Context(), v.who, id)
	if f == nil {
		return result{}, err
	}
	row := newFanoutRow(f, v.now)
	row.Error = d.sectionError(v, err)
	return result{page: "fanout", title: "Fan-out " + maskAddresses(f.Key), body: row}, nil
}

func newFanoutRow(f *fanout.Fanout, now time.Time) fanoutRow {
	row := fanoutRow{Fanout: f, Closed: !now.Before(f.ClosesAt)}
	if f.Progress == nil {
		return row
	}
	row.Recipients = int64(f.Progress.Recipients)
	percent := func(n int64) float64 { return 100 * float64(n) / float64(row.Recipients) }
	for _, state := range notifier.AllStates() {
		share := stateShare{State: state, Count: int64(f.Progress.Counts[state])}
		if share.Count == 0 {
			continue
		}
		if state.Finished() {
			share.Offset, share.Width = percent(row.Finished), percent(share.Count)
			row.Finished += share.Count
		}
		row.States = append(row.States, share)
	}
	return row
}

func (d *Dashboard) cancelFanout(v *request, form url.Values) (result, error) {
	id := v.URL.Query().Get("id")
	acted, err := d.desk.CancelAll(v.Context(), v.who, &calls.ActionParams{Filter: &notifier.Filter{Fanout: id}, Why: form.Get("why")})
	flash := fmt.Sprintf("Cancelled the fan-out and %s.", formatDeliveryCount(int64(acted.Done), "pending"))
	if acted.Refused > 0 {
		flash += fmt.Sprintf(" It was too late for %s.", formatDeliveryCount(int64(acted.Refused), ""))
	}
	if acted.Next != "" {
		flash += " The rest will be cancelled instead of being sent."
	}
	return result{to: link(fanoutsPath, "id", id), flash: flash}, err
}
