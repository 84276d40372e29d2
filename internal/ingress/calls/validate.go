package calls

import (
	"fmt"
	"slices"

	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/text/phrase"
)

// Page size limits.
const (
	// DefaultLimit is the default page size.
	DefaultLimit = 50
	maxLimit     = 500
)

func checkPageSize(limit int) error {
	if limit < 1 || limit > maxLimit {
		return invalidFieldError("limit", fmt.Sprintf("must be a number from 1 to %d", maxLimit))
	}
	return nil
}

// checkOneOf requires a field to be empty or one of the allowed values.
func checkOneOf[S ~string](field string, value S, allowed []S) error {
	if value == "" || slices.Contains(allowed, value) {
		return nil
	}
	return invalidFieldError(field, "must be one of "+phrase.List(allowed))
}

// textField is a field with its value and maximum length in bytes.
type textField struct {
	field, value string
	limit        int
}

func checkTextFields(all ...textField) error {
	for _, t := range all {
		if problem := request.TextProblem(t.value, t.limit); problem != "" {
			return invalidFieldError(t.field, problem)
		}
	}
	return nil
}

// CheckWhy validates the reason that an operator gives for an action.
func CheckWhy(why string) error {
	if request.TextProblem(why, MaxWhy) != "" {
		return invalidFieldError("why", fmt.Sprintf("must be at most %d bytes with no control characters", MaxWhy))
	}
	return nil
}
