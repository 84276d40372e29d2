package rotation

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier/internal/provider/outage"
)

type checkedStub struct {
	stub
	check func() error
}

func (s *checkedStub) CheckOutage(context.Context) error { return s.check() }

func TestReplace_DuringLiveCheck(t *testing.T) { synctest.Test(t, testReplaceDuringLiveCheck) }

func testReplaceDuringLiveCheck(t *testing.T) {
	errOutage := errors.New("503")
	old := new(checkedStub)
	next := &checkedStub{check: func() error { return nil }}
	ch := Wrap(old)
	old.check = func() error {
		ch.Replace(next)
		synctest.Wait()
		if old.closed.Load() > 0 {
			t.Error("the old channel was closed during its check")
		}
		return errOutage
	}
	checker := ch.(outage.Checker)
	if err := checker.CheckOutage(t.Context()); !errors.Is(err, errOutage) {
		t.Errorf("the check in flight returned %v, want the old channel's error", err)
	}
	if err := checker.CheckOutage(t.Context()); err != nil {
		t.Errorf("the next check returned %v, want the new channel's success", err)
	}
	time.Sleep(time.Minute)
	if old.closed.Load() != 1 || next.closed.Load() != 0 {
		t.Errorf("closed the old channel %d times and the new one %d times, want 1 and 0", old.closed.Load(), next.closed.Load())
	}
}
