package bench

import (
	"fmt"
	"slices"
)

// Processor is the processor time that one message takes, by process, in microseconds:
// user and system, from the load generator to the provider.
type Processor struct {
	Side     string  `json:"side"`
	Client   float64 `json:"client_us"`
	Server   float64 `json:"server_us"`
	Provider float64 `json:"provider_us"`
	Postgres float64 `json:"postgres_us,omitempty"`
	Redis    float64 `json:"redis_us,omitempty"`
	Together float64 `json:"together_us"`
	// Ratio is the baseline's Together divided by this side's. On a saturated machine it is
	// also the ratio of the throughputs.
	Ratio float64 `json:"ratio,omitempty"`
}

// Parts is where the server's processor time for one message goes.
type Parts struct {
	Side  string `json:"side"`
	Parts []Part `json:"parts"`
	// Samples is how many moments the profile has: the fewer, the rougher.
	Samples int `json:"samples"`
}

// Part is one part of the server's processor time, in microseconds.
type Part struct {
	Name string  `json:"name"`
	CPU  float64 `json:"us"`
}

func (r *Report) processorText(row func(string, ...any)) {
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
		row("  %s\t%.0f\t%.0f\t%.0f%s\t%.0f\t%s", label(x.Side), x.Client, x.Server, x.Provider, stores, x.Together, ratio)
	}
}

func (r *Report) partsText(row func(string, ...any)) {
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
