package demo

import (
	"context"
	"slices"
	"time"
)

const (
	trafficInterval = time.Second
	// trafficDuration limits the growth of the ledger, the provider log and the simulator's
	// memory in a demo that is left running.
	trafficDuration = 2 * time.Hour
	// incidentEvery is the number of intervals between incidents.
	incidentEvery = 8
)

// trafficStep sends a few requests. n is unique to the call, for use in keys and recipients.
type trafficStep func(ctx context.Context, n int) error

// runTraffic runs every step once, so that the dashboard has data immediately. It then runs
// the routine steps and the incidents in rotation, until ctx is cancelled or
// trafficDuration has passed. Only the first error is printed.
//
// Nothing is random, because an unlucky run of failures would show an outage on the dashboard.
func runTraffic(ctx context.Context, out *printer, routine, incidents []trafficStep) {
	n, reported := 0, false
	run := func(step trafficStep) {
		n++
		if err := step(ctx, n); err != nil && ctx.Err() == nil && !reported {
			reported = true
			out.printIndented(0, "A simulated request failed (further failures are not shown): "+err.Error())
		}
	}
	for _, step := range slices.Concat(incidents, routine) {
		run(step)
	}
	ticker := time.NewTicker(trafficInterval)
	defer ticker.Stop()
	for tick := 1; tick <= int(trafficDuration/trafficInterval); tick++ {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		run(routine[tick%len(routine)])
		if tick%incidentEvery == 0 {
			run(incidents[tick/incidentEvery%len(incidents)])
		}
	}
	out.printf("The simulated traffic has ended. The API, dashboard and lab are still running.")
}
