package status

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/tally"
	"github.com/notifier/notifier/policy"
)

type fakeSource struct {
	now      time.Time
	outcomes []ledger.Tally
	err      error
	reads    int
}

func (s *fakeSource) Tallies(_ context.Context, series tally.Series, since time.Time, _ time.Duration) ([]ledger.Tally, error) {
	s.reads++
	excluded := func(t ledger.Tally) bool { return series != tally.Outcomes(tally.AllTenants) || t.From.Before(since) }
	return slices.DeleteFunc(slices.Clone(s.outcomes), excluded), s.err
}

func (s *fakeSource) Queue(context.Context) (Queue, error) {
	s.reads++
	return Queue{}, nil
}

func (s *fakeSource) Backlog(context.Context) ([]ledger.Backlog, error) {
	return nil, errors.New("counted the backlog although no account has stopped")
}

func (s *fakeSource) PossibleRenames(context.Context) (map[string][]string, error) { return nil, nil }

func (s *fakeSource) LedgerTime() time.Time { return s.now }

func (s *fakeSource) Policies() *policy.Set {
	set, _ := policy.Load(fstest.MapFS{"p/reset.yaml": {Data: []byte("order: send_first\nchannels: [email]\nexpires_after: 1h\n")}}, "p")
	return set
}

func TestMonitor(t *testing.T) {
	t.Parallel()
	var log strings.Builder
	source := &fakeSource{now: time.Now().Truncate(time.Minute)}
	m := NewMonitor(source, slog.New(slog.NewTextHandler(&log, nil)))
	check := func(step string, want ...string) {
		t.Helper()
		if err := m.Check(t.Context()); !errors.Is(err, source.err) {
			t.Fatalf("%s: got %v, want %v", step, err, source.err)
		}
		reads := source.reads
		if source.err != nil {
			want = append(want, CheckFailed.Summary)
		}
		if got := Lines(Alarms(m.Problems())); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", step, got, want)
		}
		if source.reads != reads {
			t.Errorf("%s: a poll read the ledger", step)
		}
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	m.AwaitCheck(ended)
	wantKinds(t, m.Problems(), CheckFailed)
	check("without traffic")
	m.AwaitCheck(t.Context())

	const problem = "reset is failing on email: 3 failures, usually with the reason refused"
	outcome := ledger.Tally{From: source.now, Type: "reset", Channel: notifier.ChannelEmail, Metric: tally.Failed, Reason: notifier.ReasonRefused, Count: 3}
	source.outcomes = append(source.outcomes, outcome)
	check("after three refusals", problem)
	source.err = errors.New("timeout")
	check("while the ledger fails", problem)
	source.err = nil
	source.now = source.now.Add(time.Hour)
	check("an hour later", problem)
	source.now = source.now.Add(time.Minute)
	check("over an hour later")
	if strings.Contains(log.String(), "no longer") {
		t.Errorf("the failure ended without a success:\n%s", &log)
	}

	source.outcomes = append(source.outcomes, ledger.Tally{From: source.now, Type: "reset", Channel: notifier.ChannelEmail, Metric: tally.OK, Count: 3})
	check("after three successes")
	for _, line := range []string{`ERROR msg="message type is failing" type=reset channel=email reason=refused count=3`, "no longer reported as failing"} {
		if strings.Count(log.String(), line) != 1 {
			t.Errorf("got the log %s, want %q once", &log, line)
		}
	}
}
