//go:build compat

package upgrade

import (
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier/internal/engine/failing"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/storage/sqlite"
	"github.com/notifier/notifier/internal/storage/tally"
)

// quarter is the longer of the two intervals for which a ledger stores counts.
const quarter = 15 * time.Minute

// checkOutcomeCounts checks a ledger with counts of outcomes, per tenant and summed. The comments in its policies
// describe each type's deliveries.
func (o *opened) checkOutcomeCounts() {
	o.compareResponses(o.Responses)
	o.compareEvents("", o.Events)
	for name, body := range o.Requests {
		o.compareJSON("replay of "+name, o.IDs[name], o.sendNotification(http.StatusOK, body))
	}
	o.compareFailingTypes()

	o.sendToStoredAddress("healthy", "fx_healthy", sent)
	o.stop(o.T)
	o.awaitAddresses([]string{o.Addresses["healthy"]})

	// The new message adds one success to the twelve stored ones.
	o.compareOutcomeTotals(map[string]outcomeTotals{
		mainTenant:       {tally.OK: 13, tally.Failed: 8, tally.Routine: 8, tally.Late: 4, tally.LateRoutine: 7},
		"blog":           {tally.Failed: 1},
		tally.AllTenants: {tally.OK: 13, tally.Failed: 9, tally.Routine: 8, tally.Late: 4, tally.LateRoutine: 7},
	})
}

// renewTalliesSQL returns statements that move the statistics forward by the age of the recording, because they expire, and
// a type is reported as failing for only about a day. The rows pass through negative minutes, so that none collide.
func (r *recording) renewTalliesSQL() string {
	age := time.Since(time.Unix(r.Recorded, 0)).Truncate(quarter)
	return fmt.Sprintf(`UPDATE tally SET minute = -minute; UPDATE tally SET minute = %d - minute`, int(age.Minutes()))
}

var failingType = regexp.MustCompile(`(?m)^notifier_type_failing\{.*type="(\w+)"\} 1$`)

// compareFailingTypes checks that the server reports the same failing types as the release.
func (o *opened) compareFailingTypes() {
	o.awaitUnchanged(func() (changes []string) {
		_, metrics := o.sendRequest(o.T, "GET /metrics", "")
		var got []string
		for _, m := range failingType.FindAllStringSubmatch(metrics.(string), -1) {
			got = append(got, m[1])
		}
		if !slices.Equal(got, o.Failing) {
			changes = append(changes, fmt.Sprintf("got the failing types %v, want %v", got, o.Failing))
		}
		return changes
	})
	if response, body := o.sendRequest(o.T, "GET /statusz", ""); response.StatusCode != http.StatusFailedDependency {
		o.Errorf("GET /statusz: got %s, %v; want 424", response.Status, body)
	}
}

type outcomeTotals map[tally.Metric]int64

// compareOutcomeTotals checks each tenant's counts, by the minute and by the quarter. The server must have stopped.
func (o *opened) compareOutcomeTotals(byTenant map[string]outcomeTotals) {
	l := o.openTallies()
	for tenant, want := range byTenant {
		for _, step := range []time.Duration{time.Minute, quarter} {
			counts, err := l.Tallies(o.Context(), tally.Outcomes(tenant), time.Now().Add(-2*time.Hour), step)
			must(o.T, err)
			got := outcomeTotals{}
			for _, c := range counts {
				got[c.Metric] += c.Count
			}
			if !maps.Equal(got, want) {
				o.Errorf("outcomes of tenant %q in intervals of %s: got %v, want %v", tenant, step, got, want)
			}
		}
	}
}

func (o *opened) openTallies() failing.Tallier {
	if o.postgres {
		l, err := postgres.Open(o.Context(), o.ledger)
		must(o.T, err)
		o.Cleanup(l.Close)
		return l
	}
	l, err := sqlite.Open(o.Context(), strings.TrimPrefix(o.ledger, "sqlite:"))
	must(o.T, err)
	o.Cleanup(func() { must(o.T, l.Close()) })
	return l
}
