// Package typename holds what a ledger remembers about the names of message types, and the rule by which a configuration
// changes it. Suppressions name a type, so they must follow a rename on every node, and after a rollback.
package typename

import (
	"maps"
	"slices"
)

// Rename is a type and a name that it had, or may have had.
type Rename struct{ Type, Former string }

// History is what a ledger has stored.
type History struct {
	// Types holds each name that the ledger has run with. The value is true if the latest configuration has the type.
	Types map[string]bool
	// Renames is true for a rename that a policy has declared, and false for a possible one: the same change added the type
	// and removed the former name.
	Renames map[Rename]bool
	// Estimated is true from the migration that added the history until the next start. Types then holds the types that were
	// used, so one that appears to be removed or added may have been so for weeks.
	Estimated bool
}

// NewHistory returns an empty History.
func NewHistory() History { return History{Types: map[string]bool{}, Renames: map[Rename]bool{}} }

// Policy is what a configuration states about a type.
type Policy struct {
	RenamedFrom []string
	// Stated is true if the policy has renamed_from, even an empty one.
	Stated bool
	SignIn bool
	// Links is true if the type's emails have unsubscribe links.
	Links bool
}

// Config holds the policies of a configuration by type.
type Config map[string]Policy

// Apply returns the history after a node has started with c, or reloaded it. It is idempotent.
func (h History) Apply(c Config) History {
	next := History{Types: maps.Clone(h.Types), Renames: maps.Clone(h.Renames)}
	for r, declared := range h.Renames {
		switch {
		case declared && c.withdraws(r):
			next.withdraw(r, c)
		case !declared && h.settles(r, c):
			delete(next.Renames, r)
		}
	}
	for typ, p := range c {
		for _, former := range p.RenamedFrom {
			next.Renames[Rename{typ, former}] = true
		}
	}
	var lost []string
	for name, configured := range h.Types {
		if _, kept := c[name]; configured && !kept {
			next.Types[name] = false
			lost = append(lost, next.listLostNames(name, c)...)
		}
	}
	for typ, p := range c {
		next.Types[typ] = true
		// After an estimate, a rarely used type looks new. Only a mailing may wait for that, and not a password reset.
		if h.Types[typ] || h.Estimated && !p.Links {
			continue
		}
		for _, former := range lost {
			r := Rename{typ, former}
			if _, known := next.Renames[r]; !known && !h.settles(r, c) {
				next.Renames[r] = false
			}
		}
	}
	return next
}

// withdraws reports whether c removes a declared rename. A configuration that lacks the renamed type removes nothing,
// because it may belong to a node that has not been updated, or to a rollback.
func (c Config) withdraws(r Rename) bool {
	p := c[r.Type]
	return p.Stated && !slices.Contains(p.RenamedFrom, r.Former)
}

// withdraw removes a declared rename, also from the type's other former names, which have no policy that could do so. A name
// that c newly lists keeps its own former names: replacing [a] with [b] continues a chain of renames.
func (h History) withdraw(r Rename, c Config) {
	delete(h.Renames, r)
	for _, former := range c[r.Type].RenamedFrom {
		if _, configured := c[former]; !configured && h.Renames[Rename{r.Type, former}] {
			delete(h.Renames, Rename{former, r.Former})
		}
	}
}

// settles reports whether c shows if a possible rename is one. A renamed_from that the removed type also had does not,
// because it comes along when a policy file is renamed again.
func (h History) settles(r Rename, c Config) bool {
	p, configured := c[r.Type]
	_, returned := c[r.Former]
	isInherited := slices.ContainsFunc(p.RenamedFrom, func(name string) bool { return h.Renames[Rename{r.Former, name}] })
	return p.Stated && !isInherited || p.SignIn || configured && returned
}

// listLostNames returns a removed type and its own former names, unless a declared rename links the type to one that c has.
func (h History) listLostNames(removed string, c Config) []string {
	names := []string{removed}
	for r, declared := range h.Renames {
		_, hasType := c[r.Type]
		_, hasFormer := c[r.Former]
		if declared && (r.Former == removed && hasType || r.Type == removed && hasFormer) {
			return nil
		}
		if r.Type == removed {
			names = append(names, r.Former)
		}
	}
	return names
}

// FormerNames returns the former names of each type: the declared ones if declared is true, and otherwise the possible ones.
func (h History) FormerNames(declared bool) map[string][]string {
	names := map[string][]string{}
	for r, isDeclared := range h.Renames {
		if isDeclared == declared {
			names[r.Type] = append(names[r.Type], r.Former)
		}
	}
	for _, list := range names {
		slices.Sort(list)
	}
	return names
}

// Changes lists the writes that turn one History into another.
type Changes struct {
	// Types and Added hold the rows to insert or replace. Removed comes first, and includes the renames that Added replaces.
	Types   map[string]bool
	Removed []Rename
	Added   map[Rename]bool
}

// ChangesTo returns the writes that turn h into next.
func (h History) ChangesTo(next History) Changes {
	if h.Estimated {
		h.Types = nil // every row gets a certain value
	}
	return Changes{
		Types:   subtract(next.Types, h.Types),
		Removed: slices.Collect(maps.Keys(subtract(h.Renames, next.Renames))),
		Added:   subtract(next.Renames, h.Renames),
	}
}

// subtract returns the entries of a that b lacks, or has with another value.
func subtract[K comparable](a, b map[K]bool) map[K]bool {
	rest := maps.Clone(a)
	maps.DeleteFunc(rest, func(key K, value bool) bool {
		other, found := b[key]
		return found && other == value
	})
	return rest
}

// ReadSQL selects the arguments of History.AddRow.
const ReadSQL = `SELECT name, '', configured, estimated FROM type_name UNION ALL SELECT type, former, declared, false FROM type_rename`

// AddRow adds a result of ReadSQL.
func (h *History) AddRow(name, former string, value, estimated bool) {
	h.Estimated = h.Estimated || estimated
	if former == "" {
		h.Types[name] = value
	} else {
		h.Renames[Rename{name, former}] = value
	}
}
