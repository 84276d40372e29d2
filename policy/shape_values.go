package policy

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/nearest"
	"github.com/notifier/notifier/internal/text/phrase"
)

// mismatch describes a value that does not fit its shape. It never quotes the value, which may be secret.
type mismatch struct {
	code notifier.Code
	// at is the path from the checked value to the wrong one, such as .lines[2].amount.
	at string
	// problem continues a sentence that starts with the message type.
	problem string
}

func (m *mismatch) below(step string) *mismatch {
	m.at = step + m.at
	return m
}

// checkMembers checks a request's data or an object in it. noun is what its members are called. It reports an undeclared
// member before a missing one, and that before a wrong one, each in alphabetical order.
func checkMembers[V any](declared map[string]V, shapeOf func(name string) Shape, object map[string]any, noun string) *mismatch {
	undeclared := func(name string) bool { _, ok := declared[name]; return !ok }
	if name, ok := firstMatchingKey(object, undeclared); ok {
		names := slices.Sorted(maps.Keys(declared))
		problem := fmt.Sprintf("does not declare this %s; allowed: %s%s", noun, phrase.List(names), nearest.Hint(name, names))
		return &mismatch{notifier.CodeUnknownField, "." + name, problem}
	}
	if m := firstMismatch(declared, func(name string) *mismatch { return shapeOf(name).checkPresent(object[name], noun) }); m != nil {
		return m
	}
	return firstMismatch(object, func(name string) *mismatch { return shapeOf(name).checkValue(object[name]) })
}

// firstMismatch returns the mismatch of the alphabetically first member that has one.
func firstMismatch[V any](members map[string]V, check func(name string) *mismatch) (first *mismatch) {
	name, ok := firstMatchingKey(members, func(name string) bool {
		m := check(name)
		if m != nil {
			first = m
		}
		return m != nil
	})
	if !ok {
		return nil
	}
	return first.below("." + name)
}

// checkPresent applies Required and Filled.
func (s Shape) checkPresent(value any, noun string) *mismatch {
	switch {
	case s.Required && value == nil:
		return &mismatch{code: notifier.CodeDataMissing, problem: "requires this " + noun}
	case s.Filled && isEmpty(value):
		return &mismatch{code: notifier.CodeDataMissing, problem: "requires a non-empty value"}
	}
	return nil
}

// checkValue applies the other rules. A missing value fits them.
func (s Shape) checkValue(value any) *mismatch {
	if missed := s.missedRequirement(value); missed != "" {
		return &mismatch{code: notifier.CodeInvalid, problem: "requires " + missed}
	}
	switch {
	case len(s.Fields) > 0 && typeOf(value) != "":
		return checkMembers(s.Fields, func(name string) Shape { return s.Fields[name] }, asDecoded[map[string]any](value), "field")
	case s.Items != nil:
		for i, item := range asDecoded[[]any](value) {
			m := s.Items.checkPresent(item, "item")
			if m == nil {
				m = s.Items.checkValue(item)
			}
			if m != nil {
				return m.below(fmt.Sprintf("[%d]", i))
			}
		}
	}
	return nil
}

// missedRequirement describes the type or the strings that s requires, or returns "" if value fits or is nil.
func (s Shape) missedRequirement(value any) string {
	if s.Type == "" {
		return ""
	}
	got := typeOf(value)
	if got == "" {
		return ""
	}
	if len(s.OneOf) > 0 {
		if got == TypeString && slices.Contains(s.OneOf, reflect.Indirect(reflect.ValueOf(value)).String()) {
			return ""
		}
		return "one of: " + strings.Join(s.OneOf, ", ")
	}
	if got != s.Type {
		return s.Type.withArticle() + ", not " + got.withArticle()
	}
	return ""
}

// asDecoded returns a list or an object as a JSON decoder would. A program that embeds the engine can pass other Go types.
func asDecoded[T []any | map[string]any](value any) T {
	decoded, ok := value.(T)
	if !ok && value != nil {
		encoded, _ := json.Marshal(value) // the request's fingerprint rejects a value that is not JSON
		_ = json.Unmarshal(encoded, &decoded)
	}
	return decoded
}
