//go:build measure

package outages

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// TestOutageLosses measures a table in docs/development/benchmarks.md: the losses of one node in an hour of 500 responses.
func TestOutageLosses(t *testing.T) {
	for _, row := range []struct {
		traffic deliverytest.MessageStream
		// The limits on the losses if the live check fails with the sends, and if it passes.
		checkFails, checkPasses int
	}{
		{deliverytest.SendAt("reminder", 0, 1000), 85, 125},
		{deliverytest.SendEvery("reminder", 10*time.Second, 0, time.Hour), 2, 30},
		{deliverytest.SendEvery("reminder", time.Minute, 0, time.Hour), 1, 22},
		{deliverytest.SendEvery("reminder", 5*time.Minute, 0, time.Hour), 1, 12},
		{deliverytest.SendEvery("urgent", time.Minute, 0, time.Hour), 7, 60},
		{deliverytest.SendAt("alert", 0, 60), 0, 6},
		{deliverytest.SendEvery("alert", time.Minute, 0, time.Hour), 0, 0},
	} {
		measure := func(name string, check func(channels.Result) channels.Result, want deliverytest.ArrivalLimits) {
			s := row.traffic
			tc := deliverytest.QuietCase{
				QuietOutage: deliverytest.QuietOutage{Check: check,
					Phases: deliverytest.FailFor(time.Hour, deliverytest.Result500), Traffic: []deliverytest.MessageStream{s}},
				Want: map[string]deliverytest.ArrivalLimits{s.Name: want},
			}
			t.Run(fmt.Sprintf("%d %s every %s/%s", s.Count, s.Name, s.Every, name), func(t *testing.T) { synctest.Test(t, tc.Run) })
		}
		measure("check fails", deliverytest.FailsWithSends, deliverytest.ArrivalLimits{Lost: row.checkFails, Delay: 2 * time.Minute})
		measure("check passes", deliverytest.AlwaysReturns(deliverytest.CheckPassed), deliverytest.ArrivalLimits{Lost: row.checkPasses, Delay: 2 * time.Hour})
	}
}

// TestOutageLosses_Partial measures a table in docs/development/benchmarks.md: the mean losses of six messages a minute,
// in an hour in which a share of all requests gets a 500.
func TestOutageLosses_Partial(t *testing.T) {
	const runs = 5
	for _, row := range []struct {
		percent int
		// The limits on the mean losses.
		claimFirst, withBackup, sendFirst, threeNodes, code float64
	}{
		{10, 45, 40, 3, 3, 3},
		{25, 110, 75, 4, 6, 12},
		{50, 200, 75, 6, 20, 60},
		{75, 280, 45, 25, 50, 200},
	} {
		measure := func(name, typ string, setup deliverytest.QuietOutage, limit float64) {
			t.Run(fmt.Sprintf("%d%%/%s", row.percent, name), func(t *testing.T) {
				var losses []int
				var total int
				for seed := range uint64(runs) {
					lost := countPartialOutageLosses(t, typ, row.percent, setup, seed)
					losses = append(losses, lost)
					total += lost
				}
				mean := float64(total) / runs
				t.Logf("%s: %.0f of 360 lost, the mean of %v", t.Name(), mean, losses)
				if mean > limit {
					t.Errorf("got %.0f losses, want at most %.0f", mean, limit)
				}
			})
		}
		measure("claim_first", "reminder", deliverytest.QuietOutage{}, row.claimFirst)
		measure("claim_first with a backup", "reminder", deliverytest.QuietOutage{HasBackup: true}, row.withBackup)
		measure("send_first", "alert", deliverytest.QuietOutage{}, row.sendFirst)
		measure("send_first on three nodes", "alert", deliverytest.QuietOutage{Nodes: 3, Spread: true}, row.threeNodes)
		measure("login codes", "code", deliverytest.QuietOutage{}, row.code)
	}
}

func countPartialOutageLosses(t *testing.T, typ string, percent int, o deliverytest.QuietOutage, seed uint64) (lost int) {
	random := rand.New(rand.NewPCG(seed, 2))
	failsAtRandom := func(send channels.Result) channels.Result {
		if random.IntN(100) < percent {
			return send
		}
		return deliverytest.CheckPassed
	}
	o.Check = failsAtRandom
	o.Phases = []deliverytest.FaultPhase{{Until: time.Hour, Result: deliverytest.Result500, Percent: percent}}
	o.Traffic = []deliverytest.MessageStream{deliverytest.SendEvery(typ, 10*time.Second, 0, time.Hour)}
	o.Seed = seed
	synctest.Test(t, func(t *testing.T) {
		r := deliverytest.StartQuietRun(t, o)
		r.Play()
		got := r.CountArrivals()[typ]
		if limit := o.AllowedRequests(typ); got.MostRequests > limit {
			t.Errorf("a message had %d requests, want at most %d", got.MostRequests, limit)
		}
		lost = got.Lost
	})
	return lost
}
