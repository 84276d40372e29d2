package demo

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
)

func TestRunTraffic_EndsAndReportsOneError(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		calls := 0
		failing := []trafficStep{func(context.Context, int) error {
			calls++
			return errors.New("unreachable")
		}}
		var out strings.Builder
		runTraffic(t.Context(), &printer{w: &out}, failing, failing)
		const ticks = int(trafficDuration / trafficInterval)
		if want := 2 + ticks + ticks/incidentEvery; calls != want {
			t.Errorf("ran %d steps, want %d", calls, want)
		}
		if got := out.String(); strings.Count(got, "unreachable") != 1 || !strings.Contains(got, "traffic has ended") {
			t.Errorf("want one error and the end of the traffic, got:\n%s", got)
		}
	})
}

// One run of the demo stands for all runs only if nothing in it is random.
func TestTraffic_IsDeterministic(t *testing.T) {
	t.Parallel()
	for _, f := range (shop{}).faults() {
		if f.Probability != 0 {
			t.Errorf("the fault for %s is random", f.Address)
		}
	}
	synctest.Test(t, func(t *testing.T) {
		record := func() (order []int) {
			var steps []trafficStep
			for i := range 3 {
				steps = append(steps, func(context.Context, int) error {
					order = append(order, i)
					return nil
				})
			}
			runTraffic(t.Context(), &printer{w: new(strings.Builder)}, steps, steps)
			return order
		}
		first := record()
		if !slices.Equal(first, record()) {
			t.Error("two runs chose different steps")
		}
	})
}
