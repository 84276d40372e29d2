package config

import (
	"errors"
	"io/fs"
	"os"
	"slices"

	"github.com/notifier/notifier/strictyaml"
)

// unavailable is a setting whose environment variable or file is missing on this machine.
type unavailable struct {
	path   []any
	reason string
}

// markUnavailable records that the value at path is missing. It reports whether the value is skipped. Otherwise, the
// caller reports an error.
func (e *expander) markUnavailable(path []any, reason string) (skipped bool) {
	if !slices.ContainsFunc(e.unavailable, func(u unavailable) bool { return slices.Equal(u.path, path) }) {
		e.unavailable = append(e.unavailable, unavailable{path, reason})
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
		_, isItem := u.path[len(u.path)-1].(int)
		return slices.Equal(u.path, path) || isItem && slices.Equal(u.path[:len(u.path)-1], path)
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
		skipped = append(skipped, c.doc.Problem(u.path, "%s, because %s", strictyaml.Path(u.path...), redactSecrets(c.secrets, u.reason)))
	}
	return skipped
}
