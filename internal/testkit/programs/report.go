package programs

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"slices"
	"text/tabwriter"
)

const condaHint = `
Without root, you can get Postgres and Redis from conda-forge:
  micromamba create -p ~/notifier-servers -c conda-forge postgresql redis-server
  export ` + serversVariable + `=~/notifier-servers/bin
`

// Report lists the missing dependencies, with the number of skipped tests in results, which is the output of
// "go test -json". It writes nothing if no test was skipped for a missing program.
func (s System) Report(out io.Writer, results []byte) error {
	skipped := countSkipped(results)
	if len(skipped) == 0 {
		return nil
	}
	missing, err := s.listMissing()
	if err != nil {
		return err
	}
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprint(table, "\nNOT TESTED: some tests were skipped, because these programs are missing.\n\n")
	fmt.Fprint(table, "  Program\tSkipped tests\tTo install it\n")
	for _, d := range missing {
		fmt.Fprintf(table, "  %s\t%d\t%s\n", d.name, skipped[d.name], s.installHint(d))
	}
	if len(missing) > 1 {
		fmt.Fprint(table, "\nA test that needs several programs is counted for the first one.\n")
	}
	if slices.ContainsFunc(missing, func(d dependency) bool { return d.name == redis || d.name == postgres }) {
		fmt.Fprint(table, condaHint)
	}
	return table.Flush()
}

// missingProgram matches the error of Find.
var missingProgram = regexp.MustCompile(ErrMissing.Error() + ` (\S+);`)

// countSkipped returns the number of tests that were skipped for each dependency, by its name.
func countSkipped(results []byte) map[string]int {
	type testID struct{ Package, Test string }
	lacks := map[testID]string{}
	counts := map[string]int{}
	for line := range bytes.Lines(results) {
		var event struct {
			testID
			Action, Output string
		}
		if json.Unmarshal(line, &event) != nil {
			continue // the go command also prints plain text
		}
		if match := missingProgram.FindStringSubmatch(event.Output); match != nil {
			lacks[event.testID] = match[1]
		}
		if event.Action != "skip" {
			continue
		}
		if d, ok := findDependency(lacks[event.testID]); ok {
			counts[d.name]++
		}
	}
	return counts
}
