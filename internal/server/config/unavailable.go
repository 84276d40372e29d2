package config

import (
	"errors"
	"io/fs"
	"os"
	"slices"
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
