package config

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/notifier/notifier/internal/text/strictyaml"
)

// unavailable is a setting whose environment variable or file is missing on this machine.
type unavailable struct {
	doc    *strictyaml.Document
	path   []any
	reason string
}

// placeholder replaces a skipped value. It is not empty, so the setting counts as present, and it has no letters, which
// would make an SMS sender a name with further requirements.
const placeholder = "0"

// markUnavailable records that the value at path is missing. It reports whether the value is skipped. Otherwise, the
// caller reports an error.
func (e *expander) markUnavailable(path []any, reason string) (skipped bool) {
	if path[0] == "policies" || path[0] == "templates" {
		return false // there would be nothing to check
	}
	if !slices.ContainsFunc(e.unavailable, func(u unavailable) bool { return u.doc == e.doc && slices.Equal(u.path, path) }) {
		e.unavailable = append(e.unavailable, unavailable{e.doc, path, reason})
	}
	return e.skipSecrets
}

// skipMissingFile is like markUnavailable for a file. It returns false if the file exists and may be read.
func (e *expander) skipMissingFile(path []any, name string) (skipped bool) {
	info, err := os.Stat(name)
	if err == nil && info.Mode().IsRegular() { // opening a pipe would consume its data
		var f *os.File
		if f, err = os.Open(name); err == nil {
			_ = f.Close() // nothing was written
		}
	}
	switch {
	case name == "":
	case errors.Is(err, fs.ErrNotExist):
		return e.markUnavailable(path, "the file "+name+" does not exist")
	case errors.Is(err, fs.ErrPermission):
		return e.markUnavailable(path, "the file "+name+" is not readable")
	}
	return false
}

// LacksSecrets reports whether a setting refers to an environment variable or file that is missing.
func (c *Settings) LacksSecrets() bool { return len(c.unavailable) > 0 }

// isSkipped reports whether the setting at path has a placeholder, or is a list that contains one.
func (c *Settings) isSkipped(path ...any) bool {
	return c.skipSecrets && slices.ContainsFunc(c.unavailable, func(u unavailable) bool {
		// Compare the text, because fieldPath splits a key that contains dots, such as a URL.
		rest, ok := strings.CutPrefix(strictyaml.Path(u.path...), strictyaml.Path(path...))
		return ok && (rest == "" || rest[0] == '[' && !strings.Contains(rest, "."))
	})
}

// hasSkipped reports whether a setting in the section at path has a placeholder.
func (c *Settings) hasSkipped(path ...any) bool {
	return c.skipSecrets && slices.ContainsFunc(c.unavailable, func(u unavailable) bool {
		return len(u.path) >= len(path) && slices.Equal(u.path[:len(path)], path)
	})
}

// skippedSettings describes each setting that has a placeholder.
func (c *Settings) skippedSettings() (skipped []strictyaml.Problem) {
	if !c.skipSecrets {
		return nil
	}
	for _, u := range c.unavailable {
		skipped = append(skipped, u.doc.Problem(u.path, "%s, because %s", strictyaml.Path(u.path...), redactSecrets(c.secrets, u.reason)))
	}
	return skipped
}
