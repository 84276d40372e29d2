package cli

import (
	"fmt"
	"io"
	"slices"

	"github.com/notifier/notifier/strictyaml"
)

// checkReport is what check finds. As JSON it is what "check -json" prints.
type checkReport struct {
	// OK says that the exit code is 0.
	OK bool `json:"ok"`
	// Summary is one sentence for people.
	Summary string `json:"summary"`
	// Problems is never null.
	Problems []checkProblem `json:"problems"`
	// Schedules are the lines of -v, one for each type and channel.
	Schedules []string `json:"schedules,omitempty"`
	// Accounts are those that -live tried.
	Accounts []triedAccount `json:"accounts,omitempty"`
}

// checkProblem is a strictyaml.Problem by the names that programs know.
type checkProblem struct {
	File    string `json:"file"`
	Line    int    `json:"line"`
	Message string `json:"message"`
	Warning bool   `json:"warning"`
}

// triedAccount is what a provider says of an account's credentials.
type triedAccount struct {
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

// print writes what was found for people.
func (r *checkReport) print(w io.Writer) {
	for _, p := range r.Problems {
		fmt.Fprintln(w, strictyaml.Problem(p))
	}
	for _, line := range r.Schedules {
		fmt.Fprintln(w, line)
	}
}

// refused counts the accounts that did not pass.
func (r *checkReport) refused() int {
	return len(slices.DeleteFunc(slices.Clone(r.Accounts), func(a triedAccount) bool { return a.OK }))
}
