package store

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"github.com/notifier/notifier/internal/storage/ledger"
)

const (
	// probeInterval is how often an idle ledger is probed. An embedded ledger is probed
	// less often, because it has no network to fail and each probe costs a disk sync.
	probeInterval         = time.Second
	embeddedProbeInterval = 5 * time.Second
	// probeGrace is how long a test write may be overdue before the ledger counts as unavailable.
	// It keeps one slow statement from being reported as an outage.
	probeGrace         = 2 * time.Second
	embeddedProbeGrace = 10 * time.Second
	// maxProbes limits concurrent test writes. If the first hangs, a second shows whether the
	// whole database is unresponsive or only one connection.
	maxProbes = 2
	// healthTick is how often Health.Run checks whether a probe is due.
	healthTick = 100 * time.Millisecond
)

var errNoResponse = errors.New("the ledger is not responding")

// Health tracks whether the ledger is writable. Every stored notification proves that it
// is. When there is no traffic, or a write fails, Health makes a test write (a probe).
type Health struct {
	// Failures is empty while the ledger is not writable, because that explains every failure.
	Failures Failures

	prober          ledger.Prober
	log             *slog.Logger
	interval, grace time.Duration

	// lastWrite and lastProbe are the times of the last successful write and the last test write, in nanoseconds
	// since epoch. epoch is an hour before startup, so zero means "long ago".
	epoch                time.Time
	lastWrite, lastProbe atomic.Int64
	// failing is set when a probe fails with an error other than a timeout.
	failing atomic.Bool
	// probeRequested is set by a failed write to trigger an immediate probe.
	probeRequested atomic.Bool
	probesInFlight atomic.Int64
}

// NewHealth returns a Health that reports the ledger as not writable until the first
// successful write or probe. embedded is true for a ledger inside this process.
func NewHealth(p ledger.Prober, embedded bool, log *slog.Logger) *Health {
	h := &Health{prober: p, log: log, interval: probeInterval, grace: probeGrace, epoch: time.Now().Add(-time.Hour)}
	h.Failures = Failures{log: log, streaks: map[task]streak{}, loggedAt: map[string]time.Time{}}
	if embedded {
		h.interval, h.grace = embeddedProbeInterval, embeddedProbeGrace
	}
	return h
}

// RecordAccept updates the ledger's health from the result of storing notifications. A failure
// may be caused by bad data, so it triggers a test write instead of marking the ledger as
// unavailable.
func (h *Health) RecordAccept(err error) {
	if err != nil {
		h.ProbeOnError(err)
		return
	}
	h.lastWrite.Store(int64(time.Since(h.epoch)))
	h.failing.Store(false)
}

// ProbeOnError schedules a probe if err is a database failure. It ignores nil and API errors.
func (h *Health) ProbeOnError(err error) {
	if err != nil && ErrorCode(err) == "" {
		h.probeRequested.Store(true)
	}
}

// Writable reports whether a write succeeded recently and no probe has failed since.
func (h *Health) Writable() bool {
	return !h.failing.Load() && time.Since(h.epoch)-time.Duration(h.lastWrite.Load()) <= h.interval+h.grace
}

func (h *Health) probeDue(now time.Time) bool {
	since := func(at *atomic.Int64) time.Duration { return now.Sub(h.epoch) - time.Duration(at.Load()) }
	switch h.probesInFlight.Load() {
	case 0:
		if h.probeRequested.Swap(false) {
			return true
		}
		if h.failing.Load() {
			return since(&h.lastProbe) >= probeInterval
		}
		return since(&h.lastWrite) >= h.interval && since(&h.lastProbe) >= probeInterval
	case maxProbes:
		return false
	default:
		return since(&h.lastProbe) >= probeInterval
	}
}

// Probe makes a test write and records the result. An error is retried once, because it
// may come from a stale pooled connection. A timeout is not recorded: Writable detects a
// hung ledger from the age of the last successful write.
func (h *Health) Probe(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	err := h.prober.Probe(ctx)
	if err != nil && !isTimeout(err) {
		err = h.prober.Probe(ctx)
	}
	switch {
	case err == nil:
		h.RecordAccept(nil)
	case ctx.Err() == nil && !isTimeout(err):
		h.failing.Store(true)
	}
	return err
}

func isTimeout(err error) bool {
	var netErr net.Error
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) ||
		errors.As(err, &netErr) && netErr.Timeout()
}

// Run probes the ledger as needed and logs changes in its health, until ctx is done.
func (h *Health) Run(ctx context.Context) {
	tick := time.Tick(healthTick)
	results := make(chan error, maxProbes)
	var lastErr error
	for writable := true; ; {
		select {
		case lastErr = <-results:
			h.probesInFlight.Add(-1)
		case <-tick:
		case <-ctx.Done():
			for h.probesInFlight.Load() > 0 {
				<-results
				h.probesInFlight.Add(-1)
			}
			return
		}
		if h.Writable() != writable {
			if writable = !writable; writable {
				h.log.Warn("ledger writable again")
			} else {
				h.log.Error("ledger not writable; notifications cannot be accepted", "err", cmp.Or(lastErr, errNoResponse))
			}
		}
		h.Failures.prune(!writable)
		if now := time.Now(); h.probeDue(now) {
			h.lastProbe.Store(int64(now.Sub(h.epoch)))
			h.probesInFlight.Add(1)
			go func() { results <- h.Probe(ctx) }()
		}
	}
}
