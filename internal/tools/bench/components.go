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

// The parts of the server's processor time. A moment belongs to the innermost function
// on the stack that is in one of these lists, by package or by name. So what a part has
// done for it by the standard library, by the kernel or by the allocator counts as its
// own: JSON that the API reads is the API's.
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
	{partAPI, []string{module + "api", module + "internal/ingress/calls", module + "internal/request", module + "internal/ingress/strictjson"}},
	{partEngine, []string{module + "delivery", module + "internal/engine", module + "claims", module + "caps"}},
	{partLedger, []string{module + "ledger", "github.com/jackc/pgx"}},
	{partRedis, []string{module + "redisscript", "github.com/redis/go-redis"}},
	{partPush, []string{module + "channels", module + "internal/provider/streams", "golang.org/x/net/http2"}},
	{partGarbage, []string{"runtime.gcBgMarkWorker", "runtime.gcAssistAlloc", "runtime.gcStart", "runtime.gcMarkTermination", "runtime.bgsweep", "runtime.bgscavenge", "runtime.deductSweepCredit"}},
	// Taking turns, waiting for the network, and stacks that grow.
	{partScheduler, []string{"runtime.mcall", "runtime.mstart", "runtime.newstack", "runtime.goschedImpl", "runtime.newproc"}},
	{partRest, nil},
}

// serverParts reads where the server spends its time, from a profile that is taken
// under a load of its own: what that costs is in no other figure.
func (b *Run) serverParts(ctx context.Context) error {
	sides := b.orders
	if b.Profiles != "" {
		sides = slices.Concat(sides, b.batched)
	}
	for _, s := range sides {
		done := b.Working(time.Now(), "bench: %s, for %s", s.name, b.Duration)
		text, err := b.profiled(ctx, s)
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
			continue // its profile is only saved
		}
		p, err := profile.ParseData(text)
		if err != nil {
			return fmt.Errorf("read the profile: %w", err)
		}
		i := slices.IndexFunc(b.report.Processor, func(p Processor) bool { return p.Side == s.name })
		b.report.Parts = append(b.report.Parts, partsOf(s.name, p, b.report.Processor[i].Server))
	}
	return nil
}

func (b *Run) profiled(ctx context.Context, s *side) ([]byte, error) {
	before, err := b.counters(ctx, s)
	if err != nil {
		return nil, err
	}
	loaded := make(chan error, 1)
	go func() {
		_, err := b.loaded(ctx, s, before.sent, time.Now().Add(b.Duration))
		loaded <- err
	}()
	text, err := b.askProfile(ctx, s.process.Printed(profiled), b.Duration)
	if failed := <-loaded; failed != nil {
		return nil, failed
	}
	return text, err
}

// partsOf shares out what the server takes for one message, by how often the profile
// met each part.
func partsOf(side string, p *profile.Profile, each float64) Parts {
	r, times := Parts{Side: side}, map[string]int{}
	for _, s := range p.Sample {
		times[partOf(s)] += int(s.Value[0])
		r.Samples += int(s.Value[0])
	}
	for _, part := range parts {
		r.Parts = append(r.Parts, Part{part.name, each * float64(times[part.name]) / float64(max(1, r.Samples))})
	}
	return r
}

// partOf is the part of one sample.
func partOf(s *profile.Sample) string {
	server := false
	for _, at := range s.Location { // the innermost first
		for _, line := range at.Line {
			name := line.Function.Name
			for _, part := range parts {
				if slices.ContainsFunc(part.of, func(of string) bool { return within(name, of) }) {
					return part.name
				}
			}
			server = server || within(name, "net/http")
		}
	}
	if server { // a client's calls come from a channel
		return partAPI
	}
	return partRest
}

// within reports whether a function is the one that is named, or in the package or one
// below it.
func within(function, of string) bool {
	rest, ok := strings.CutPrefix(function, of)
	return ok && (rest == "" || rest[0] == '.' || rest[0] == '/')
}
