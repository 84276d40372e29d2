package config

import (
	"fmt"
	"maps"

	"github.com/notifier/notifier/internal/text/strictyaml"
	"github.com/notifier/notifier/templates"
)

// allowedValue is one of the values in a variable's one_of.
type allowedValue struct{ name, value string }

// applyTo returns a copy of data in which the variable has the value.
func (a allowedValue) applyTo(data map[string]any) map[string]any {
	changed := maps.Clone(data)
	changed[a.name] = a.value
	return changed
}

// allowedValues returns every value that a one_of of the variables lists.
func (e *exampleChecker) allowedValues(variables []string) (all []allowedValue) {
	for _, name := range variables {
		for _, value := range e.policy.Shape(name).OneOf {
			all = append(all, allowedValue{name, value})
		}
	}
	return all
}

// describeValueFailure adds the value with which rendering failed to the problem.
func (e *exampleChecker) describeValueFailure(a allowedValue, p strictyaml.Problem) strictyaml.Problem {
	p.Message = fmt.Sprintf("rendering fails when %s is %q in a request of %s: %s", a.name, a.value, e.policy.Type, p.Message)
	return p
}

// checkValuesInLinks adds an error if a value of a one_of extends a link's host, and then returns false. An example
// that does so gets only a warning, but requests do have this value, and all of them are rejected.
func (e *exampleChecker) checkValuesInLinks(t *templates.Template, render func(data map[string]any) error) bool {
	for _, a := range e.allowedValues(t.Variables()) {
		err := render(a.applyTo(e.all))
		if err == nil || !changesLink(err.Error()) {
			continue
		}
		failsAlike := func(value string) bool {
			other := render(allowedValue{a.name, value}.applyTo(e.all))
			return other != nil && other.Error() == err.Error()
		}
		// The cause may instead be another variable's example, in a branch that the value selects. A printed value still
		// extends the host if it is longer, and no longer does if it is a path. A branch treats those two alike.
		if failsAlike(a.value+"x") && !failsAlike("/") {
			e.found = append(e.found, e.describeValueFailure(a, t.Locate(err)))
			return false
		}
	}
	return true
}
