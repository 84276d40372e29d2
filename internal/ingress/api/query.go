package api

import (
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/text/nearest"
	"github.com/notifier/notifier/internal/text/phrase"
)

// checkQuery returns an error for the alphabetically first query parameter that is not allowed, or is an empty
// recipient or address.
func checkQuery(r *http.Request, allowed, unsupported []string) error {
	if r.URL.RawQuery == "" {
		return nil
	}
	q, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return &notifier.Error{Code: notifier.CodeInvalid, Field: firstMalformedParameter(r.URL.RawQuery), Err: err,
			Message: "malformed query string; use percent-encoded name=value pairs separated by &"}
	}
	for _, name := range slices.Sorted(maps.Keys(q)) {
		switch {
		case slices.Contains(allowed, name):
			if (name == "recipient" || name == "address") && slices.Contains(q[name], "") {
				return invalidParameter(name, calls.MustNotBeEmpty)
			}
		case slices.Contains(unsupported, name):
			return &notifier.Error{Code: notifier.CodeUnsupportedField, Field: name, Message: "this endpoint does not support the parameter; nothing was stored"}
		default:
			return &notifier.Error{Code: notifier.CodeUnknownField, Field: request.Truncate(name),
				Message: "unknown query parameter; allowed: " + phrase.List(allowed) + nearest.Hint(name, allowed)}
		}
	}
	return nil
}

// firstMalformedParameter returns the name of the first parameter that cannot be parsed, or
// "query".
func firstMalformedParameter(query string) string {
	for pair := range strings.SplitSeq(query, "&") {
		name, _, _ := strings.Cut(pair, "=")
		if _, err := url.ParseQuery(pair); err == nil {
			continue
		}
		if plain, err := url.QueryUnescape(name); err == nil && plain != "" {
			return request.Truncate(plain)
		}
		break
	}
	return "query"
}

func rejectRepeated(q url.Values, names []string) error {
	for _, name := range names {
		if len(q[name]) > 1 {
			return invalidParameter(name, "must not appear more than once")
		}
	}
	return nil
}

// boolParameter parses a parameter that is true or false. The default is false.
func boolParameter(q url.Values, name string) (bool, error) {
	value := strings.Join(q[name], " ")
	if value != "" && value != "true" && value != "false" {
		return false, invalidParameter(name, "must be true or false")
	}
	return value == "true", nil
}

// whyParameter returns the operator's reason for an action.
func whyParameter(q url.Values) string { return strings.Join(q["why"], "; ") }

// parseDeleteRequest validates a DELETE request, and returns the ID that follows the path prefix, and the why parameter.
func parseDeleteRequest(r *http.Request, under string, allowed ...string) (id, why string, err error) {
	if err := checkQuery(r, allowed, nil); err != nil {
		return "", "", err
	}
	if err := rejectMisplacedDryRun(r); err != nil {
		return "", "", err
	}
	return strings.TrimPrefix(r.URL.Path, under), whyParameter(r.URL.Query()), nil
}

// withHomeParameter applies the home query parameter to the caller.
func withHomeParameter(who *calls.Caller, q url.Values) (*calls.Caller, error) {
	return who.WithHome(q.Get("home")), rejectRepeated(q, []string{"home"})
}

// addressParameter returns the address parameter. It restores the leading + of a phone number,
// which decodes as a space if the client did not escape it.
func addressParameter(q url.Values) string {
	value := q.Get("address")
	if len(value) > 1 && value[0] == ' ' && value[1] >= '1' && value[1] <= '9' {
		return "+" + value[1:]
	}
	return value
}

// limitParameter returns the page size, or zero if it is omitted. For "0" and for text that is not
// a number, it returns -1, which fails the later range check.
func limitParameter(q url.Values) int {
	value := q.Get("limit")
	if value == "" {
		return 0
	}
	if n, err := strconv.Atoi(value); err == nil && n != 0 {
		return n
	}
	return -1
}

func invalidParameter(name, message string) error {
	return &notifier.Error{Code: notifier.CodeInvalid, Field: name, Message: message}
}
