package coord

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/caps"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/internal/engine/clock"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/sqlite"
)

// flakyClaims fails releases and tombstone writes while err is set.
type flakyClaims struct {
	Claims
	err error
}

func (f *flakyClaims) Release(ctx context.Context, c claims.Claim) error {
	if f.err != nil {
		return f.err
	}
	return f.Claims.Release(ctx, c)
}

func (f *flakyClaims) WriteTombstone(ctx context.Context, c claims.Claim, outcome string, ttl time.Duration) error {
	if f.err != nil {
		return f.err
	}
	return f.Claims.WriteTombstone(ctx, c, outcome, ttl)
}

func validForAnHour() *atomic.Pointer[clock.Period] {
	var p atomic.Pointer[clock.Period]
	p.Store(&clock.Period{Start: clock.Read(), Length: time.Hour})
	return &p
}

// The next attempt sees a write that failed during an outage. A queued tombstone takes
// precedence over a later release.
func TestClaim_FailedWritesAreRetried(t *testing.T) {
	t.Parallel()
	for sent, want := range map[bool]claims.Status{false: claims.StatusGranted, true: claims.StatusDone} {
		synctest.Test(t, func(t *testing.T) {
			backend := &flakyClaims{claims.NewMemory(), errors.New("connection refused")}
			c := NewClient(backend, nil, false, slog.New(slog.DiscardHandler))
			l := &ledger.Leased{Fence: 1, Delivery: notifier.Delivery{EffectKey: "effect"}}
			first := c.NewClaim(l, enginetest.Owner, validForAnHour())
			_, err := first.Acquire(t.Context(), time.Minute)
			enginetest.Must(t, err)
			if sent {
				first.WriteTombstone(t.Context(), notifier.OutcomeSent, time.Minute)
			}
			first.Release(t.Context())
			time.Sleep(time.Second)
			if got := c.OutageDuration(); got != time.Second {
				t.Errorf("got an outage of %v, want 1s", got)
			}

			backend.err, l.Fence = nil, 2
			second := c.NewClaim(l, enginetest.Owner, validForAnHour())
			if ans, err := second.Acquire(t.Context(), time.Minute); err != nil || ans.Status != want {
				t.Errorf("sent %v: got %v, %v, want %v", sent, ans.Status, err, want)
			}
		})
	}
}

type fakeServer struct {
	intact    bool
	lost      time.Duration
	mark      string
	restarted bool
}

func (*fakeServer) Audit(context.Context) ([]string, error)   { return nil, nil }
func (*fakeServer) Refused() []string                         { return nil }
func (s *fakeServer) Intact(context.Context) (bool, error)    { return s.intact, nil }
func (s *fakeServer) Restarted(context.Context) (bool, error) { return s.restarted, nil }

func (s *fakeServer) Filled(context.Context) error {
	s.intact = true
	s.restarted = false
	return nil
}

func (s *fakeServer) Lost(_ context.Context, ttl time.Duration) (time.Duration, error) {
	s.lost = max(s.lost, ttl)
	return s.lost, nil
}

func (s *fakeServer) Mark(_ context.Context, old, next string) (string, error) {
	if next != "" && (s.mark == old || s.mark == "") {
		s.mark = next
	}
	return s.mark, nil
}

// fakeMarker is a non-empty ledger that identifies positions in its commit history by commit number.
type fakeMarker struct {
	enginetest.Shared
	commit string
}

func (m *fakeMarker) Mark(_ context.Context, old string) (string, bool, error) {
	return m.commit, old <= m.commit, nil
}
func (*fakeMarker) Used(context.Context) (bool, error) { return true, nil }

func TestMonitor_RebuildsCapsAfterDataLoss(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f, server := enginetest.New(t, sqlite.Open), &fakeServer{}
		f.Ledger.Shared = &fakeMarker{enginetest.Shared{Database: f.Ledger.Database}, "1"}
		f.Unknown("fills-the-cap")
		c := NewClient(claims.NewMemory(), caps.NewMemory(), false, f.Log)
		m := NewMonitor(c, server, f.Ledger, RewindPause{})
		m.Retention.Extend(f.Rules().Policies)
		enginetest.Must(t, m.Start(t.Context()))

		if diff := cmp.Diff(Status{DataLost: true}, m.Status()); diff != "" || !server.intact || server.lost != 15*time.Minute {
			t.Errorf("got server %+v and status (-want +got):\n%s", server, diff)
		}
		units := c.NewCapUnits(f.Lease("over-the-cap"), validForAnHour())
		if got, err := units.Spend(t.Context()); err != nil || got.Granted {
			t.Errorf("got %+v, %v, want a denial", got, err)
		}
		time.Sleep(15 * time.Minute)
		if m.Status().DataLost {
			t.Error("data loss is reported after all tombstones would have expired")
		}
	})
}

func TestMonitor_RebuildsCapsAfterARestart(t *testing.T) {
	t.Parallel()
	for _, restarted := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			f, server := enginetest.New(t, sqlite.Open), &fakeServer{intact: true, restarted: restarted}
			f.Unknown("fills-the-cap")
			time.Sleep(50 * time.Minute) // a snapshot can predate any send in the cap's window
			c := NewClient(claims.NewMemory(), caps.NewMemory(), false, f.Log)
			m := NewMonitor(c, server, f.Ledger, RewindPause{})
			m.Retention.Extend(f.Rules().Policies)
			enginetest.Must(t, m.Start(t.Context()))

			if diff := cmp.Diff(Status{}, m.Status()); diff != "" || server.restarted || server.lost != 0 {
				t.Errorf("restarted %t: got server %+v and status (-want +got):\n%s", restarted, server, diff)
			}
			units := c.NewCapUnits(f.Lease("over-the-cap"), validForAnHour())
			if got, err := units.Spend(t.Context()); err != nil || got.Granted == restarted {
				t.Errorf("restarted %t: got %+v, %v; want a denial only after a rebuild", restarted, got, err)
			}
		})
	}
}

func TestRewindDetector(t *testing.T) {
	t.Parallel()
	var calls []bool
	marker, server := &fakeMarker{}, &fakeServer{}
	lostPause := RewindPause{
		Ensure: func(first bool) error {
			calls = append(calls, first)
			return nil
		},
		IsActive: func() bool { return false },
	}
	d := rewindDetector{marker: marker, server: server, log: slog.New(slog.DiscardHandler), pause: lostPause}
	for _, marker.commit = range []string{"1", "5", "2", "3"} {
		enginetest.Must(t, d.checkForRewind(t.Context()))
	}
	if !slices.Equal(calls, []bool{true, false}) || server.mark != "5" {
		t.Errorf("got calls %v and stored mark %s, want [true false] and 5", calls, server.mark)
	}
}

// slowMarker reports a loss, and calls duringCheck before that result arrives.
type slowMarker struct {
	fakeMarker
	duringCheck func()
}

func (m *slowMarker) Mark(context.Context, string) (string, bool, error) {
	m.duringCheck()
	return "", false, nil
}

func TestRewindDetector_ResumeDuringACheck(t *testing.T) {
	t.Parallel()
	paused := false
	pause := RewindPause{
		Ensure: func(bool) error {
			paused = true
			return nil
		},
		IsActive: func() bool { return paused },
	}
	marker := &slowMarker{duringCheck: func() {}}
	d := rewindDetector{marker: marker, server: &fakeServer{}, log: slog.New(slog.DiscardHandler), pause: pause}
	enginetest.Must(t, d.checkForRewind(t.Context()))
	if !paused {
		t.Fatal("the loss caused no pause")
	}
	marker.duringCheck = func() { paused = false }
	enginetest.Must(t, d.checkForRewind(t.Context()))
	if paused {
		t.Error("the pause returned after its resume")
	}
}
