package coord

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/storage/ledger"
)

func TestDecideStep(t *testing.T) {
	t.Parallel()
	anyEvidence := []redisEvidence{redisNotRead, noMark, originalRunning, originalStopped}
	for name, tc := range map[string]struct {
		standing ledger.MarkState
		redis    []redisEvidence
		want     step
	}{
		"production, whatever else runs":    {ledger.MarkState{}, anyEvidence, checkAndShareMark},
		"failover that lost commits":        {ledger.MarkState{LacksMark: true}, anyEvidence, checkAndShareMark},
		"paused after that failover":        {ledger.MarkState{LacksMark: true, Paused: true}, anyEvidence, checkMarkOnly},
		"paused copy with the newest mark":  {ledger.MarkState{Paused: true}, anyEvidence, checkMarkOnly},
		"dump, before Redis is read":        {ledger.MarkState{Loaded: true}, []redisEvidence{redisNotRead}, readRedis},
		"dump with a new Redis":             {ledger.MarkState{Loaded: true}, []redisEvidence{noMark}, pauseUnverified},
		"dump beside its running original":  {ledger.MarkState{Loaded: true}, []redisEvidence{originalRunning}, pauseCopy},
		"complete dump of a stopped ledger": {ledger.MarkState{Loaded: true}, []redisEvidence{originalStopped}, checkAndShareMark},
		"dump older than the mark":          {ledger.MarkState{Loaded: true, LacksMark: true}, anyEvidence, checkMarkOnly},
		"dump started with -restored":       {ledger.MarkState{Loaded: true, Paused: true}, anyEvidence, acknowledgeLoad},
		"older dump that is already paused": {ledger.MarkState{Loaded: true, LacksMark: true, Paused: true}, anyEvidence, acknowledgeLoad},
	} {
		for _, redis := range tc.redis {
			if got := decideStep(tc.standing, redis); got != tc.want {
				t.Errorf("%s, with evidence %d: got step %d, want %d", name, redis, got, tc.want)
			}
		}
	}
}

// dumpedLedger recognizes every mark, and always issues a new one.
type dumpedLedger struct {
	enginetest.Shared
	standing ledger.MarkState
	marks    int
	causes   []string
}

func (l *dumpedLedger) MarkState(_ context.Context, mark string) (ledger.MarkState, error) {
	s := l.standing
	s.IssuedMark = isOwn(mark)
	return s, nil
}

func (l *dumpedLedger) Mark(context.Context, string) (string, bool, error) {
	l.standing.Loaded = false
	l.marks++
	return "own " + strconv.Itoa(l.marks), true, nil
}

func isOwn(mark string) bool { return strings.HasPrefix(mark, "own") }

// contestedServer calls others before each use of the mark, with the time since the first use.
type contestedServer struct {
	fakeServer
	others func(s *fakeServer, elapsed time.Duration) error
	start  time.Time
}

func (s *contestedServer) Mark(ctx context.Context, old, next string) (string, error) {
	if s.start.IsZero() {
		s.start = time.Now()
	}
	if err := s.others(&s.fakeServer, time.Since(s.start)); err != nil {
		return "", err
	}
	return s.fakeServer.Mark(ctx, old, next)
}

// These functions are values for contestedServer.others.

func emptyRedis(*fakeServer, time.Duration) error { return nil }

func unavailableRedis(*fakeServer, time.Duration) error { return errors.New("connection refused") }

func stoppedOriginal(s *fakeServer, _ time.Duration) error {
	s.mark = cmp.Or(s.mark, "original")
	return nil
}

// runningOriginal changes its mark as slowly as a healthy ledger can, until another ledger's mark pauses it.
func runningOriginal(s *fakeServer, elapsed time.Duration) error {
	if !isOwn(s.mark) {
		s.mark = fmt.Sprint("original ", int(elapsed/(2*time.Second)))
	}
	return nil
}

func failingRedis(s *fakeServer, elapsed time.Duration) error {
	if elapsed > time.Second {
		return unavailableRedis(s, elapsed)
	}
	return stoppedOriginal(s, elapsed)
}

// dumpNode is a node on a dumpedLedger.
type dumpNode struct {
	rewindDetector
	cachesPause bool
}

func newDumpNode(l *dumpedLedger, server Server) *dumpNode {
	n := &dumpNode{}
	n.rewindDetector = rewindDetector{marker: l, server: server, log: slog.New(slog.DiscardHandler)}
	n.pause = RewindPause{
		EnsureForDump: func(_ context.Context, cause string) error {
			l.standing.Paused = true
			l.causes = append(l.causes, cause)
			n.cachesPause = true
			return nil
		},
		IsActive: func() bool { return n.cachesPause },
		Refresh: func(context.Context) error {
			n.cachesPause = l.standing.Paused
			return nil
		},
	}
	return n
}

func (n *dumpNode) checkRepeatedly(t *testing.T) {
	t.Helper()
	for range 3 {
		enginetest.Must(t, n.checkForRewind(t.Context()))
		time.Sleep(2 * time.Second)
	}
}

func TestDump_PausesOnceOrNotAtAll(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		others    func(*fakeServer, time.Duration) error
		wantCause string
	}{
		"new Redis":                   {emptyRedis, "cannot confirm"},
		"unavailable Redis":           {unavailableRedis, "cannot confirm"},
		"Redis fails during the wait": {failingRedis, "cannot confirm"},
		"running original":            {runningOriginal, "another copy"},
		"stopped original":            {stoppedOriginal, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				l, server := &dumpedLedger{standing: ledger.MarkState{Loaded: true}}, &contestedServer{others: tc.others}
				node := newDumpNode(l, server)
				node.checkRepeatedly(t)
				if tc.wantCause != "" {
					if len(l.causes) != 1 || !strings.Contains(l.causes[0], tc.wantCause) || isOwn(server.mark) {
						t.Fatalf("got pauses %q and mark %q, want one with %q and no mark of the dump", l.causes, server.mark, tc.wantCause)
					}
					l.standing.Paused = false
					l.causes = nil
					server.others = runningOriginal // as after a forced resume
					node.checkRepeatedly(t)
				}
				if len(l.causes) != 0 || !isOwn(server.mark) {
					t.Errorf("in service: got pauses %q and mark %q, want no pause and the ledger's own mark", l.causes, server.mark)
				}
			})
		})
	}
}

func TestDump_HeartbeatOfItsOwnFirstNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := &dumpedLedger{standing: ledger.MarkState{Loaded: true}}
		server := &contestedServer{others: func(s *fakeServer, elapsed time.Duration) error {
			if elapsed > time.Second {
				s.mark, _, _ = l.Mark(t.Context(), "")
			}
			return stoppedOriginal(s, elapsed)
		}}
		newDumpNode(l, server).checkRepeatedly(t)
		if len(l.causes) != 0 {
			t.Errorf("got pauses %q, want none", l.causes)
		}
	})
}

func TestDump_SecondNodeLoadsThePauseBeforeItLeases(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l, server := &dumpedLedger{standing: ledger.MarkState{Loaded: true}}, &fakeServer{}
		second := newDumpNode(l, server)
		newDumpNode(l, server).checkRepeatedly(t)
		enginetest.Must(t, second.checkForRewind(t.Context()))
		if !second.cachesPause || server.mark != "" {
			t.Errorf("got cached pause %t and mark %q, want the pause and no mark", second.cachesPause, server.mark)
		}
	})
}

func TestIsCopyRunning(t *testing.T) {
	t.Parallel()
	ownMarksAfter := func(start time.Duration) func(*fakeServer, time.Duration) error {
		return func(s *fakeServer, elapsed time.Duration) error {
			if elapsed >= start {
				s.mark = fmt.Sprint("own ", elapsed)
			}
			return stoppedOriginal(s, elapsed)
		}
	}
	for name, tc := range map[string]struct {
		others func(*fakeServer, time.Duration) error
		want   bool
	}{
		"running original":            {runningOriginal, true},
		"stopped original":            {stoppedOriginal, false},
		"new Redis":                   {emptyRedis, false},
		"unavailable Redis":           {unavailableRedis, false},
		"Redis fails during the wait": {failingRedis, false},
		"resume just before":          {ownMarksAfter(0), false},
		"concurrent resume":           {ownMarksAfter(time.Second), false},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := &Monitor{rewind: rewindDetector{marker: &dumpedLedger{}, server: &contestedServer{others: tc.others}}}
			if got, err := m.IsCopyRunning(t.Context()); err != nil || got != tc.want {
				t.Errorf("%s: got %t, %v; want %t", name, got, err, tc.want)
			}
		})
	}
}
