// Package convert holds the parts of migrations that both ledgers share. It is the only Go code that knows how releases up
// to 0.22.0 encoded facts in other fields.
package convert

import "strings"

// Step is a part of a migration's script.
type Step struct {
	// Name describes the step to an operator. It is empty for the statements before a script's first named step.
	Name string
	SQL  string
}

// Steps splits a script at its "-- Step: NAME" lines.
func Steps(script string) []Step {
	parts := strings.Split(script, "\n-- Step: ")
	steps := []Step{{SQL: parts[0]}}
	for _, part := range parts[1:] {
		name, statements, _ := strings.Cut(part, "\n")
		steps = append(steps, Step{Name: name, SQL: statements})
	}
	return steps
}
