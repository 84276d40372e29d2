// Package bench benchmarks a server. It either starts one, with simulated providers and a
// baseline (a stateless proxy), or loads an existing one. Absolute figures depend on the machine;
// the ratio to the baseline is comparable. Finally it checks in the provider log that each
// notification was delivered exactly once.
package bench

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"runtime"
	"time"
)

// MaxInFlight is approximately how many concurrent requests a server admits.
const MaxInFlight = 1000

// Settings configure a benchmark.
type Settings struct {
	// Server is the URL of an existing server. If it is empty, the benchmark starts one. For an
	// existing server, Type is the notification type to send, and ProviderLog is the optional log
	// of its simulator.
	Server, Type, ProviderLog string
	// Ledger and Claims are the URLs of an empty Postgres database and an empty Redis for the
	// started server. By default it uses SQLite and memory.
	Ledger, Claims string
	// Key is the API key, if the server requires one.
	Key string

	// InFlight is the number of concurrent requests.
	InFlight int
	// Duration is the length of each measurement, per target.
	Duration time.Duration
	// Rate is the requests per second of the steady-rate measurement.
	Rate int
	// Order is one of OrderNames.
	Order string
	// Pending is the number of scheduled deliveries in the memory measurement. Zero skips it.
	Pending int
	// Soak is the length of the soak test, which runs at half of Rate. Zero skips it.
	Soak time.Duration

	// Profiles is an optional directory for the server's CPU profiles.
	Profiles string

	// Progress receives the name of each measurement. Working shows a status line until done is
	// called.
	Progress io.Writer
	Working  func(began time.Time, format string, args ...any) (done func())
}

// Run is the state of one benchmark.
type Run struct {
	*Settings
	env      *environment // nil with Settings.Server
	load     *loader
	http     *http.Client // for metrics and profiles
	baseline *target      // nil with Settings.Server
	orders   []*target
	// batched holds the targets that receive batch requests, one per order. It is empty for an existing server, which
	// may not support batches.
	batched []*target
	log     *effectLog // nil if there is no provider log
	// stores is nil unless the started server uses Postgres and Redis.
	stores *storeMeter
	// reading is the CPU time that the benchmark itself has spent measuring CPU usage.
	reading time.Duration
	report  Report
}

// Open starts the processes to measure. The caller must call Close.
func Open(ctx context.Context, s *Settings) (*Run, error) {
	b := &Run{Settings: s, load: newLoader(s.Key), http: &http.Client{
		Transport: &http.Transport{MaxIdleConnsPerHost: s.batchesInFlight()}, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
	b.report.Go, b.report.CPUs, b.report.InFlight = runtime.Version(), runtime.NumCPU(), s.InFlight
	if s.Server != "" {
		b.orders = []*target{{name: s.Type, base: s.Server, typ: s.Type}}
		if s.ProviderLog != "" {
			b.log = &effectLog{path: s.ProviderLog}
			return b, b.log.seekToEnd()
		}
		return b, nil
	}
	if s.Profiles != "" {
		if err := os.MkdirAll(s.Profiles, 0o755); err != nil {
			return nil, fmt.Errorf("create profile directory: %w", err)
		}
	}
	w, err := startEnvironment(ctx, s)
	if err != nil {
		return nil, err
	}
	if s.Ledger != "" {
		if b.stores, err = openStoreMeter(ctx, s.Ledger, s.Claims); err != nil {
			w.close()
			return nil, err
		}
		b.report.Shared = true
	}
	b.report.Batches = Batches{Size: batchSize, InFlight: s.batchesInFlight()}
	b.env, b.log = w, &effectLog{path: w.logPath()}
	b.baseline = &target{name: baselineName, base: w.baseline.URL, typ: sendFirst, bare: true, process: w.baseline}
	for _, o := range orders {
		if s.Order == bothOrders || s.Order == string(o.order) {
			b.orders = append(b.orders, &target{name: string(o.order), base: w.server.URL, typ: o.typ, process: w.server})
			b.batched = append(b.batched, &target{name: string(o.order) + "_batches", base: w.server.URL, typ: o.typ, batched: true, process: w.server})
		}
	}
	return b, nil
}

// Close stops the processes that Open started and removes their directory.
func (b *Run) Close() {
	b.load.conns.closeAll()
	b.http.CloseIdleConnections()
	b.stores.close()
	if b.env != nil {
		b.env.close()
	}
}

// targets returns the benchmark targets to compare, starting with the baseline.
func (b *Run) targets() []*target {
	if b.baseline == nil {
		return b.orders
	}
	return append([]*target{b.baseline}, b.orders...)
}

// Measure runs the measurements in sequence and stops at the first error.
func (b *Run) Measure(ctx context.Context) (*Report, error) {
	defer context.AfterFunc(ctx, b.load.conns.closeAll)()
	for _, step := range []struct {
		name string
		do   func(context.Context) error
		want bool
	}{
		{"throughput", b.measureThroughput, true},
		{"server CPU profile", b.profileComponents, b.env != nil},
		{"sequential latency", b.measureSequential, true},
		{"steady rate", b.measureSteadyRate, true},
		{"memory", b.measureMemory, b.Pending > 0},
		{"soak", b.measureSoak, b.Soak > 0},
		{"check", b.checkEffects, true},
	} {
		if !step.want {
			continue
		}
		fmt.Fprintf(b.Progress, "bench: %s…\n", step.name)
		if err := step.do(ctx); err != nil {
			return nil, fmt.Errorf("measure %s: %w", step.name, err)
		}
	}
	return &b.report, ctx.Err()
}
