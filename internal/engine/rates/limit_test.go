package rates_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier/internal/engine/rates"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// admitUntilFull returns the number of requests admitted in one burst, and the delay before the next.
func admitUntilFull(t *testing.T, l *rates.Limit) (n int, wait time.Duration) {
	t.Helper()
	for ; wait == 0; n++ {
		var err error
		if wait, err = l.Admit(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	return n - 1, wait
}

func TestLimit_Burst(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		perSecond float64
		want      int
		wait      time.Duration // maximum delay after the burst
	}{
		{500, 500, 20 * time.Millisecond}, {3, 3, 334 * time.Millisecond}, {1, 1, time.Second}, {2.5, 2, 400 * time.Millisecond}, {0.1, 1, 10 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			l := rates.NewLimit(rates.NewMemory(), "tenant/shop", tc.perSecond)
			for range 3 {
				got, wait := admitUntilFull(t, l)
				if got != tc.want || wait > tc.wait {
					t.Errorf("%v a second: got %d at once, then a wait of %v; want %d and at most %v", tc.perSecond, got, wait, tc.want, tc.wait)
				}
				<-time.After(max(time.Second, tc.wait) + time.Millisecond)
			}
		})
	}
}

// A caller that exceeds the limit is throttled to the rate, and a caller below the limit is never rejected.
func TestLimit_OverTime(t *testing.T) {
	t.Parallel()
	const rate, lasts = 200, 20 * time.Second
	for _, tc := range []struct {
		every       time.Duration
		least, most int
	}{
		{time.Millisecond, 20 * rate, 21 * rate},
		{6 * time.Millisecond, int(lasts / (6 * time.Millisecond)), int(lasts/(6*time.Millisecond)) + 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			// Two limiters share the store and alternate.
			store := rates.NewMemory()
			both := [2]*rates.Limit{rates.NewLimit(store, "k", rate), rates.NewLimit(store, "k", rate)}
			got, began := 0, time.Now()
			for i := 0; time.Since(began) < lasts; i++ {
				if wait, err := both[i%2].Admit(t.Context()); err != nil {
					t.Fatal(err)
				} else if wait == 0 {
					got++
				}
				<-time.After(tc.every)
			}
			if got < tc.least*97/100 || got > tc.most {
				t.Errorf("one every %v: got %d in, want %d to %d", tc.every, got, tc.least, tc.most)
			}
		})
	}
}

// hangingStore behaves like an unresponsive Redis: it returns slots only when the call times out.
type hangingStore struct{ *rates.Memory }

func (h hangingStore) Take(ctx context.Context, p rates.Pace, n int) (rates.Slots, error) {
	<-ctx.Done()
	return h.Memory.Take(context.WithoutCancel(ctx), p, n)
}

func TestLimit_StoreHangs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := rates.NewLimit(hangingStore{rates.NewMemory()}, "k", 100)
		gone, leave := context.WithCancel(t.Context())
		var all sync.WaitGroup
		for i := range 20 {
			ctx := t.Context()
			if i == 7 {
				ctx = gone
			}
			all.Go(func() {
				wait, err := l.Admit(ctx)
				if wait != 0 || err != nil && (ctx != gone || !errors.Is(err, context.Canceled)) {
					t.Errorf("got %v, %v, want it in", wait, err)
				}
			})
		}
		began := time.Now()
		synctest.Wait()
		leave()
		all.Wait()
		if took := time.Since(began); took > time.Second {
			t.Errorf("20 requests took %v, want them to share the waits", took)
		}
	})
}

func TestLimit_StoreFails(t *testing.T) {
	t.Parallel()
	if wait, err := rates.NewLimit(rates.NewMemory(), "", 1).Admit(t.Context()); err == nil || wait != 0 {
		t.Errorf("got %v, %v, want what the store says", wait, err)
	}
}

// Two nodes together admit no more than one would.
func TestLimit_OverRedis(t *testing.T) {
	t.Parallel()
	const rate = 50
	server := servertest.SharedRedis(t)
	began, total := time.Now(), 0
	for range 2 {
		n, _ := admitUntilFull(t, rates.NewLimit(openStore(t, server.URL(), t.Name()), "tenant/shop", rate))
		total += n
	}
	if most := int((time.Since(began) + time.Second) * rate / time.Second); total < rate || total > most {
		t.Errorf("got %d in, want %d to %d", total, rate, most)
	}
}
