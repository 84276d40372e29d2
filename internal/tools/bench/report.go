package bench

import (
	"encoding/json"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// baselineName identifies the baseline, a stateless proxy, in the JSON report.
const baselineName = "bare chain"

// label returns the name of a side for text output.
func label(side string) string {
	if side == baselineName {
		return "baseline"
	}
	return side
}

// Report holds the results of a run. Times are milliseconds, memory is bytes.
type Report struct {
	Go       string `json:"go"`
	CPUs     int    `json:"cpus"`
	InFlight int    `json:"in_flight"`
	// Shared says that the stores were Postgres and Redis.
	Shared     bool         `json:"shared,omitempty"`
	Throughput []Throughput `json:"throughput"`
	Processor  []Processor  `json:"processor,omitempty"`
	Parts      []Parts      `json:"server_parts,omitempty"`
	Stores     []Stores     `json:"stores,omitempty"`
	Batches    Batches      `json:"batches,omitzero"`
	Single     []Single     `json:"one_at_a_time"`
	Rate       int          `json:"rate"`
	Steady     []Steady     `json:"steady"`
	Memory     *Memory      `json:"memory,omitempty"`
	Soak       *Soak        `json:"soak,omitempty"`
	Check      Check        `json:"check"`
}

// Throughput is how many notifications a second a side accepts and sends.
type Throughput struct {
	Side      string    `json:"side"`
	PerSecond float64   `json:"per_second"`
	Rounds    []float64 `json:"rounds"`
	// Ratio is PerSecond divided by the baseline's.
	Ratio float64 `json:"ratio,omitempty"`
	// CPU is what the side's process runs for one, in microseconds.
	CPU float64 `json:"cpu_us,omitempty"`
}

// Stores is what one delivery costs in the shared stores.
type Stores struct {
	Side string `json:"side"`
	// Postgres is the processor time of all of the server, in microseconds; 0:
	// it does not run on this machine. WAL is what it logs, in bytes.
	Postgres   float64 `json:"postgres_us"`
	WAL        float64 `json:"wal_bytes"`
	RoundTrips float64 `json:"redis_round_trips"`
}

// Single is what one notification takes when nothing else is under way.
type Single struct {
	Side           string  `json:"side"`
	Sends          int     `json:"sends"`
	Latency        Latency `json:"ms"`
	CommitsPerSend float64 `json:"commits_per_send"`
}

// Steady is how long acceptance, and the way to the provider, take at a steady rate.
type Steady struct {
	Side   string  `json:"side"`
	Accept Latency `json:"accept_ms"`
	Wire   Latency `json:"wire_ms"`
}

// Memory is what the server holds while many deliveries wait.
type Memory struct {
	Pending         int     `json:"pending"`
	LoadedPerSecond float64 `json:"loaded_per_second"`
	RSS             float64 `json:"resident"`
	Peak            float64 `json:"peak"`
}

// Soak is what the server held while it was watched for long.
type Soak struct {
	Lasted    string    `json:"lasted"`
	Rate      int       `json:"rate"`
	First     float64   `json:"first"`
	Last      float64   `json:"last"`
	Most      float64   `json:"most"`
	PerMinute float64   `json:"per_minute"`
	Samples   []float64 `json:"samples"`
}

// Check is what was sent beside what took effect at the provider.
type Check struct {
	// Compared says that there was a provider's log to look at.
	Compared bool `json:"compared"`
	Accepted int  `json:"accepted"`
	Effects  int  `json:"effects"`
	Lost     int  `json:"lost"`
	Repeated int  `json:"repeated"`
}

// Latency is two percentiles, in milliseconds.
type Latency struct {
	P50 float64 `json:"p50"`
	P99 float64 `json:"p99"`
}

func latencyOf(all []time.Duration) Latency {
	if len(all) == 0 {
		return Latency{}
	}
	slices.Sort(all)
	// The smallest that is no less than so large a part of all.
	at := func(part float64) float64 {
		return float64(all[int(math.Ceil(part*float64(len(all))))-1]) / float64(time.Millisecond)
	}
	return Latency{P50: at(0.50), P99: at(0.99)}
}

// Median returns the middling value, or what is halfway between the two that are; 0:
// there is none.
func Median(all []float64) float64 {
	if len(all) == 0 {
		return 0
	}
	s := slices.Sorted(slices.Values(all))
	return (s[(len(s)-1)/2] + s[len(s)/2]) / 2
}

// ratioOf returns a / b, or 0 if b was not measured.
func ratioOf(a, b float64) float64 {
	if b == 0 {
		return 0
	}
	return a / b
}

// text writes the report for people.
func (r *Report) text(w io.Writer) error {
	t := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	row := func(format string, args ...any) { fmt.Fprintf(t, format+"\n", args...) }
	row("%s, %d CPUs, %d requests in flight", r.Go, r.CPUs, r.InFlight)
	if len(r.Processor) > 0 {
		row("The baseline is a proxy that forwards each request and stores nothing.")
	}
	if r.Batches.Size > 0 {
		row("Batches have %d notifications each, with %d in flight.", r.Batches.Size, r.Batches.InFlight)
	}
	row("\nthroughput\tmessages/s\tthis / baseline\trounds")
	for _, x := range slices.Concat(r.Throughput, r.Batches.Throughput) {
		ratio := ""
		if x.Ratio > 0 {
			ratio = fmt.Sprintf("%.2f", x.Ratio)
		}
		row("  %s\t%.0f\t%s\t%s", label(x.Side), x.PerSecond, ratio, strings.Trim(fmt.Sprintf("%.0f", x.Rounds), "[]"))
	}
	r.processorText(row)
	r.partsText(row)
	r.storesText(row)
	row("\nsequential latency until sent\tp50 ms\tp99 ms\tcommits per message")
	for _, x := range r.Single {
		commits := ""
		if x.CommitsPerSend > 0 {
			commits = fmt.Sprintf("%.2f", x.CommitsPerSend)
		}
		row("  %s\t%.2f\t%.2f\t%s", label(x.Side), x.Latency.P50, x.Latency.P99, commits)
	}
	row("\nlatency at %d requests/s\taccepted p50 ms\tp99 ms\tat provider p50 ms\tp99 ms", r.Rate)
	for _, x := range r.Steady {
		row("  %s\t%.2f\t%.2f\t%.2f\t%.2f", label(x.Side), x.Accept.P50, x.Accept.P99, x.Wire.P50, x.Wire.P99)
	}
	r.memoryText(row)
	r.Check.text(row)
	return t.Flush()
}

func (r *Report) storesText(row func(string, ...any)) {
	if len(r.Stores) == 0 {
		return
	}
	row("\ncost per delivery\tPostgres CPU µs\tWAL bytes\tRedis round trips")
	for _, x := range slices.Concat(r.Stores, r.Batches.Stores) {
		cpu := "not measured (remote)"
		if x.Postgres > 0 {
			cpu = fmt.Sprintf("%.0f", x.Postgres)
		}
		row("  %s\t%s\t%.0f\t%.2f", x.Side, cpu, x.WAL, x.RoundTrips)
	}
}

func (r *Report) memoryText(row func(string, ...any)) {
	if m := r.Memory; m != nil {
		row("\nmemory with %d deliveries pending (accepted at %.0f/s)\t", m.Pending, m.LoadedPerSecond)
		if m.RSS > 0 {
			row("  resident under load\t%.0f MB; peak %.0f MB", m.RSS/1e6, m.Peak/1e6)
		} else {
			row("  not available on this system")
		}
	}
	if s := r.Soak; s != nil {
		row("\nmemory over %s at %d requests/s\t", s.Lasted, s.Rate)
		row("  resident\t%.0f MB after warm-up, %.0f MB at the end, peak %.0f MB; %+.2f MB/min", s.First/1e6, s.Last/1e6, s.Most/1e6, s.PerMinute/1e6)
	}
}

func (c *Check) text(row func(string, ...any)) {
	if !c.Compared {
		row("\n%d accepted; provider log not checked (use -provider-log)", c.Accepted)
		return
	}
	row("\nprovider log: %d accepted, %d deliveries, %d lost, %d duplicated", c.Accepted, c.Effects, c.Lost, c.Repeated)
}

// Print writes the report, for people or for programs.
func (r *Report) Print(w io.Writer, asJSON bool) error {
	if asJSON {
		e := json.NewEncoder(w)
		e.SetIndent("", "  ")
		return e.Encode(r)
	}
	return r.text(w)
}
