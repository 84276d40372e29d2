package flow

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

func lane(priority notifier.Priority) notifier.Lane {
	return notifier.Lane{Channel: notifier.ChannelEmail, Account: "main", Priority: priority}
}

func TestKeyOf_Flow(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, key string
		fanout    bool
		want      string
	}{
		{"single notification", "order-1", false, "/shop"},
		{"single notification with a slash in its key", "orders/1", false, "/shop"},
		{"member of a fan-out", "f_1/users/7", true, "f_1/shop"},
	} {
		d := notifier.Delivery{Lane: lane("bulk"), Terms: notifier.Terms{Fanout: c.fanout}}
		if got := KeyOf(&ledger.Intent{Tenant: "shop", Key: c.key}, &d); got.Name() != c.want || got.Lane != d.Lane {
			t.Errorf("%s: got %q in %v, want %q in %v", c.name, got.Name(), got.Lane, c.want, d.Lane)
		}
	}
}

func TestSublane_AndBase(t *testing.T) {
	t.Parallel()
	if got := (Key{Lane: lane("bulk")}).Sublane(3); got != lane("bulk/3") {
		t.Errorf("got the sub-lane %v, want bulk/3", got)
	}
	for _, stored := range []notifier.Priority{"bulk", "bulk/3"} {
		if got := Base(lane(stored)); got != lane("bulk") {
			t.Errorf("%s: got the base lane %v, want bulk", stored, got)
		}
	}
}

func TestShared_SpreadsFlowsOverEverySublane(t *testing.T) {
	t.Parallel()
	got, want := map[notifier.Lane]bool{}, map[notifier.Lane]bool{}
	for i := range 1000 {
		k := Key{Lane: lane("bulk"), Tenant: fmt.Sprint("t", i)}
		got[k.Shared()] = true
		want[k.Sublane(1+i%MaxSublanes)] = true
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestKeepEarliest(t *testing.T) {
	t.Parallel()
	due := map[notifier.Lane]time.Time{}
	KeepEarliest(due, lane("bulk"), time.Unix(2, 0))
	KeepEarliest(due, lane("bulk/1"), time.Unix(1, 0))
	KeepEarliest(due, lane("bulk/2"), time.Unix(3, 0))
	KeepEarliest(due, lane("high/1"), time.Unix(4, 0))
	want := map[notifier.Lane]time.Time{lane("bulk"): time.Unix(1, 0), lane("high"): time.Unix(4, 0)}
	if diff := cmp.Diff(want, due); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestTurnsWith(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name             string
		turns, due, want Turns
	}{
		{"first lease", nil, Turns{1, 2}, Turns{1, 2}},
		{"same sub-lanes", Turns{2, 1}, Turns{1, 2}, Turns{2, 1}},
		{"new sub-lane", Turns{2, 1}, Turns{1, 2, 3}, Turns{3, 2, 1}},
		{"sub-lane no longer due", Turns{2, 1}, Turns{1}, Turns{1}},
	} {
		turns, due := slices.Clone(c.turns), slices.Clone(c.due)
		if got := turns.With(due); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
		if !slices.Equal(turns, c.turns) || !slices.Equal(due, c.due) {
			t.Errorf("%s: the arguments were changed to %v and %v", c.name, turns, due)
		}
	}
}

func TestTurnsLease_FairShares(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name string
		// backlog is the number of due deliveries in each sub-lane, by ID.
		backlog []int
		limit   int
		// rounds lists the requests of each round as "ID:limit".
		rounds string
		next   Turns
	}{
		{"no sub-lanes", nil, 10, "", nil},
		{"no free slots", []int{5}, 0, "", Turns{0}},
		{"equal shares", []int{99, 99, 99}, 30, "[0:10 1:10 2:10]", Turns{0, 1, 2}},
		{"uneven limit", []int{99, 99, 99}, 31, "[0:11 1:11 2:9]", Turns{0, 1, 2}},
		{"limit of one", []int{99, 99, 99}, 1, "[0:1]", Turns{1, 2, 0}},
		{"shares below the minimum", []int{99, 99, 99}, 16, "[0:8 1:8]", Turns{2, 0, 1}},
		{"a small flow leaves its share to the others", []int{2, 99, 99}, 60, "[0:20 1:20 2:20] [1:9 2:9]", Turns{1, 2}},
		{"every flow runs out", []int{2, 3}, 60, "[0:30 1:30]", nil},
	} {
		var turns Turns
		for id := range c.backlog {
			turns = append(turns, int64(id))
		}
		var rounds []string
		next, err := turns.Lease(c.limit, func(round []Share) (leased int, _ error) {
			var requests []string
			for i, s := range round {
				requests = append(requests, fmt.Sprint(s.ID, ":", s.Limit))
				count := min(s.Limit, c.backlog[s.ID])
				c.backlog[s.ID] -= count
				round[i].More = count == s.Limit
				leased += count
			}
			rounds = append(rounds, fmt.Sprint(requests))
			return leased, nil
		})
		if got := strings.Join(rounds, " "); err != nil || got != c.rounds || !slices.Equal(next, c.next) {
			t.Errorf("%s: got %q, the order %v and %v; want %q and %v", c.name, got, next, err, c.rounds, c.next)
		}
	}
}

func TestTurnsLease_FailedRoundKeepsTheOrder(t *testing.T) {
	t.Parallel()
	failure := errors.New("connection lost")
	next, err := Turns{2, 1}.Lease(1, func([]Share) (int, error) { return 0, failure })
	if !errors.Is(err, failure) || !slices.Equal(next, Turns{2, 1}) {
		t.Errorf("got %v and %v, want [2 1] and %v", next, err, failure)
	}
}
