package request

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/nearest"
)

const maxListedTypes = 10

// UnknownType is the cause of a CodeUnknownType error. It carries the available
// types so that the API can list only those that the caller may use.
type UnknownType struct {
	// Problem is the message without the list of types.
	Problem string
	Typed   string
	Types   []string
}

// NoSuchType returns a CodeUnknownType error that lists the available types.
func NoSuchType(problem, typed string, types []string) error {
	return (&UnknownType{Problem: problem, Typed: typed, Types: types}).apiError()
}

// NoPolicy is NoSuchType for a type without a policy.
func NoPolicy(typed string, types []string) error {
	return NoSuchType(fmt.Sprintf("no policy for type %q", Truncate(typed)), typed, types)
}

// Error returns a short text, because the enclosing *notifier.Error has the details.
func (*UnknownType) Error() string { return "unknown type" }

// Among returns the same error, listing only the types for which may is true.
func (u *UnknownType) Among(may func(typ string) bool) error {
	its := *u
	its.Types = slices.DeleteFunc(slices.Clone(u.Types), func(typ string) bool { return !may(typ) })
	return its.apiError()
}

func (u *UnknownType) apiError() error {
	message := u.Problem + "; " + describeTypes(u.Typed, u.Types) + nearest.Hint(u.Typed, u.Types)
	return &notifier.Error{Code: notifier.CodeUnknownType, Field: "type", Message: message, Err: u}
}

// describeTypes lists the available types or, if there are many, those most similar to the requested name.
func describeTypes(typed string, types []string) string {
	switch {
	case len(types) == 0:
		return "no types are available; add a file to the policies directory"
	case len(types) <= maxListedTypes:
		return "available types: " + strings.Join(slices.Sorted(slices.Values(types)), ", ")
	}
	return fmt.Sprintf("available types: %s and %d more", strings.Join(nearest.First(typed, types, maxListedTypes), ", "), len(types)-maxListedTypes)
}

// MatchType reports whether an API key's type patterns allow typ. An empty list allows
// every type.
func MatchType(patterns []string, typ string) bool {
	return len(patterns) == 0 || slices.ContainsFunc(patterns, func(pattern string) bool {
		ok, err := path.Match(pattern, typ)
		return ok && err == nil
	})
}
