package dashboard

import (
	"context"
	"net/url"
	"slices"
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
	// Sample is a member, or nil. The members share its templates.
	Sample *notifier.Notification
	// Scheduled and Paused are the causes for which the members wait, if any.
	Scheduled, Paused bool
	// NextSend is the next time for which members are scheduled, or zero.
	NextSend time.Time
	// IsCancellationOverdue is true if members remain a minute after the cancellation. An error or a restart may have
	// interrupted it, and scheduled members would then stay pending until their send time.
	IsCancellationOverdue bool
	// cancelledTooLate is true if the fan-out was cancelled after all its deliveries had finished.
	cancelledTooLate bool
	// Messages holds the sample's content on each channel. It is nil in the list and in an automatic refresh.
	Messages []channelContent
}

// IsFinished reports whether the fan-out has members, and all are known to have finished.
func (r fanoutRow) IsFinished() bool { return r.Recipients > 0 && r.Finished >= r.Recipients }

// Status summarizes the fan-out.
func (r fanoutRow) Status() badge {
	cancelled := !r.CancelledAt.IsZero()
	switch {
	case cancelled && r.Finished < r.Recipients:
		return badge{"wait", "cancelling"}
	case cancelled && !r.cancelledTooLate:
		return badge{"quiet", "cancelled"}
	case r.Closed:
		return badge{"quiet", "closed"}
	case r.IsFinished():
		return r.outcome()
	case r.Scheduled:
		return badge{"quiet", "scheduled"}
	case r.Progress == nil:
		return badge{"quiet", "not counted"}
	case r.Recipients == 0:
		return badge{"quiet", "open"}
	case r.Paused:
		return badge{"doubt", "paused"}
	}
	return badge{"wait", "in progress"}
}

// outcome summarizes a finished fan-out. Every large one has some dead addresses, so up to a tenth of it may fail.
func (r fanoutRow) outcome() badge {
	byTone := map[string]int64{}
	for _, s := range r.States {
		byTone[stateClass(s.State)] += s.Count
	}
	sent, failed, unknown := byTone["good"], byTone["bad"], byTone["doubt"]
	switch {
	case sent > 0 && 10*(failed+unknown) <= sent+failed+unknown:
		return badge{"good", "finished"}
	case unknown > failed:
		return badge{"doubt", "possibly lost"}
	case failed == 0:
		return badge{"quiet", "nothing sent"}
	case sent == 0:
		return badge{"bad", "failed"}
	}
	return badge{"doubt", "partly failed"}
}

// badge is a short text with the CSS class of its tone.
type badge struct{ Tone, Text string }

type channelContent struct {
	Channel notifier.Channel
	Content *contentView
}

// stateShare is a segment of a progress bar. Offset and Width are percentages.
type stateShare struct {
	State notifier.State
	// Label is State, except for the pending members of a cancelled fan-out.
	Label         string
	Count         int64
	Offset, Width float64
}

func (d *Dashboard) showFanouts(v *request) (result, error) {
	if id := v.URL.Query().Get("id"); id != "" {
		return d.showFanout(v, id)
	}
	recent, err := d.calls.RecentFanouts(v.Context(), v.who, pageSize)
	body := &fanoutsPage{Error: d.sectionError(v, err)}
	ctx, cancel := context.WithTimeout(v.Context(), countBudget)
	defer cancel()
	for _, f := range recent {
		if ctx.Err() == nil {
			f.Progress, _ = d.calls.Fanouts.Progress(ctx, &f) // the fan-out's own page reports errors
		}
		row := newFanoutRow(&f, v.now)
		row.cancelledTooLate = d.wasCancelledTooLate(ctx, v, row)
		if !row.Closed && !row.IsFinished() {
			d.loadSample(v, &row)
		}
		body.Rows = append(body.Rows, row)
	}
	return result{page: "fanouts", title: "Fan-outs", body: body}, nil
}

// showFanout shows a fan-out even if counting fails, so that it can still be cancelled.
func (d *Dashboard) showFanout(v *request, id string) (result, error) {
	f, err := d.calls.Fanout(v.Context(), v.who, id)
	if f == nil {
		return result{}, err
	}
	row := newFanoutRow(f, v.now)
	row.Error = d.sectionError(v, err)
	row.cancelledTooLate = d.wasCancelledTooLate(v.Context(), v, row)
	if d.loadSample(v, &row); row.Sample != nil && v.Header.Get(refreshHeader) == "" {
		ctx, cancel := context.WithTimeout(v.Context(), contentTimeout)
		defer cancel()
		for _, delivery := range row.Sample.Deliveries {
			if !slices.ContainsFunc(row.Messages, func(m channelContent) bool { return m.Channel == delivery.Channel }) {
				row.Messages = append(row.Messages, channelContent{delivery.Channel, d.loadContent(ctx, v, row.Sample, &delivery)})
			}
		}
	}
	return result{page: "fanout", title: "Fan-out " + maskAddresses(f.Key), body: row}, nil
}

// loadSample adds the facts that only the members store. It omits them if they cannot be read.
func (d *Dashboard) loadSample(v *request, row *fanoutRow) {
	n, paused, err := d.cfg.Inspector.SampleMember(v.Context(), row.Fanout)
	if err != nil {
		d.reportError(v.Request, err)
	}
	if n != nil && n.Type == row.Type {
		row.Sample = n
		row.Paused = paused
		if row.Progress == nil { // the sample is the only evidence
			row.Scheduled = n.SendAt.After(v.now)
		}
	}
}

func newFanoutRow(f *fanout.Fanout, now time.Time) fanoutRow {
	row := fanoutRow{Fanout: f, Closed: !now.Before(f.ClosesAt)}
	if f.Progress == nil {
		return row
	}
	row.Recipients = int64(f.Progress.Recipients)
	if f.Progress.NextSend.After(now) && f.CancelledAt.IsZero() {
		row.NextSend = f.Progress.NextSend
		row.Scheduled = !f.Progress.Active
	}
	percent := func(n int64) float64 { return 100 * float64(n) / float64(row.Recipients) }
	for _, state := range notifier.AllStates() {
		share := stateShare{State: state, Label: string(state), Count: int64(f.Progress.Counts[state])}
		if share.Count == 0 {
			continue
		}
		if state.Finished() {
			share.Offset, share.Width = percent(row.Finished), percent(share.Count)
			row.Finished += share.Count
		} else if !f.CancelledAt.IsZero() {
			share.Label = "cancelling"
		}
		row.States = append(row.States, share)
	}
	row.IsCancellationOverdue = !f.CancelledAt.IsZero() && row.Finished < row.Recipients && now.Sub(f.CancelledAt) > time.Minute
	return row
}

// cancelFanout reports no count, because the workers cancel the members that they lease meanwhile, which can be nearly
// all. The fan-out's page counts every member.
func (d *Dashboard) cancelFanout(v *request, form url.Values) (result, error) {
	id := v.URL.Query().Get("id")
	before, err := d.calls.Fanouts.Find(v.Context(), v.who.Tenant, id)
	if err != nil {
		return result{}, err
	}
	params := &calls.ActionParams{Filter: &notifier.Filter{Fanout: id}, Why: form.Get("why")}
	acted, err := d.calls.CancelAll(v.Context(), v.who, params)
	if err != nil {
		return result{}, err
	}
	to := link(fanoutsPath, "id", id)
	switch {
	case acted.Next != "":
		async(func() (struct{}, error) { return struct{}{}, d.finishCancelling(v, params, acted.Next) })
	case acted.Done == 0 && before != nil && !before.CancelledAt.IsZero():
		return alreadyDone(to, "the fan-out had been cancelled before"), nil
	case acted.Done == 0 && d.hadNothingToCancel(v, id):
		return warned(to, "Nothing to cancel: all recipients had finished. The fan-out accepts no further recipients."), nil
	}
	return confirmed(to, "Cancelled the fan-out. Its pending deliveries will not be sent, but those in flight may still arrive."), nil
}

// finishCancelling cancels the remaining members of a large fan-out. If it fails, a worker cancels each of them when it is due.
func (d *Dashboard) finishCancelling(v *request, params *calls.ActionParams, cursor string) error {
	for params.Cursor = cursor; params.Cursor != ""; {
		acted, err := d.calls.CancelAll(v.Context(), v.who, params)
		if err != nil {
			return d.reportError(v.Request, err)
		}
		params.Cursor = acted.Next
	}
	return nil
}

// hadNothingToCancel reports whether all members of a fan-out are known to have finished without being cancelled.
func (d *Dashboard) hadNothingToCancel(v *request, id string) bool {
	f, err := d.calls.Fanout(v.Context(), v.who, id)
	return err == nil && d.wasCancelledTooLate(v.Context(), v, newFanoutRow(f, v.now))
}

// wasCancelledTooLate reports whether a cancelled fan-out is known to have finished without a cancelled delivery. Its
// counts cannot prove that: a member counts as sent if its email was sent and its SMS was cancelled.
func (d *Dashboard) wasCancelledTooLate(ctx context.Context, v *request, row fanoutRow) bool {
	if row.CancelledAt.IsZero() || !row.IsFinished() || row.Progress.Counts[notifier.StateCancelled] > 0 {
		return false
	}
	search := notifier.Search{Filter: notifier.Filter{Fanout: row.ID, State: notifier.StateCancelled}, Limit: 1}
	found, err := d.calls.Search(ctx, v.who, "", search)
	return err == nil && len(found.Notifications) == 0 && found.Next == ""
}
