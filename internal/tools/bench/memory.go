package bench

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/procfs"
)

// measureMemory measures the server's memory at the steady rate while many deliveries are scheduled. It restarts the
// server first, to discard the in-memory claims left by earlier measurements.
func (b *Run) measureMemory(ctx context.Context) error {
	if err := b.restartServer(ctx); err != nil {
		return err
	}
	s := b.orders[0]
	later := fmt.Sprintf(`, "send_at": %q`, time.Now().Add(24*time.Hour).UTC().Format(time.RFC3339))
	start := time.Now()
	_, err := b.load.runClosedLoop(ctx, b.InFlight, func() bool { return b.load.scheduled.Load() < int64(b.Pending) },
		func(ctx context.Context) error {
			// Scheduled notifications never reach the provider, so give them numbers that no probe uses.
			n := 1<<40 + int(b.load.scheduled.Add(1))
			_, err := b.load.post(ctx, s, b.load.token(n), strconv.Itoa(n), later)
			return err
		})
	if err != nil {
		return err
	}
	pending := int(b.load.scheduled.Load())
	m := &Memory{Pending: pending, LoadedPerSecond: float64(pending) / time.Since(start).Seconds()}
	b.report.Memory = m
	samples, err := b.sampleMemory(ctx, b.Duration/10, b.Rate, b.Duration)
	if err != nil {
		return err
	}
	if len(samples) == 0 {
		return nil
	}
	m.RSS = slices.Max(samples)
	status, err := b.serverStatus()
	m.Peak = float64(status.VmHWM)
	return err
}

func (b *Run) restartServer(ctx context.Context) error {
	b.env.server.Stop()
	if err := b.env.startServer(ctx); err != nil {
		return err
	}
	for _, s := range b.orders {
		s.base, s.process = b.env.server.URL, b.env.server
	}
	return nil
}

// measureSoak samples memory during a long run at half the rate.
func (b *Run) measureSoak(ctx context.Context) error {
	every := min(10*time.Second, b.Soak/6)
	samples, err := b.sampleMemory(ctx, every, max(1, b.Rate/2), b.Soak)
	if err != nil {
		return err
	}
	r := &Soak{Lasted: b.Soak.String(), Rate: max(1, b.Rate/2), Samples: samples}
	if n := len(samples); n > 2 {
		// Skip the first third, in which claims, caps and caches fill up.
		r.First, r.Last, r.Most = samples[n/3], samples[n-1], slices.Max(samples)
		r.PerMinute = slope(samples[n/3:]) * float64(time.Minute) / float64(every)
	}
	b.report.Soak = r
	return nil
}

// sampleMemory loads the server at a fixed rate and returns periodic samples of its resident
// memory. There are no samples on a system without /proc.
func (b *Run) sampleMemory(ctx context.Context, every time.Duration, rate int, lasts time.Duration) ([]float64, error) {
	s := b.orders[0]
	before, err := b.readCounters(ctx, s)
	if err != nil {
		return nil, err
	}
	defer b.Working(time.Now(), "bench: %s, for %s", s.name, lasts)()
	from := b.load.countProbes()
	loaded := make(chan error, 1)
	go func() { loaded <- b.load.runOpenLoop(ctx, s, rate, lasts) }()
	var samples []float64
	tick := time.NewTicker(every)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			status, err := b.serverStatus()
			if err != nil {
				return nil, err
			}
			if status.VmRSS > 0 {
				samples = append(samples, float64(status.VmRSS))
			}
		case err := <-loaded:
			if err != nil {
				return nil, err
			}
			return samples, b.awaitSent(ctx, s, before.sent+float64(b.load.countProbes()-from))
		}
	}
}

// serverStatus returns the status of the server process, or zero on a system without /proc.
func (b *Run) serverStatus() (status procfs.ProcStatus, err error) {
	server := b.env.server
	p, err := procfs.NewProc(server.Pid)
	if err == nil {
		status, err = p.NewStatus()
	}
	if errors.Is(err, fs.ErrNotExist) {
		select {
		case <-server.Exited():
			return status, server.Failed()
		default:
			return status, nil
		}
	}
	if err != nil {
		return status, fmt.Errorf("read the memory of %s: %w", server.Name, err)
	}
	return status, nil
}

// slope returns the least-squares growth per sample.
func slope(y []float64) float64 {
	n := float64(len(y))
	var sx, sy, sxx, sxy float64
	for i, v := range y {
		x := float64(i)
		sx, sy, sxx, sxy = sx+x, sy+v, sxx+x*x, sxy+x*v
	}
	if d := n*sxx - sx*sx; d != 0 {
		return (n*sxy - sx*sy) / d
	}
	return 0
}
