package demo

import (
	"context"
	"errors"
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
