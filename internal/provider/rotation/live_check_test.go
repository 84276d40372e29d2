package rotation

import (
	"context"
	"errors"
	"testing"

	"github.com/notifier/notifier/internal/provider/outage"
)

type checkedStub struct {
	stub
	check func() error
}

func (s *checkedStub) CheckOutage(context.Context) error { return s.check() }

func TestReplace_DuringLiveCheck(t *testing.T) {
	errOutage := errors.New("503")
	old := new(checkedStub)
	next := &checkedStub{check: func() error { return nil }}
	ch := Wrap(old)
	old.check = func() error {
		ch.Replace(next)
		if old.closed > 0 {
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
	if old.closed != 1 || next.closed != 0 {
		t.Errorf("closed the old channel %d times and the new one %d times, want 1 and 0", old.closed, next.closed)
	}
}
