package api

import (
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/request"
)

// checkQuery refuses parameters that are not allowed, the first by name.
func checkQuery(r *http.Request, allowed, unsupported []string) error {
	if r.URL.RawQuery == "" {
		return nil
	}
	q, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return &notifier.Error{Code: notifier.CodeInvalid, Field: unreadable(r.URL.RawQuery), Err: err,
			Message: "malformed query string; use percent-encoded name=value pairs separated by &"}
	}
	for _, name := range slices.Sorted(maps.Keys(q)) {
		switch {
		case slices.Contains(allowed, name):
		case slices.Contains(unsupported, name):
			return &notifier.Error{Code: notifier.CodeUnsupportedField, Field: name, Message: "this endpoint does not support the parameter; nothing was stored"}
		default:
			return &notifier.Error{Code: notifier.CodeUnknownField, Field: request.Clip(name),
				Message: "unknown query parameter; allowed: " + allowedList(allowed)}
		}
	}
	return nil
}

func allowedList(names []string) string {
	if len(names) == 0 {
		return "none"
	}
	return strings.Join(names, ", ")
}

// unreadable names the first parameter of a query that cannot be read.
func unreadable(query string) string {
	for pair := range strings.SplitSeq(query, "&") {
		name, _, _ := strings.Cut(pair, "=")
		if _, err := url.ParseQuery(pair); err == nil {
			continue
		}
		if plain, err := url.QueryUnescape(name); err == nil && plain != "" {
			return request.Clip(plain)
		}
		break
	}
	return "query"
}

// once refuses parameters that are there more than once, the first of names.
func once(q url.Values, names []string) error {
	for _, name := range names {
		if len(q[name]) > 1 {
			return wrongParameter(name, "must not appear more than once")
		}
	}
	return nil
}

// yes reads a parameter that is true or false. Without it, it is false.
func yes(q url.Values, name string) (bool, error) {
	said := strings.Join(q[name], " ")
	if said != "" && said != "true" && said != "false" {
		return false, wrongParameter(name, "must be true or false")
	}
	return said == "true", nil
}

// whyOf is the reason that a person gives.
func whyOf(q url.Values) string { return strings.Join(q["why"], "; ") }

// ending reads a request that ends what is under a path: its id, and why.
func ending(r *http.Request, under string, allowed ...string) (id, why string, err error) {
	if err := checkQuery(r, allowed, nil); err != nil {
		return "", "", err
	}
	return strings.TrimPrefix(r.URL.Path, under), whyOf(r.URL.Query()), nil
}

// withHomeParameter applies the home query parameter to the caller.
func withHomeParameter(who *calls.Caller, q url.Values) (*calls.Caller, error) {
	return who.WithHome(q.Get("home")), once(q, []string{"home"})
}

// addressOf reads the parameter address. A + that was not escaped comes as a blank, and
// only numbers begin so.
func addressOf(q url.Values) string {
	said := q.Get("address")
	if len(said) > 1 && said[0] == ' ' && said[1] >= '1' && said[1] <= '9' {
		return "+" + said[1:]
	}
	return said
}

// limitOf is how long a page may be; zero: nothing is said. What is no number, and
// zero, is refused as any other that is out of bounds.
func limitOf(q url.Values) int {
	said := q.Get("limit")
	if said == "" {
		return 0
	}
	if n, err := strconv.Atoi(said); err == nil && n != 0 {
		return n
	}
	return -1
}

func wrongParameter(name, message string) error {
	return &notifier.Error{Code: notifier.CodeInvalid, Field: name, Message: message}
}
