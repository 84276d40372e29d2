package cli

import (
	"fmt"
	"io"
	"slices"

	"github.com/notifier/notifier/strictyaml"
)

// checkReport is the result of check, and the output of "check -json".
type checkReport struct {
	// OK is true if the exit code is 0.
	OK bool `json:"ok"`
	// Summary is the last line of the text output, or the error.
	Summary string `json:"summary"`
	// Problems is never null.
	Problems []checkProblem `json:"problems"`
	// Schedules are the retry schedules that -v prints, one for each type and channel.
	Schedules []string `json:"schedules,omitempty"`
	// Accounts are the results of -live.
	Accounts []accountResult `json:"accounts,omitempty"`
}

// checkProblem is the JSON form of a strictyaml.Problem.
type checkProblem struct {
	File    string `json:"file"`
	Line    int    `json:"line"`
	Message string `json:"message"`
	Warning bool   `json:"warning"`
}

// accountResult is the result of verifying an account's credentials with its provider.
type accountResult struct {
	// Account is channel and name, such as email.main.
	Account string `json:"account"`
	OK      bool   `json:"ok"`
	Message string `json:"message"`
}

func newCheckReport(problems []strictyaml.Problem) *checkReport {
	r := &checkReport{Problems: []checkProblem{}}
	for _, p := range problems {
		r.Problems = append(r.Problems, checkProblem(p))
	}
	return r
}

func (r *checkReport) print(w io.Writer) {
	for _, p := range r.Problems {
		fmt.Fprintln(w, strictyaml.Problem(p))
	}
	for _, line := range r.Schedules {
		fmt.Fprintln(w, line)
	}
}

func (r *checkReport) countFailedAccounts() int {
	return len(slices.DeleteFunc(slices.Clone(r.Accounts), func(a accountResult) bool { return a.OK }))
}
