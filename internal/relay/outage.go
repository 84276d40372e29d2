package relay

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/notifier/notifier/client"
)

const (
	// outageGrace is how long an outage lasts before the relay reports it. It allows for a restart of the server.
	outageGrace = 30 * time.Second
	// probeInterval is the pause between probes during an outage.
	probeInterval = 3 * time.Second
	// probeTimeout is that of a batch, so that a server that is slow but usable ends the outage.
	probeTimeout = firstSendTimeout
)

// outages tracks the servers that are unreachable or reject the API key. A server is identified by its
// region, which is "" for the default server. Only a failed send begins an outage, so an idle relay detects none.
type outages struct {
	mu    sync.Mutex
	since map[string]time.Time
}

// begin starts an outage at the given time, unless the region already has one.
func (o *outages) begin(region string, at time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if _, ok := o.since[region]; ok {
		return
	}
	if o.since == nil {
		o.since = map[string]time.Time{}
	}
	o.since[region] = at
}

func (o *outages) end(region string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.since, region)
}

func (o *outages) listRegions() []string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Collect(maps.Keys(o.since))
}

// exceedGrace reports whether any outage has lasted for outageGrace.
func (o *outages) exceedGrace() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, since := range o.since {
		if time.Since(since) >= outageGrace {
			return true
		}
	}
	return false
}

// recordOutages begins or ends the outage of each region to which a batch was sent at sentAt.
func (r *Relay) recordOutages(messages []*message, sentAt time.Time) {
	reached := map[string]bool{}
	for _, m := range messages {
		region := m.home()
		if !slices.Contains(r.cfg.Regions, region) {
			region = ""
		}
		reached[region] = reached[region] || provesReachable(m.result.Err)
	}
	for region, ok := range reached {
		if ok {
			r.outages.end(region)
		} else {
			r.outages.begin(region, sentAt)
		}
	}
}

// provesReachable reports whether a message's result shows that the server responds and accepts the API key.
// An error that concerns only this message does.
func provesReachable(err error) bool {
	if err == nil || errors.Is(err, errBlocked) {
		return true
	}
	e, ok := errors.AsType[*client.Error](err)
	return ok && !e.WholeBatch
}

// probeOutages ends each outage once its server responds, until ctx ends. The relay cannot wait for its next
// batch, because another relay may forward the remaining records.
func (r *Relay) probeOutages(ctx context.Context) {
	for ; ctx.Err() == nil; sleep(ctx, probeInterval) {
		for _, region := range r.outages.listRegions() {
			probeCtx, cancel := context.WithTimeout(ctx, probeTimeout)
			if r.isReachable(probeCtx, region) {
				r.outages.end(region)
			}
			cancel()
		}
	}
}
