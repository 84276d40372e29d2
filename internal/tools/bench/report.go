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

// displayName returns a target's name for text output.
func displayName(target string) string {
	if target == baselineName {
		return "baseline"
	}
	return target
}

// Report holds the results of a run. Times are milliseconds, memory is bytes.
type Report struct {
	Go       string `json:"go"`
	CPUs     int    `json:"cpus"`
	InFlight int    `json:"in_flight"`
	// Shared is true if the server used Postgres and Redis.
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

// Throughput is the rate at which a target accepts and sends notifications.
type Throughput struct {
	Side      string    `json:"side"`
	PerSecond float64   `json:"per_second"`
	Rounds    []float64 `json:"rounds"`
	// Ratio is PerSecond divided by the baseline's.
	Ratio float64 `json:"ratio,omitempty"`
	// CPU is the server's CPU time per notification, in microseconds.
	CPU float64 `json:"cpu_us,omitempty"`
}

// Stores is the cost of one delivery in Postgres and Redis.
type Stores struct {
	Side string `json:"side"`
	// Postgres is the CPU time of all Postgres processes in microseconds, or zero if Postgres is remote. WAL is in
	// bytes.
	Postgres   float64 `json:"postgres_us"`
	WAL        float64 `json:"wal_bytes"`
	RoundTrips float64 `json:"redis_round_trips"`
}

// Single is the latency of one notification on an otherwise idle server.
type Single struct {
	Side           string  `json:"side"`
	Sends          int     `json:"sends"`
	Latency        Latency `json:"ms"`
	CommitsPerSend float64 `json:"commits_per_send"`
}

// Steady is the latency to acceptance and to the provider at a fixed rate.
type Steady struct {
	Side   string  `json:"side"`
	Accept Latency `json:"accept_ms"`
	Wire   Latency `json:"wire_ms"`
}

// Memory is the server's memory use while many deliveries are scheduled.
type Memory struct {
	Pending         int     `json:"pending"`
	LoadedPerSecond float64 `json:"loaded_per_second"`
	RSS             float64 `json:"resident"`
	Peak            float64 `json:"peak"`
}

// Soak is the server's memory use over a long run.
type Soak struct {
	Lasted    string    `json:"lasted"`
	Rate      int       `json:"rate"`
	First     float64   `json:"first"`
	Last      float64   `json:"last"`
	Most      float64   `json:"most"`
	PerMinute float64   `json:"per_minute"`
	Samples   []float64 `json:"samples"`
}

// Check compares the accepted notifications with the provider log.
type Check struct {
	// Compared is false if there was no provider log.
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

func percentiles(all []time.Duration) Latency {
	if len(all) == 0 {
		return Latency{}
	}
	slices.Sort(all)
	// Nearest-rank percentile.
	at := func(part float64) float64 {
		return float64(all[int(math.Ceil(part*float64(len(all))))-1]) / float64(time.Millisecond)
	}
	return Latency{P50: at(0.50), P99: at(0.99)}
}

// Median returns the median, or 0 for an empty slice.
func Median(all []float64) float64 {
	if len(all) == 0 {
		return 0
	}
	s := slices.Sorted(slices.Values(all))
	return (s[(len(s)-1)/2] + s[len(s)/2]) / 2
}

// divideOrZero returns a / b, or 0 if b was not measured.
func divideOrZero(a, b float64) float64 {
	if b == 0 {
		return 0
	}
	return a / b
}

func (r *Report) writeText(w io.Writer) error {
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
		row("  %s\t%.0f\t%s\t%s", displayName(x.Side), x.PerSecond, ratio, strings.Trim(fmt.Sprintf("%.0f", x.Rounds), "[]"))
	}
	r.writeCPUTable(row)
	r.writeComponentTable(row)
	r.writeStoreTable(row)
	row("\nsequential latency until sent\tp50 ms\tp99 ms\tcommits per message")
	for _, x := range r.Single {
		commits := ""
		if x.CommitsPerSend > 0 {
			commits = fmt.Sprintf("%.2f", x.CommitsPerSend)
		}
		row("  %s\t%.2f\t%.2f\t%s", displayName(x.Side), x.Latency.P50, x.Latency.P99, commits)
	}
	row("\nlatency at %d requests/s\taccepted p50 ms\tp99 ms\tat provider p50 ms\tp99 ms", r.Rate)
	for _, x := range r.Steady {
		row("  %s\t%.2f\t%.2f\t%.2f\t%.2f", displayName(x.Side), x.Accept.P50, x.Accept.P99, x.Wire.P50, x.Wire.P99)
	}
	r.writeMemoryTable(row)
	r.Check.writeText(row)
	return t.Flush()
}

func (r *Report) writeStoreTable(row func(string, ...any)) {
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

func (r *Report) writeMemoryTable(row func(string, ...any)) {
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

func (c *Check) writeText(row func(string, ...any)) {
	if !c.Compared {
		row("\n%d accepted; provider log not checked (use -provider-log)", c.Accepted)
		return
	}
	row("\nprovider log: %d accepted, %d deliveries, %d lost, %d duplicated", c.Accepted, c.Effects, c.Lost, c.Repeated)
}

// Print writes the report as text or JSON.
func (r *Report) Print(w io.Writer, asJSON bool) error {
	if asJSON {
		e := json.NewEncoder(w)
		e.SetIndent("", "  ")
		return e.Encode(r)
	}
	return r.writeText(w)
}
