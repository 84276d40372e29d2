package postgres

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/notifier/notifier/internal/text/lazyregexp"
	"github.com/notifier/notifier/internal/text/phrase"
)

var (
	createdObject = lazyregexp.New(`(?:CREATE (?:OR REPLACE )?(?:UNLOGGED )?(?:TABLE|FUNCTION)(?: IF NOT EXISTS)?|RENAME TO) +([a-z_]+)`)
	// derivedSuffix follows a table's name in those of its partitions and sequences.
	derivedSuffix = lazyregexp.New(`_(?:\d{8}|id_seq)$`)
	// dumpEntry matches a line of "pg_restore --list" that is about one of the kinds of object that a ledger has. It captures
	// the kind, and the schema with the name and the owner.
	dumpEntry = lazyregexp.New(`^\d+; \d+ \d+ (TABLE(?: DATA| ATTACH)?|SEQUENCE(?: SET| OWNED BY)?|INDEX(?: ATTACH)?|(?:CHECK )?CONSTRAINT|DEFAULT|TRIGGER|FUNCTION) (.*)`)
)

// ledgerObjects holds the names of the tables and functions of this and all earlier releases.
type ledgerObjects map[string]bool

func listLedgerObjects() ledgerObjects {
	objects := ledgerObjects{"schema_version": true, "capture_evidence": true, "capture_outcome": true}
	names, _ := fs.Glob(schema, "schema/*.sql") // embedded files cannot fail
	for _, name := range names {
		text, _ := schema.ReadFile(name)
		for _, m := range createdObject.FindAllStringSubmatch(string(text), -1) {
			objects[m[1]] = true
		}
	}
	return objects
}

func (o ledgerObjects) has(name string) bool { return o[derivedSuffix.ReplaceAllString(name, "")] }

// dumpContents is the ledger within a dump.
type dumpContents struct {
	schema string
	// entries are the lines of the dump's list that belong to the ledger. They omit extensions, permissions and other
	// objects, which the role that restores may not create.
	entries []string
}

// parseDumpList reads the output of "pg_restore --list". It fails unless the dump's tables are those of one ledger.
func parseDumpList(list string) (d dumpContents, err error) {
	var entries [][]string
	for line := range strings.Lines(list) {
		m := dumpEntry.FindStringSubmatch(strings.TrimSpace(line))
		if m == nil {
			continue
		}
		entries = append(entries, m)
		if name, _, ok := strings.Cut(m[2], " attempt_end "); ok && m[1] == "TABLE" {
			d.schema = name
		}
	}
	if d.schema == "" {
		return d, errors.New("the dump has no ledger")
	}
	objects := listLedgerObjects()
	var others []string
	hasData := false
	for _, m := range entries {
		rest, inSchema := strings.CutPrefix(m[2], d.schema+" ")
		words := strings.FieldsFunc(rest, func(r rune) bool { return r == ' ' || r == '(' })
		isOwn := inSchema && len(words) > 0 && objects.has(words[0])
		switch kind := m[1]; {
		case kind == "TABLE" && !isOwn:
			parts := strings.Fields(m[2])
			others = append(others, strings.Join(parts[:min(len(parts), 2)], "."))
		case kind == "TRIGGER" && !slices.Contains(words, "capture_events"):
		case isOwn, inSchema && strings.HasPrefix(kind, "INDEX"):
			d.entries = append(d.entries, m[0])
			hasData = hasData || kind == "TABLE DATA" && words[0] == "suppression"
		}
	}
	if len(others) > 0 {
		return d, fmt.Errorf("the dump also has tables that this release's ledger does not have, such as %s: if it is from a newer release, use that; "+
			"otherwise, load it into a spare database with pg_restore, and run \"notifier backup\" there", phrase.List(others[:min(len(others), 3)]))
	}
	if !hasData {
		return d, errors.New("the dump lacks the ledger's data")
	}
	return d, nil
}
