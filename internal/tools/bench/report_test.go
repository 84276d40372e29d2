package bench

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestArithmetic(t *testing.T) {
	t.Parallel()
	var all []time.Duration
	for i := 200; i > 0; i-- {
		all = append(all, time.Duration(i)*time.Millisecond)
	}
	if got, want := percentiles(all), (Latency{P50: 100, P99: 198}); got != want {
		t.Errorf("percentiles of 1 to 200: got %v, want %v", got, want)
	}
	if got, want := percentiles([]time.Duration{time.Second}), (Latency{P50: 1000, P99: 1000}); got != want {
		t.Errorf("percentiles of one: got %v, want %v", got, want)
	}
	if got := percentiles(nil); got != (Latency{}) {
		t.Errorf("percentiles of none: got %v", got)
	}
	for _, c := range []struct {
		of   []float64
		want float64
	}{{nil, 0}, {[]float64{3}, 3}, {[]float64{9, 1}, 5}, {[]float64{5, 100, 1}, 5}} {
		if got := Median(c.of); got != c.want {
			t.Errorf("median of %v: got %v, want %v", c.of, got, c.want)
		}
	}
	if got := divideOrZero(0, 0); got != 0 {
		t.Errorf("ratio without a measurement: got %v, want 0", got)
	}
	if got := slope([]float64{10, 12, 14, 16}); got != 2 {
		t.Errorf("slope: got %v, want 2", got)
	}
	if got := slope([]float64{1}); got != 0 {
		t.Errorf("slope of one: got %v, want 0", got)
	}
}

// Totals and ratios follow from the reported figures even if processes peak in different rounds.
func TestReport_AddsUp(t *testing.T) {
	t.Parallel()
	round := func(sent int, server, postgres time.Duration) turn {
		return turn{sent: sent, took: time.Second, spent: cpuUsage{server: server * time.Microsecond, postgres: postgres * time.Microsecond}}
	}
	baseline, order := &target{name: "baseline", bare: true}, &target{name: "order"}
	b := &Run{baseline: baseline, orders: []*target{order}, stores: &storeMeter{}}
	b.reportThroughput(map[*target][]turn{
		baseline: {round(10, 1000, 0), round(40, 8000, 0), round(50, 6000, 0)},
		order:    {round(20, 2000, 3000), round(10, 5000, 500), round(10, 1000, 500)},
	})
	want := []Processor{
		{Side: "baseline", Server: 150, Together: 150},
		{Side: "order", Server: 200, Postgres: 100, Together: 300, Ratio: 0.5},
	}
	if diff := cmp.Diff(want, b.report.Processor); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
	if got := b.report.Stores[0].Postgres; got != 100 {
		t.Errorf("Postgres in the table of stores: got %v, want 100", got)
	}
	if got := b.report.Throughput[1]; got.PerSecond != 10 || got.Ratio != 0.25 {
		t.Errorf("throughput: got %+v, want 10 per second, a quarter of the baseline's 40", got)
	}
}

func TestReport_Processor(t *testing.T) {
	t.Parallel()
	r := &Report{
		Processor: []Processor{
			{Side: "bare chain", Client: 15, Server: 100, Provider: 25, Together: 140},
			{Side: "send_first", Client: 20, Server: 130, Provider: 25, Together: 175, Ratio: 0.8},
			{Side: "claim_first", Client: 20, Server: 210, Provider: 30, Postgres: 12, Redis: 8, Together: 280, Ratio: 0.5},
		},
		Parts: []Parts{
			{Side: "send_first", Samples: 90, Parts: []Part{{partLedger, 80}, {partRest, 50}}},
			{Side: "claim_first", Samples: 91, Parts: []Part{{partLedger, 150}, {partRest, 60}}},
		},
	}
	parts := []string{"server CPU µs by component send_first claim_first", "ledger 80 150", "rest 50 60", "samples 90 91"}
	for shared, want := range map[bool][]string{
		false: {
			"CPU µs per message client server provider total baseline / this",
			"baseline 15 100 25 140",
			"send_first 20 130 25 175 0.80",
			"claim_first 20 210 30 280 0.50",
		},
		true: {
			"CPU µs per message client server provider Postgres Redis total baseline / this",
			"baseline 15 100 25 0 0 140",
			"send_first 20 130 25 0 0 175 0.80",
			"claim_first 20 210 30 12 8 280 0.50",
		},
	} {
		r.Shared = shared
		var b strings.Builder
		if err := r.Print(&b, false); err != nil {
			t.Fatal(err)
		}
		var got []string
		for line := range strings.Lines(b.String()) {
			got = append(got, strings.Join(strings.Fields(line), " "))
		}
		from := slices.Index(got, want[0])
		if from < 0 {
			t.Fatalf("no line %q in\n%s", want[0], &b)
		}
		want = append(append(want, ""), parts...)
		if diff := cmp.Diff(want, got[from:min(len(got), from+len(want))]); diff != "" {
			t.Errorf("shared %v (-want +got):\n%s", shared, diff)
		}
	}
}
