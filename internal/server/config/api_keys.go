package config

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/text/strictyaml"
)

// KeysFileName is the optional file beside the configuration that lists further API keys.
const KeysFileName = "api_keys.yaml"

// keysFile is the part of a project that was read from KeysFileName.
type keysFile struct {
	// doc is nil if the file is missing or unreadable.
	doc *strictyaml.Document
	// count is the number of its keys, which are the last of File.APIKeys.
	count int
}

// KeysFile returns the path of KeysFileName.
func (c *Settings) KeysFile() string { return filepath.Join(filepath.Dir(c.Source), KeysFileName) }

// readKeysFile appends the keys of KeysFileName to c.APIKeys, and returns the problems of decoding it. It leaves those
// of its references in e.
func (c *Settings) readKeysFile(e *expander) (problems []strictyaml.Problem) {
	if c.Source == "" {
		return nil
	}
	name := c.KeysFile()
	src, err := disk{read: c.files}.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) && c.simulation != nil {
		return nil
	}
	if err != nil {
		return []strictyaml.Problem{{File: name, Line: 1, Message: fmt.Sprintf("cannot read the file: %v", errors.Unwrap(err))}}
	}
	var file struct {
		APIKeys []calls.Key `yaml:"api_keys"`
	}
	doc, problems := strictyaml.Decode(name, src, &file)
	e.doc = doc
	e.expandAll(reflect.ValueOf(&file).Elem(), nil)
	e.doc = c.doc
	c.keysFile = keysFile{doc: doc, count: len(file.APIKeys)}
	c.APIKeys = append(c.APIKeys, file.APIKeys...)
	return problems
}

// keyField returns the document and path of a field of c.APIKeys[i].
func (c *Settings) keyField(i int, field ...any) (*strictyaml.Document, []any) {
	if first := len(c.APIKeys) - c.keysFile.count; i >= first {
		return c.keysFile.doc, append(at("api_keys", i-first), field...)
	}
	return c.doc, append(at("api_keys", i), field...)
}

// hasKeyField reports whether the entry of c.APIKeys[i] states a field.
func (c *Settings) hasKeyField(i int, field string) bool {
	doc, path := c.keyField(i, field)
	return doc.Has(path...)
}

// keyProblem returns an error in a field of c.APIKeys[i].
func (c *Settings) keyProblem(i int, field []any, format string, args ...any) strictyaml.Problem {
	doc, path := c.keyField(i, field...)
	return doc.Problem(path, "%s: %s", strictyaml.Path(path...), fmt.Sprintf(format, args...))
}

// KeyList returns the file to which a new API key's entry belongs, and reports whether it has the field api_keys.
func (c *Settings) KeyList() (file string, exists bool) {
	for _, doc := range []*strictyaml.Document{c.doc, c.keysFile.doc} {
		if doc != nil && doc.Has("api_keys") {
			return doc.File(), true
		}
	}
	return c.doc.File(), false
}

// addKeyError is addError for a field of c.APIKeys[i].
func (c *checker) addKeyError(i int, field []any, format string, args ...any) {
	if doc, path := c.keyField(i, field...); !doc.Unread(path...) && !c.isSkipped(path...) {
		c.problems = append(c.problems, c.keyProblem(i, field, format, args...))
	}
}

func (c *checker) checkAPIKeys() {
	names, hashes := map[string]bool{}, map[string]bool{}
	for i, k := range c.APIKeys {
		if len(k.Types) == 0 && c.hasKeyField(i, "types") {
			c.addKeyError(i, at("types"), "has no entries; add one, or remove the field to allow every message type")
		}
		for _, err := range k.Problems() {
			if e, ok := errors.AsType[*notifier.Error](err); ok {
				c.addKeyError(i, fieldPath(e.Field), "%s", e.Message)
			}
		}
		if k.Name != "" && names[k.Name] {
			c.addKeyError(i, at("name"), "duplicate API key name %q: names must be unique", k.Name)
		}
		hash := strings.ToLower(k.SHA256) // hexadecimal is case-insensitive
		if hash != "" && hashes[hash] {
			c.addKeyError(i, at("sha256"), "duplicate API key: another entry has the same hash")
		}
		names[k.Name], hashes[hash] = true, true
	}
}

// confineOperators applies the default of tenant_only, which is true outside the tenant default. It changes nothing
// unless that tenant has an unrestricted operator, because nobody else could then end the pause after a restore.
func (c *Settings) confineOperators() {
	isOwner := func(k calls.Key) bool { return k.Tenant == calls.DefaultTenant && k.CanEndAnyPause() }
	if !slices.ContainsFunc(c.APIKeys, isOwner) {
		return
	}
	for i, k := range c.APIKeys {
		isOtherOperator := k.Tenant != calls.DefaultTenant && slices.Contains(k.Scopes, calls.ScopeOperate)
		if isOtherOperator && !c.hasKeyField(i, "tenant_only") {
			c.APIKeys[i].TenantOnly = true
		}
	}
}

// isAPIKeyError reports whether a problem is an error in api_keys or KeysFileName. A message starts with the path of its
// field, unless the list itself appears twice.
func isAPIKeyError(p strictyaml.Problem) bool {
	isAboutKeys := strings.HasPrefix(p.Message, "api_keys") || strings.HasPrefix(p.Message, `duplicate field "api_keys"`)
	return (isAboutKeys || filepath.Base(p.File) == KeysFileName) && !p.Warning
}
