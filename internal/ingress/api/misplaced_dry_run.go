package api

import (
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/notifier/notifier/internal/text/cell"
	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// These patterns capture the value of a dry_run field in any spelling. dryRunInJSON cannot match inside a string.
// dryRunInText covers forms, multipart forms and malformed JSON.
var (
	dryRunInJSON = lazyregexp.New(`(?i)"dry[-_]?run"\s*:\s*"?(\w+)`)
	dryRunInText = lazyregexp.New(`(?i)(?:^|[&{,"'])\s*dry[-_]?run["':=\s]+(\w+)`)
)

// rejectMisplacedDryRun returns an error if a DELETE request asks for a dry run in its body or with a bare ?dry_run,
// which the route would ignore. Other bodies and an empty ?dry_run= are allowed, because existing clients send those
// with real requests.
func rejectMisplacedDryRun(r *http.Request) error {
	if r.URL.Query().Get("dry_run") == "true" {
		return nil
	}
	var body []byte
	if r.Body != nil { // a program can call the handler directly
		var err error
		if body, err = io.ReadAll(io.LimitReader(r.Body, maxBodyBytes)); err != nil {
			return bodyIncomplete(err)
		}
	}
	if hasBareDryRun(r.URL.RawQuery) || bodyRequestsDryRun(body) {
		return invalidParameter("dry_run", "nothing was changed: among DELETE requests, only a cancellation has a dry run, with ?dry_run=true in its URL")
	}
	return nil
}

func bodyRequestsDryRun(body []byte) bool {
	if json.Valid(body) {
		return capturesTrue(dryRunInJSON, body)
	}
	return capturesTrue(dryRunInText, body) || hasBareDryRun(string(body))
}

func capturesTrue(field *lazyregexp.Regexp, body []byte) bool {
	for _, match := range field.FindAllSubmatch(body, -1) {
		if isTrue, _ := cell.Bool(string(match[1])); isTrue {
			return true
		}
	}
	return false
}

// hasBareDryRun reports whether a query or form has dry_run without an equals sign.
func hasBareDryRun(query string) bool {
	return slices.Contains(strings.Split(query, "&"), "dry_run")
}
