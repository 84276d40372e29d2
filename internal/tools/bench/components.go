package bench

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/google/pprof/profile"
)

const module = "github.com/notifier/notifier/"

// The components of the server's CPU time. A sample belongs to the innermost stack frame that
// matches a component, so time in the standard library, the kernel and the allocator counts toward
// the caller.
const (
	partAPI       = "HTTP server and API"
	partEngine    = "engine"
	partLedger    = "ledger"
	partRedis     = "Redis client"
	partPush      = "HTTP/2 client and channel"
	partGarbage   = "garbage collection"
	partScheduler = "goroutines"
	partRest      = "rest"
)

var parts = []struct {
	name string
	of   []string
}{
	{partAPI, []string{module + "internal/ingress/api", module + "internal/ingress/calls", module + "internal/engine/request", module + "internal/ingress/strictjson"}},
	{partEngine, []string{module + "delivery", module + "internal/engine", module + "claims", module + "caps"}},
	{partLedger, []string{module + "internal/storage", "github.com/jackc/pgx"}},
	{partRedis, []string{module + "redisscript", "github.com/redis/go-redis"}},
	{partPush, []string{module + "channels", module + "internal/provider/streams", "golang.org/x/net/http2"}},
	{partGarbage, []string{"runtime.gcBgMarkWorker", "runtime.gcAssistAlloc", "runtime.gcStart", "runtime.gcMarkTermination", "runtime.bgsweep", "runtime.bgscavenge", "runtime.deductSweepCredit"}},
	// Scheduling, network polling and stack growth.
	{partScheduler, []string{"runtime.mcall", "runtime.mstart", "runtime.newstack", "runtime.goschedImpl", "runtime.newproc"}},
	{partRest, nil},
}

// profileComponents attributes the server's CPU time to components. It uses a separate run, so the
// profiler's overhead affects no other figure.
func (b *Run) profileComponents(ctx context.Context) error {
	targets := b.orders
	if b.Profiles != "" {
		targets = slices.Concat(targets, b.batched)
	}
	for _, s := range targets {
		done := b.Working(time.Now(), "bench: %s, for %s", s.name, b.Duration)
		text, err := b.profileUnderLoad(ctx, s)
		done()
		if err != nil {
			return err
		}
		if b.Profiles != "" {
			if err := os.WriteFile(filepath.Join(b.Profiles, s.name+".pprof"), text, 0o600); err != nil {
				return fmt.Errorf("save profile: %w", err)
			}
		}
		if s.batched {
			continue // save this target's profile without analyzing it
		}
		p, err := profile.ParseData(text)
		if err != nil {
			return fmt.Errorf("read the profile: %w", err)
		}
		i := slices.IndexFunc(b.report.Processor, func(p Processor) bool { return p.Side == s.name })
		b.report.Parts = append(b.report.Parts, splitCPUTime(s.name, p, b.report.Processor[i].Server))
	}
	return nil
}

func (b *Run) profileUnderLoad(ctx context.Context, s *target) ([]byte, error) {
	before, err := b.readCounters(ctx, s)
	if err != nil {
		return nil, err
	}
	loaded := make(chan error, 1)
	go func() {
		_, err := b.saturate(ctx, s, before.sent, time.Now().Add(b.Duration))
		loaded <- err
	}()
	text, err := b.fetchProfile(ctx, s.process.Printed(profilePrefix), b.Duration)
	if failed := <-loaded; failed != nil {
		return nil, failed
	}
	return text, err
}

// splitCPUTime divides the CPU time per message among the components, in proportion to their
// samples.
func splitCPUTime(target string, p *profile.Profile, each float64) Parts {
	r, times := Parts{Side: target}, map[string]int{}
	for _, s := range p.Sample {
		times[componentOf(s)] += int(s.Value[0])
		r.Samples += int(s.Value[0])
	}
	for _, part := range parts {
		r.Parts = append(r.Parts, Part{part.name, each * float64(times[part.name]) / float64(max(1, r.Samples))})
	}
	return r
}

func componentOf(s *profile.Sample) string {
	server := false
	for _, at := range s.Location { // innermost first
		for _, line := range at.Line {
			name := line.Function.Name
			for _, part := range parts {
				if slices.ContainsFunc(part.of, func(of string) bool { return belongsTo(name, of) }) {
					return part.name
				}
			}
			server = server || belongsTo(name, "net/http")
		}
	}
	if server { // HTTP client calls would have matched a channel above
		return partAPI
	}
	return partRest
}

// belongsTo reports whether function is the named function, or is in the named package or one of
// its subpackages.
func belongsTo(function, of string) bool {
	rest, ok := strings.CutPrefix(function, of)
	return ok && (rest == "" || rest[0] == '.' || rest[0] == '/')
}
