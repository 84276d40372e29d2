package calls

import (
	"fmt"
	"slices"
	"strings"

	"github.com/notifier/notifier/internal/request"
)

// Page size limits.
const (
	// DefaultLimit is the default page size.
	DefaultLimit = 50
	maxLimit     = 500
)

// checkLimit validates a page size.
func checkLimit(limit int) error {
	if limit < 1 || limit > maxLimit {
		return invalid("limit", fmt.Sprintf("must be a number from 1 to %d", maxLimit))
	}
	return nil
}

// oneOf requires a field to be empty or one of the allowed values.
func oneOf[S ~string](field string, said S, words []S) error {
	if said == "" || slices.Contains(words, said) {
		return nil
	}
	return invalid(field, "must be one of "+listed(words))
}

func listed[S ~string](all []S) string {
	out := make([]string, len(all))
	for i, s := range all {
		out[i] = string(s)
	}
	return strings.Join(out, ", ")
}

// text is a field with its value and maximum length in bytes.
type text struct {
	field, said string
	limit       int
}

func checkTexts(all ...text) error {
	for _, t := range all {
		if problem := request.TextProblem(t.said, t.limit); problem != "" {
			return invalid(t.field, problem)
		}
	}
	return nil
}

// CheckWhy validates the reason that an operator gives for an action.
func CheckWhy(why string) error {
	if request.TextProblem(why, MaxWhy) != "" {
		return invalid("why", fmt.Sprintf("must be at most %d bytes with no control characters", MaxWhy))
	}
	return nil
}
