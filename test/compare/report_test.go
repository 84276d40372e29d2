//go:build measure

package compare

import (
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// cost is what all repetitions of one fault cost one sender in one run.
type cost struct {
	accepted, duplicates, lost int
	// inFlight counts the pushes that arrived, but whose response could not reach the sender. Every at-least-once sender
	// duplicates at least these.
	inFlight int
	// slowest is the longest time from a message's first request to its first arrival.
	slowest time.Duration
}

// report collects the costs of several runs.
type report struct{ rows []reportRow }

type reportRow struct {
	fault  fault
	sender string
	runs   []cost
}

func (r *report) add(f fault, sender string, c cost) {
	for i := range r.rows {
		if row := &r.rows[i]; row.fault.name == f.name && row.sender == sender {
			row.runs = append(row.runs, c)
			return
		}
	}
	r.rows = append(r.rows, reportRow{f, sender, []cost{c}})
}

func (r *report) String() string {
	var text strings.Builder
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "FAULT\tTIMES\tSENDER\tACCEPTED\tIN FLIGHT\tDUPLICATES\tLOST\tSLOWEST")
	for _, row := range r.rows {
		fmt.Fprintf(table, "%s\t%d\t%s\t%s\t%s\t%s\t%s\t%s s\n", row.fault.name, row.fault.times, row.sender,
			row.formatRange(func(c cost) int { return c.accepted }),
			row.formatRange(func(c cost) int { return c.inFlight }),
			row.formatRange(func(c cost) int { return c.duplicates }),
			row.formatRange(func(c cost) int { return c.lost }),
			row.formatRange(func(c cost) int { return int(c.slowest.Round(time.Second).Seconds()) }))
	}
	table.Flush()
	return text.String()
}

// formatRange returns the lowest and highest value of a figure in the row's runs.
func (row reportRow) formatRange(figure func(cost) int) string {
	var values []int
	for _, c := range row.runs {
		values = append(values, figure(c))
	}
	low, high := slices.Min(values), slices.Max(values)
	if low == high {
		return fmt.Sprint(low)
	}
	return fmt.Sprintf("%d–%d", low, high)
}
