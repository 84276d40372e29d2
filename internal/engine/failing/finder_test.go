package failing

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/tally"
)

func TestFind(t *testing.T) {
	t.Parallel()
	type outcomes struct {
		at    time.Duration
		state tally.Metric
		n     int64
	}
	const (
		ok, failed, routine, late, lateRoutine = tally.OK, tally.Failed, tally.Routine, tally.Late, tally.LateRoutine

		email, webhook = notifier.ChannelEmail, notifier.ChannelWebhook
		minute, hour   = time.Minute, time.Hour
	)
	for _, c := range []struct {
		name     string
		channel  notifier.Channel
		outcomes []outcomes
		now      time.Duration
		want     bool
	}{
		{"two failures", email, []outcomes{{0, failed, 2}}, minute, false},
		{"three failures, two days apart", email, []outcomes{{0, failed, 1}, {2 * day, failed, 1}, {4 * day, failed, 1}}, 4 * day, true},
		{"a third of the messages", email, []outcomes{{0, ok, 200}, {0, failed, 100}}, minute, true},
		{"a fifth of the messages", email, []outcomes{{0, ok, 400}, {0, failed, 100}}, minute, false},
		{"a third of the webhooks", webhook, []outcomes{{0, ok, 200}, {0, failed, 100}}, minute, false},
		{"all webhooks", webhook, []outcomes{{0, failed, 8}}, minute, true},
		{"five codes to one landline", email, []outcomes{{0, failed, 1}, {0, routine, 4}}, minute, false},
		{"all addresses dead", email, []outcomes{{0, routine, 8}}, minute, true},
		{"five expiries for one address", email, []outcomes{{0, late, 1}, {0, lateRoutine, 4}}, minute, false},
		{"a single receiver's expiries", webhook, []outcomes{{0, late, 1}, {0, lateRoutine, 7}}, minute, true},
		{"a campaign's stragglers", email, []outcomes{{0, ok, 1000}, {day, late, 50}}, day, false},
		{"half of a campaign expires", email, []outcomes{{0, ok, 1000}, {day, late, 1000}}, day, true},
		{"ten bounces after a good morning", email, []outcomes{{0, ok, 500}, {3 * hour, ok, 10}, {3 * hour, bounced, 10}}, 3 * hour, true},
		{"successes after ten bounces", email, []outcomes{{0, ok, 500}, {3 * hour, ok, 10}, {3 * hour, bounced, 10}, {4 * hour, ok, 3}}, 4 * hour, false},
		{"a campaign's bounces", email, []outcomes{{0, ok, 1000}, {15 * minute, bounced, 100}}, hour, false},
		{"a bounce among a campaign's stragglers", email, []outcomes{{0, ok, 1000}, {day, late, 50}, {day, bounced, 1}}, day, false},
		{"ten bounces among a campaign's stragglers", email, []outcomes{{0, ok, 1000}, {day, late, 50}, {day, bounced, 10}}, day, true},
		{"last week's stragglers", email, []outcomes{{0, ok, 1000}, {day, late, 50}, {7*day + hour, ok, 3}, {7*day + hour, failed, 1}}, 7*day + hour, false},
		{"two successes after a total failure", email, []outcomes{{0, failed, 20}, {minute, ok, 2}}, minute, true},
		{"three successes after a total failure", email, []outcomes{{0, failed, 20}, {minute, ok, 3}}, minute, false},
		{"three successes, seen hours later", email, []outcomes{{0, failed, 20}, {minute, ok, 3}}, 5 * hour, false},
		{"successes before the failures, seen hours later", email, []outcomes{{0, ok, 10}, {minute, failed, 4}}, 5 * hour, true},
		{"three successes in the failures' minute", email, []outcomes{{0, failed, 20}, {0, ok, 3}}, minute, true},
		{"three successes after a failure that followed a success", email, []outcomes{{0, ok, 1}, {0, failed, 6}, {minute, ok, 3}}, minute, false},
		{"three successes after a partial failure", email, []outcomes{{0, failed, 3}, {minute, ok, 3}, {minute, failed, 3}, {2 * minute, ok, 3}}, 2 * minute, true},
		{"before the next run of a daily job", email, []outcomes{{0, failed, 20}}, 25 * hour, true},
		{"no longer sent", email, []outcomes{{0, failed, 20}}, 26 * hour, false},
		{"a retraction without its failure", email, []outcomes{{0, failed, 3}, {minute, failed, -5}}, minute, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			stored := newCounts(t, c.channel, day)
			for _, o := range c.outcomes {
				stored.addOutcome(start.Add(o.at), o.state, o.n)
			}
			if got := stored.find(start.Add(c.now)); len(got) > 0 != c.want {
				t.Errorf("got %+v, want failing: %t", got, c.want)
			}
		})
	}
}

func TestFind_DescribesTheLatestRun(t *testing.T) {
	t.Parallel()
	stored := newCounts(t, notifier.ChannelEmail, time.Hour)
	stored.add(start, tally.Failed, notifier.ReasonBadContent, 50)
	stored.add(start.Add(time.Hour), tally.OK, notifier.ReasonNone, 3)
	first, last := start.Add(2*time.Hour), start.Add(3*time.Hour)
	stored.add(first, tally.Failed, notifier.ReasonRefused, 4)
	stored.add(last, tally.Failed, notifier.ReasonTimeOut, 1)
	want := []Failure{{Key{testType, notifier.ChannelEmail}, Run{First: first, Last: last, Failed: 5}, notifier.ReasonRefused, true}}
	if diff := cmp.Diff(want, stored.find(last)); diff != "" {
		t.Errorf("failures (-want +got):\n%s", diff)
	}
}

func TestFind_SuccessSinceTheLatestFailure(t *testing.T) {
	t.Parallel()
	for _, after := range []time.Duration{0, time.Minute} {
		stored := newCounts(t, notifier.ChannelEmail, time.Hour)
		stored.add(start, tally.Failed, notifier.ReasonRefused, 20)
		stored.add(start.Add(after), tally.OK, notifier.ReasonNone, 1)
		if got := stored.find(start.Add(5 * time.Minute)); len(got) != 1 || got[0].Untried {
			t.Errorf("a success after %s: got %+v, want one failure that is not untried", after, got)
		}
	}
}

func TestFind_SeparatesDelayedAndCapped(t *testing.T) {
	t.Parallel()
	stored := newCounts(t, notifier.ChannelWebPush, time.Hour)
	stored.add(start, tally.Failed, notifier.ReasonBreaker, 8)
	stored.add(start, tally.Routine, notifier.ReasonBadCredentials, 4)
	stored.add(start, tally.Failed, notifier.ReasonTimeOut, 2)
	stored.add(start, tally.Late, notifier.ReasonCapped, 1)
	run := Run{First: start, Last: start, Failed: 15, Delayed: 12, Capped: true}
	want := []Failure{{Key{testType, notifier.ChannelWebPush}, run, notifier.ReasonBreaker, false}}
	if diff := cmp.Diff(want, stored.find(start)); diff != "" {
		t.Errorf("failures (-want +got):\n%s", diff)
	}
}

func TestFind_ReadsHistoryOnceAQuarter(t *testing.T) {
	t.Parallel()
	stored := newCounts(t, notifier.ChannelEmail, time.Hour)
	now := start.Add(lookback)
	for at := start; at.Before(now); at = at.Add(time.Minute) {
		stored.add(at, tally.OK, notifier.ReasonNone, 1)
	}
	stored.find(now)
	stored.rowsRead = 0
	stored.find(now.Add(quarter - time.Second))
	if want := int(recent / time.Minute); stored.rowsRead != want {
		t.Errorf("read %d rows, want only the latest %d", stored.rowsRead, want)
	}
}
