package cli

import (
	"fmt"
	"io"
	"slices"

	"github.com/notifier/notifier/internal/text/strictyaml"
)

// checkReport is the result of check, and the output of "check -json".
type checkReport struct {
	// OK is true if the exit code is 0.
	OK bool `json:"ok"`
	// Summary is the last line of the text output, or the error.
	Summary string `json:"summary"`
	// Problems is never null.
	Problems []checkProblem `json:"problems"`
	// NotVerified lists the settings and templates that could not be checked. They do not fail the check.
	NotVerified []checkNote `json:"not_verified,omitempty"`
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

// checkNote is a part of the project that was not verified.
type checkNote struct {
	File    string `json:"file"`
	Line    int    `json:"line"`
	Message string `json:"message"`
}

// String returns the note's line in the text output.
func (n checkNote) String() string {
	return fmt.Sprintf("%s:%d: not verified: %s", n.File, n.Line, n.Message)
}

// accountResult is the result of verifying an account's credentials with its provider, or of a test message.
type accountResult struct {
	// Account is channel and name, such as email.main.
	Account string `json:"account"`
	OK      bool   `json:"ok"`
	Message string `json:"message"`
	// ProviderID is the provider's ID of a test message.
	ProviderID string `json:"provider_id,omitempty"`
	// NotVerified lists what the account's test does not cover.
	NotVerified []string `json:"not_verified,omitempty"`
}

func newCheckReport(problems []strictyaml.Problem) *checkReport {
	r := &checkReport{Problems: []checkProblem{}}
	for _, p := range problems {
		r.Problems = append(r.Problems, checkProblem(p))
	}
	return r
}

// addUnverified adds notes and returns the new ones. It omits a note that is also a warning.
func (r *checkReport) addUnverified(notes []strictyaml.Problem) []checkNote {
	before := len(r.NotVerified)
	for _, n := range notes {
		if n.Warning = true; !slices.Contains(r.Problems, checkProblem(n)) {
			r.NotVerified = append(r.NotVerified, checkNote{n.File, n.Line, n.Message})
		}
	}
	return r.NotVerified[before:]
}

func (r *checkReport) print(w io.Writer) {
	for _, p := range r.Problems {
		fmt.Fprintln(w, strictyaml.Problem(p))
	}
	for _, note := range r.NotVerified {
		fmt.Fprintln(w, note)
	}
	for _, line := range r.Schedules {
		fmt.Fprintln(w, line)
	}
}

func (r *checkReport) countFailedAccounts() int {
	failed := map[string]bool{}
	for _, a := range r.Accounts {
		if !a.OK {
			failed[a.Account] = true
		}
	}
	return len(failed)
}
