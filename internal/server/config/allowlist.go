package config

import (
	"slices"
	"strings"

	"github.com/notifier/notifier/internal/engine/allowlist"
	"github.com/notifier/notifier/strictyaml"
)

// checkAllowlist validates "only" and parses it into Allowlist.
func (c *checker) checkAllowlist() {
	c.rejectNullList(at("only"), "address")
	for i, pattern := range c.Only {
		entry, err := allowlist.Parse(pattern)
		if err != nil {
			c.addError(at("only", i), "invalid pattern %q: %v", pattern, err)
		}
		c.Allowlist = append(c.Allowlist, entry)
	}
}

// rejectNullList reports a restricting list that has a key but no value, as happens when its
// last entry is commented out. An empty list would lift the restriction.
func (c *checker) rejectNullList(path []any, item string) {
	if c.doc.IsNull(path...) {
		c.addError(path, "has no entries; add one, or remove the field to allow every %s", item)
	}
}

// EmptyRestrictions returns the paths of the restricting lists that are present but empty,
// and so allow everything. They are not Problems, which would fail "check -strict" for
// configurations that earlier releases documented.
func (c *Settings) EmptyRestrictions() (paths []string) {
	if len(c.Only) == 0 && c.doc.Has("only") {
		paths = append(paths, "only")
	}
	for i, k := range c.APIKeys {
		if len(k.Types) == 0 && c.doc.Has("api_keys", i, "types") {
			paths = append(paths, strictyaml.Path("api_keys", i, "types"))
		}
	}
	return paths
}

// keepRestrictions restores the restrictions of the running configuration that f would lift:
// the allowlist, and the types of an API key whose list has been emptied.
func (f *File) keepRestrictions(running *File) {
	if len(f.Only) == 0 && len(running.Only) > 0 {
		f.Only = running.Only
	}
	f.APIKeys = slices.Clone(f.APIKeys)
	for i, k := range f.APIKeys {
		for _, old := range running.APIKeys {
			emptied := k.Types != nil && len(k.Types) == 0 && len(old.Types) > 0
			if emptied && (k.Name == old.Name || strings.EqualFold(k.SHA256, old.SHA256)) {
				f.APIKeys[i].Types = old.Types
			}
		}
	}
}
