package claims_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/internal/testkit/claimstest"
)

func TestMemory(t *testing.T) {
	t.Parallel()
	claimstest.Run(t, func(t *testing.T, test func(*testing.T, claimstest.Subject)) {
		synctest.Test(t, func(t *testing.T) {
			test(t, claimstest.Subject{
				Claims: claims.NewMemory(),
				Pass:   func(d time.Duration) { <-time.After(d) },
			})
		})
	})
}

func TestMemory_ExpiryIsExact(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := claims.NewMemory()
		acquire := func(fence int64) claims.Answer {
			t.Helper()
			a, err := m.Acquire(t.Context(), claims.Claim{Key: "k", Fence: fence, Owner: "a"}, time.Second)
			if err != nil {
				t.Fatal(err)
			}
			return a
		}
		acquire(1)
		<-time.After(time.Second - 1)
		if a := acquire(2); a.Status != claims.StatusHeld || a.Left != 1 {
			t.Fatalf("a nanosecond before the end: got %+v, want it held for 1ns", a)
		}
		<-time.After(1)
		if a := acquire(2); a.Status != claims.StatusGranted {
			t.Fatalf("at the end: got %+v, want it granted", a)
		}
	})
}

func TestMemory_Tombstone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := claims.NewMemory()
		c := claims.Claim{Key: "k", Fence: 1, Owner: "a"}
		expect := func(when string, want claims.Answer) {
			t.Helper()
			if got, err := m.Tombstone(t.Context(), c.Key); err != nil || got != want {
				t.Errorf("%s: got %+v, %v, want %+v", when, got, err, want)
			}
		}
		expect("free", claims.Answer{})
		if a, err := m.Acquire(t.Context(), c, time.Second); err != nil || a.Status != claims.StatusGranted {
			t.Fatalf("got %+v, %v, want the claim", a, err)
		}
		expect("claimed", claims.Answer{})
		if err := m.WriteTombstone(t.Context(), c, "sent", 3*time.Minute); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		expect("with a tombstone", claims.Answer{Status: claims.StatusDone, Fence: 1, By: "a", Outcome: "sent", Age: time.Minute, Left: 2 * time.Minute})
		time.Sleep(2 * time.Minute)
		expect("expired", claims.Answer{})
	})
}
