package capstest

import (
	"context"
	"errors"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/notifier/notifier/caps"
)

func spendUpToTheLimit(s *script) {
	c := newCap(3, 9*second)
	s.spendExactlyRemaining(3, c)
	s.wantDenied("usual", 9*second, c)
}

// Each unit leaves the window exactly one window length after it was spent.
func spendWindowSlides(s *script) {
	c := newCap(2, 4*second)
	s.wantGranted("u1", "h", c)
	s.Pass(second)
	s.wantGranted("u2", "h", c)
	s.Pass(second)
	s.wantDenied("usual", 2*second, c)
	s.Pass(2 * second) // u1 leaves
	s.wantGranted("u3", "h", c)
	s.wantDenied("usual", second, c)
	s.Pass(second) // u2 leaves
	s.spendExactlyRemaining(1, c)
}

func spendCountsAllCapsOrNone(s *script) {
	wide, narrow := renameCap("wide", newCap(3, 9*second)), renameCap("narrow", newCap(1, 9*second))
	s.wantGranted("u1", "h", narrow)
	s.wantDenied("narrow", 9*second, wide, narrow)
	s.wantDenied("narrow", 9*second, narrow, wide)
	s.spendExactlyRemaining(3, wide) // the denied calls counted nothing
}

func spendReportsLongestDelay(s *script) {
	short, long := renameCap("short", newCap(1, 2*second)), renameCap("long", newCap(1, 9*second))
	s.wantGranted("u1", "h", short, long)
	s.wantDenied("short", 9*second, short, long)
	s.wantDenied("long", 9*second, long, short)
	s.wantDenied("short", 2*second, short)
}

func spendRetryCountsOnce(s *script) {
	c := newCap(2, 9*second)
	for range 3 {
		s.wantGranted("u1", "h", c)
	}
	s.wantGranted("u2", "h", c)
	s.wantGranted("u1", "h", c) // even when the cap is full
	s.wantDenied("usual", 9*second, c)
}

func spendRetryUpdatesTime(s *script) {
	c := newCap(1, 3*second)
	s.wantGranted("u1", "h", c)
	s.Pass(2 * second)
	s.wantGranted("u1", "h", c)
	s.Pass(2 * second) // past the original expiry
	s.wantDenied("usual", second, c)
	s.Pass(second)
	s.spendExactlyRemaining(1, c)
}

// A push to three phones counts as one send, whose time is that of the latest of the three.
func spendHoldersShareAUnit(s *script) {
	c := newCap(2, 3*second)
	s.wantGranted("u1", "phone 1", c)
	s.Pass(second)
	s.wantGranted("u1", "phone 2", c)
	s.wantGranted("u1", "phone 3", c)
	s.wantGranted("u2", "phone 1", c)
	s.wantDenied("usual", 3*second, c)
	s.Pass(2 * second) // phone 1's spend has expired, but the unit has not
	s.wantDenied("usual", second, c)
}

func spendExpiredUnitIsNew(s *script) {
	c := newCap(1, second)
	s.wantGranted("u1", "h", c)
	s.Pass(second)
	s.wantGranted("u2", "h", c)
	if d := s.mustSpend("u1", "h", c); d.Granted {
		s.Fatal("a unit that had left its window was taken for one that counts")
	}
}

func spendIndependentCounters(s *script) {
	for _, name := range []string{"a", "b", "a\x00", "a/b", "{a}", "ä", "a b"} {
		s.spendExactlyRemaining(1, renameCap(name, newCap(1, 9*second)))
	}
}

// After the limit is lowered, the retry delay lasts until enough units have expired, not just the oldest.
func spendLoweredLimit(s *script) {
	for _, unit := range []string{"u1", "u2", "u3"} {
		s.wantGranted(unit, "h", newCap(3, 9*second))
		s.Pass(second)
	}
	s.wantDenied("usual", 8*second, newCap(1, 9*second))
	s.wantDenied("usual", 7*second, newCap(2, 9*second))
	s.wantDenied("usual", 6*second, newCap(3, 9*second))
	s.wantGranted("u2", "h", newCap(3, 9*second)) // already counted
}

func spendTwoWindowsOfOneScope(s *script) {
	short, long := newCap(1, 2*second), newCap(3, 9*second)
	s.wantGranted("u1", "h", short, long)
	s.wantDenied("usual", 2*second, short, long)
	s.Pass(2 * second)
	s.wantGranted("u2", "h", short, long)
	s.Pass(2 * second)
	s.wantGranted("u3", "h", short, long)
	s.Pass(2 * second)
	s.wantDenied("usual", 3*second, short, long)
	// Move u2 out of the short window but not the long one. The short cap then treats u2 as a new unit, and denies it
	// once u3 has been spent again.
	s.Pass(second)
	s.wantGranted("u3", "h", short)
	if d := s.mustSpend("u2", "h", short); d.Granted {
		s.Fatal("a unit that had left the shorter window was taken for one that counts in it")
	}
}

// The longer window determines how long units are kept, in either order of the caps.
func spendTwoWindowsInOneCall(s *script) {
	short, long := renameCap("a", newCap(1, second)), renameCap("a", newCap(1, 4*second))
	s.wantGranted("u1", "h", long, short)
	s.Pass(second)
	if d := s.mustSpend("u2", "h", long, short); d.Granted {
		s.Fatal("a unit was forgotten within the longer window")
	}
	s.wantDenied("a", 3*second, long)
	if d := s.mustSpend("u2", "h", short); !d.Granted {
		s.Fatal("a unit that has left the shorter window counts in it")
	}
}

func spendNoCaps(s *script) {
	s.wantGranted("u1", "h")
	s.mustRefund("u1", "h")
}

func spendConcurrently(s *script) {
	const n, most = 64, 5
	c, other := newCap(most, 90*second), renameCap("other", newCap(n, 90*second))
	var grants atomic.Int32
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() {
			d, err := s.Caps.Spend(s.Context(), strconv.Itoa(i), "h", []caps.Cap{other, c})
			if err != nil {
				s.Errorf("spend: %v", err)
			}
			if d.Granted {
				grants.Add(1)
			}
		})
	}
	all.Wait()
	if grants.Load() != most {
		s.Errorf("%d units were granted, want %d", grants.Load(), most)
	}
	s.spendExactlyRemaining(n-most, other)
}

func refundFreesTheUnit(s *script) {
	c := newCap(1, 9*second)
	s.wantGranted("u1", "h", c)
	s.mustRefund("u1", "h", c)
	s.mustRefund("u1", "h", c) // a retry frees nothing more
	s.spendExactlyRemaining(1, c)
}

func refundLastHolderFrees(s *script) {
	c := newCap(1, 9*second)
	s.wantGranted("u1", "phone 1", c)
	s.wantGranted("u1", "phone 2", c)
	s.mustRefund("u1", "phone 1", c)
	s.wantDenied("usual", 9*second, c)
	s.mustRefund("u1", "phone 2", c)
	s.spendExactlyRemaining(1, c)
}

// Refunding a unit's latest spend resets the unit's time to that of its previous spend.
func refundUndoesASpend(s *script) {
	c := newCap(1, 4*second)
	s.wantGranted("u1", "phone 1", c)
	s.Pass(second)
	s.wantGranted("u1", "phone 2", c)
	s.wantDenied("usual", 4*second, c)
	s.mustRefund("u1", "phone 2", c)
	s.wantDenied("usual", 3*second, c)
}

func refundUnknownUnitOrHolder(s *script) {
	c := newCap(1, 9*second)
	s.mustRefund("u1", "h", c) // refunding an absent unit does nothing
	s.wantGranted("u1", "h", c)
	s.mustRefund("u1", "other", c)
	s.mustRefund("u2", "h", c)
	s.mustRefund("u1", "h", renameCap("other", c))
	s.wantDenied("usual", 9*second, c)
}

func refundOnlyItsCaps(s *script) {
	a, b := renameCap("a", newCap(1, 9*second)), renameCap("b", newCap(1, 9*second))
	s.wantGranted("u1", "h", a, b)
	s.mustRefund("u1", "h", a)
	s.wantDenied("b", 9*second, a, b)
	s.spendExactlyRemaining(1, a)
}

func fillCountsFromItsTime(s *script) {
	c := newCap(1, 4*second)
	s.mustFill(c, "u1", "h", 3*second)
	s.wantDenied("usual", second, c)
	s.Pass(second)
	s.spendExactlyRemaining(1, c)
}

func fillBeyondTheLimit(s *script) {
	c := newCap(1, 9*second)
	s.mustFill(c, "u1", "h", 3*second)
	s.mustFill(c, "u2", "h", 2*second)
	s.mustFill(c, "u3", "h", second)
	s.wantDenied("usual", 8*second, c)
}

func fillGrantsNothing(s *script) { checkRebuildRace(s, newCap(2, time.Hour)) }

func fillGrantsNothingOnALargeCap(s *script) {
	c := newCap(2, time.Hour)
	c.Large = true
	checkRebuildRace(s, c)
}

// checkRebuildRace restores units whose senders have not checked the cap yet, as a rebuild on another node does. The
// cap has a limit of two and one real send, so only one of them may be granted.
func checkRebuildRace(s *script, c caps.Cap) {
	s.wantGranted("sent", "h", c)
	leased := []string{"oldest", "middle", "newest"}
	for i, unit := range leased {
		s.mustFill(c, unit, "h", time.Duration(len(leased)-1-i)*10*time.Minute)
	}
	for _, unit := range leased {
		if d := s.mustSpend(unit, "h", c); d.Granted || d.Denied != c.Name || d.After <= 0 {
			s.Fatalf("spend %s: got %+v, want it denied by the three other units", unit, d)
		}
	}
	s.mustRefund("oldest", "h", c)
	if d := s.mustSpend("newest", "h", c); d.Granted {
		s.Fatal("a unit was granted although the other units are at the limit")
	}
	s.mustRefund("newest", "h", c)
	s.wantGranted("middle", "h", c)
	s.spendExactlyRemaining(0, c)
}

func fillAnyOrder(s *script) {
	c := newCap(3, 9*second)
	s.mustFill(c, "u2", "h", 2*second)
	s.mustFill(c, "u1", "h", 3*second)
	s.mustFill(c, "u3", "h", second)
	s.wantDenied("usual", 6*second, c)
}

func fillIdempotent(s *script) {
	c := newCap(2, 9*second)
	at := time.Now().Add(-second)
	for range 3 {
		if err := s.Caps.Fill(s.Context(), c, "u1", "h", at); err != nil {
			s.Fatal(err)
		}
	}
	s.mustFill(c, "u1", "phone 2", second)
	s.spendExactlyRemaining(1, c)
}

func fillExpiredOrFuture(s *script) {
	c := newCap(2, 4*second)
	s.mustFill(c, "u1", "h", 4*second)
	s.mustFill(c, "u2", "h", 9*second)
	s.mustFill(c, "u3", "h", -9*second) // a future time, caused by clock skew, counts as now
	s.mustFill(c, "u4", "h", -9*second)
	s.wantDenied("usual", 4*second, c)
}

func fillNeverMovesBack(s *script) {
	c := newCap(1, 4*second)
	s.wantGranted("u1", "h", c)
	s.mustFill(c, "u1", "h", 3*second)
	s.mustFill(c, "u1", "phone 2", 3*second)
	s.wantDenied("usual", 4*second, c)
	// A unit that was recorded by Fill can be refunded.
	s.mustRefund("u1", "h", c)
	s.wantDenied("usual", second, c)
	s.mustRefund("u1", "phone 2", c)
	s.spendExactlyRemaining(1, c)
}

// Fill never moves a holder's spend to an earlier time.
func fillKeepsHoldersLaterTime(s *script) {
	c := newCap(1, 4*second)
	s.wantGranted("u1", "phone 1", c)
	s.wantGranted("u1", "phone 2", c)
	s.mustFill(c, "u1", "phone 1", 3*second)
	s.mustRefund("u1", "phone 2", c)
	s.wantDenied("usual", 4*second, c)
}

// FillAll has the same effect as separate Fill calls, with many counters, several holders, duplicates and any
// order.
func fillAllMatchesFill(s *script) {
	const scopes, units = 30, 10
	now := time.Now()
	var records []caps.Spent
	on := make([]caps.Cap, scopes)
	for i := range on {
		on[i] = renameCap(strconv.Itoa(i), newCap(units+1, 40*second))
		on[i].Slot = strconv.Itoa(i)
		for u := range units {
			// The second holder's later spend moves the unit's time forward.
			ago := time.Duration(units-u) * second
			records = append(records,
				caps.Spent{Cap: on[i], Unit: strconv.Itoa(u), Holder: "phone 1", At: now.Add(-ago)},
				caps.Spent{Cap: on[i], Unit: strconv.Itoa(u), Holder: "phone 2", At: now.Add(-ago + second/2)})
		}
	}
	for _, seed := range []uint64{1, 2} { // the second pass must change nothing
		rand.New(rand.NewPCG(seed, seed)).Shuffle(len(records), func(i, j int) { records[i], records[j] = records[j], records[i] })
		if err := s.Caps.FillAll(s.Context(), records); err != nil {
			s.Fatal(err)
		}
	}
	for _, c := range on {
		gone := time.Since(now)
		s.wantGranted("one more", "h", c)
		s.wantDenied(c.Name, 40*second-units*second+second/2-gone, c)
	}
}

func fillManyWithInvalidRecord(s *script) {
	good := newCap(1, 9*second)
	err := s.Caps.FillAll(s.Context(), []caps.Spent{
		{Cap: good, Unit: "u1", Holder: "h", At: time.Now()},
		{Cap: good, Unit: "u2", At: time.Now()},
	})
	if err == nil {
		s.Error("a record without a holder: got no error")
	}
	if err := s.Caps.FillAll(s.Context(), nil); err != nil {
		s.Errorf("no records: got %v", err)
	}
}

// callEveryMethod calls every method and returns their errors by name.
func (s *script) callEveryMethod(ctx context.Context, unit, holder string, c caps.Cap) map[string]error {
	_, spend := s.Caps.Spend(ctx, unit, holder, []caps.Cap{newCap(1, second), c})
	return map[string]error{
		"spend":    spend,
		"refund":   s.Caps.Refund(ctx, unit, holder, []caps.Cap{c}),
		"fill":     s.Caps.Fill(ctx, c, unit, holder, time.Now()),
		"fill all": s.Caps.FillAll(ctx, []caps.Spent{{Cap: c, Unit: unit, Holder: holder, At: time.Now()}}),
	}
}

func rejectsInvalidArguments(s *script) {
	good := newCap(1, 9*second)
	for _, f := range []struct {
		unit, holder string
		c            caps.Cap
	}{
		{"", "h", good},
		{"u", "", good},
		{"u", "h", caps.Cap{Name: "x", Slot: good.Slot, Limit: 1, Window: second}},
		{"u", "h", caps.Cap{Name: "x", Slot: good.Slot, Key: "k", Window: second}},
		{"u", "h", caps.Cap{Name: "x", Slot: good.Slot, Key: "k", Limit: 1}},
	} {
		for method, err := range s.callEveryMethod(s.Context(), f.unit, f.holder, f.c) {
			if err == nil {
				s.Errorf("%s %+v: got no error", method, f)
			}
		}
	}
	other := good
	other.Slot = "another"
	if _, err := s.Caps.Spend(s.Context(), "u", "h", []caps.Cap{good, other}); err == nil {
		s.Error("spend on caps of two slots: got no error")
	}
	if err := s.Caps.Refund(s.Context(), "u", "h", []caps.Cap{good, other}); err == nil {
		s.Error("refund of caps of two slots: got no error")
	}
	s.spendExactlyRemaining(1, good) // the invalid calls stored nothing
}

func rejectsCancelledContext(s *script) {
	ctx, cancel := context.WithCancel(s.Context())
	cancel()
	c := newCap(1, 9*second)
	for method, err := range s.callEveryMethod(ctx, "u", "h", c) {
		if !errors.Is(err, context.Canceled) {
			s.Errorf("%s: got %v, want %v", method, err, context.Canceled)
		}
	}
	s.spendExactlyRemaining(1, c)
}
