package delivery

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier/internal/storage/batch"
)

// An account at its limit on unused permits delays new notifications only while it is still sending.
func TestExpectsPermitSoon(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := &liveAccount{permitWindow: make(chan struct{}, 1)}
		e := &Engine{permits: batch.New(batch.Config[*attempt, bool]{MaxSize: 1})}
		first, next := &attempt{e: e, account: a}, &attempt{e: e, account: a}
		if !next.expectsPermitSoon() {
			t.Error("empty window: got false")
		}
		if !first.enterPermitWindow() || next.enterPermitWindow() {
			t.Fatal("want room for one")
		}
		if next.expectsPermitSoon() {
			t.Error("full window without progress: got true")
		}
		first.leavePermitWindow()
		if !next.enterPermitWindow() || !first.expectsPermitSoon() {
			t.Error("full window with recent progress: got false")
		}
		time.Sleep(windowStallTime)
		if first.expectsPermitSoon() {
			t.Error("stalled window: got true")
		}
	})
}
