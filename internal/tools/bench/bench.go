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

// MaxInFlight is about the number of requests that a server takes in at once.
const MaxInFlight = 1000

// Settings say what is measured, and for how long.
type Settings struct {
	// Server is the URL of the server to load; empty: one is started. Type is what to
	// send to a server that is named, and ProviderLog the log of its simulated
	// providers, if that is to be checked.
	Server, Type, ProviderLog string
	// Ledger and Claims are the URLs of an empty Postgres database and an empty Redis
	// for the server that is started; empty: it has its own on disk and in memory.
	Ledger, Claims string
	// Key is the API key to show the server; empty: none.
	Key string

	// InFlight is how many requests are under way at once.
	InFlight int
	// Duration is how long each measurement lasts on each side.
	Duration time.Duration
	// Rate is how many requests a second the measurement at a steady rate makes.
	Rate int
	// Order is one of OrderNames.
	Order string
	// Pending is how many deliveries wait for a later time while memory is measured;
	// 0: it is not.
	Pending int
	// Soak is how long half the rate goes on while memory is watched; 0: not at all.
	Soak time.Duration

	// Profiles is a folder to keep the server's CPU profiles in, as go tool pprof reads
	// them; empty: they are not kept.
	Profiles string

	// Progress is told which measurement begins. Working says what has been under way
	// since a time, until done is called.
	Progress io.Writer
	Working  func(began time.Time, format string, args ...any) (done func())
}

// Run is one run: its sides, what was sent to them, and the report.
type Run struct {
	*Settings
	world  *world // nil with a server that is named
	load   *loader
	http   *http.Client // for metrics and profiles
	chain  *side        // nil with a server that is named
	orders []*side
	// batched has one side per order, unless the server is named: it may not support batches.
	batched []*side
	log     *effectLog // nil: there is no log to look at
	// stores measures the Postgres and Redis that the server was started over; nil: none.
	stores *meter
	// reading is the processor time that went into reading processor times.
	reading time.Duration
	report  Report
}

// Open starts what is to be measured. Close ends it.
func Open(ctx context.Context, s *Settings) (*Run, error) {
	b := &Run{Settings: s, load: newLoader(s.Key), http: &http.Client{
		Transport: &http.Transport{MaxIdleConnsPerHost: s.batchesInFlight()}, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
	b.report.Go, b.report.CPUs, b.report.InFlight = runtime.Version(), runtime.NumCPU(), s.InFlight
	if s.Server != "" {
		b.orders = []*side{{name: s.Type, base: s.Server, typ: s.Type}}
		if s.ProviderLog != "" {
			b.log = &effectLog{path: s.ProviderLog}
			return b, b.log.skip()
		}
		return b, nil
	}
	if s.Profiles != "" {
		if err := os.MkdirAll(s.Profiles, 0o755); err != nil {
			return nil, fmt.Errorf("create profile directory: %w", err)
		}
	}
	w, err := startWorld(ctx, s)
	if err != nil {
		return nil, err
	}
	if s.Ledger != "" {
		if b.stores, err = openMeter(ctx, s.Ledger, s.Claims); err != nil {
			w.close()
			return nil, err
		}
		b.report.Shared = true
	}
	b.report.Batches = Batches{Size: batchSize, InFlight: s.batchesInFlight()}
	b.world, b.log = w, &effectLog{path: w.log()}
	b.chain = &side{name: baselineName, base: w.chain.URL, typ: sendFirst, bare: true, process: w.chain}
	for _, o := range orders {
		if s.Order == bothOrders || s.Order == string(o.order) {
			b.orders = append(b.orders, &side{name: string(o.order), base: w.server.URL, typ: o.typ, process: w.server})
			b.batched = append(b.batched, &side{name: string(o.order) + "_batches", base: w.server.URL, typ: o.typ, batched: true, process: w.server})
		}
	}
	return b, nil
}

// Close ends the processes that Open started, and removes their folder.
func (b *Run) Close() {
	b.load.conns.end()
	b.http.CloseIdleConnections()
	b.stores.close()
	if b.world != nil {
		b.world.close()
	}
}

// sides is everything that is compared, the bare chain first.
func (b *Run) sides() []*side {
	if b.chain == nil {
		return b.orders
	}
	return append([]*side{b.chain}, b.orders...)
}

// Measure takes the measurements one after the other. A failure that leaves the
// figures without meaning ends it.
func (b *Run) Measure(ctx context.Context) (*Report, error) {
	defer context.AfterFunc(ctx, b.load.conns.end)()
	for _, step := range []struct {
		name string
		do   func(context.Context) error
		want bool
	}{
		{"throughput", b.throughput, true},
		{"server CPU profile", b.serverParts, b.world != nil},
		{"sequential latency", b.single, true},
		{"steady rate", b.steady, true},
		{"memory", b.memory, b.Pending > 0},
		{"soak", b.soakRun, b.Soak > 0},
		{"check", b.check, true},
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
