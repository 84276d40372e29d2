package bench

import (
	"fmt"
	"slices"
)

// Processor is the user and system time per message of each process, in microseconds.
type Processor struct {
	Side     string  `json:"side"`
	Client   float64 `json:"client_us"`
	Server   float64 `json:"server_us"`
	Provider float64 `json:"provider_us"`
	Postgres float64 `json:"postgres_us,omitempty"`
	Redis    float64 `json:"redis_us,omitempty"`
	Together float64 `json:"together_us"`
	// Ratio is the baseline's total CPU time (Together) divided by this target's. On a saturated machine it is also
	// the ratio of the throughputs.
	Ratio float64 `json:"ratio,omitempty"`
}

// Parts breaks down the server's CPU time per message by component.
type Parts struct {
	Side  string `json:"side"`
	Parts []Part `json:"parts"`
	// Samples is the size of the profile, which determines its precision.
	Samples int `json:"samples"`
}

// Part is one component's CPU time, in microseconds.
type Part struct {
	Name string  `json:"name"`
	CPU  float64 `json:"us"`
}

func (r *Report) writeCPUTable(row func(string, ...any)) {
	if len(r.Processor) == 0 {
		return
	}
	stores := ""
	if r.Shared {
		stores = "\tPostgres\tRedis"
	}
	row("\nCPU µs per message\tclient\tserver\tprovider%s\ttotal\tbaseline / this", stores)
	for _, x := range slices.Concat(r.Processor, r.Batches.Processor) {
		if r.Shared {
			stores = fmt.Sprintf("\t%.0f\t%.0f", x.Postgres, x.Redis)
		}
		ratio := ""
		if x.Ratio > 0 {
			ratio = fmt.Sprintf("%.2f", x.Ratio)
		}
		row("  %s\t%.0f\t%.0f\t%.0f%s\t%.0f\t%s", displayName(x.Side), x.Client, x.Server, x.Provider, stores, x.Together, ratio)
	}
}

func (r *Report) writeComponentTable(row func(string, ...any)) {
	if len(r.Parts) == 0 {
		return
	}
	head, samples := "\nserver CPU µs by component", "  samples"
	for _, x := range r.Parts {
		head += "\t" + x.Side
		samples += fmt.Sprintf("\t%d", x.Samples)
	}
	row("%s", head)
	for i, part := range r.Parts[0].Parts {
		line := "  " + part.Name
		for _, x := range r.Parts {
			line += fmt.Sprintf("\t%.0f", x.Parts[i].CPU)
		}
		row("%s", line)
	}
	row("%s", samples)
}
