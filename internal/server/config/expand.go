package config

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"strings"

	"github.com/notifier/notifier/internal/text/keyfile"
	"github.com/notifier/notifier/internal/text/lazyregexp"
	"github.com/notifier/notifier/internal/text/strictyaml"
	"github.com/notifier/notifier/internal/text/textfile"
)

// maxValueFile is the largest file that a "file:" reference may name.
const maxValueFile = 64 << 10

var variable = lazyregexp.New(`\$\{([^}]*)\}`)

// IsReference reports whether a configuration string refers to a file or contains an environment
// variable.
func IsReference(s string) bool {
	return strings.HasPrefix(s, "file:") || variable.MatchString(s)
}

var variableName = lazyregexp.New(`^[A-Za-z_][A-Za-z0-9_]*$`)

// expander resolves ${NAME} and file:PATH in every string of the configuration, and resolves paths
// relative to the configuration file.
type expander struct {
	doc    *strictyaml.Document
	dir    string
	getenv func(string) string
	files  snapshot
	// skipSecrets replaces a missing variable or file with a placeholder, instead of reporting an error.
	skipSecrets bool

	unavailable []unavailable
	problems    []strictyaml.Problem
	// secrets holds the expanded values, which are redacted from error messages.
	secrets []string
}

func (e *expander) addError(path []any, format string, args ...any) {
	e.problems = append(e.problems, e.doc.Problem(path, "%s: %s", strictyaml.Path(path...), fmt.Sprintf(format, args...)))
}

// expandAll resolves the references in every string under v, which must be settable.
func (e *expander) expandAll(v reflect.Value, path []any) {
	switch v.Kind() {
	case reflect.String:
		v.SetString(e.expandString(v.String(), path))
	case reflect.Struct:
		for i := range v.NumField() {
			name, options, _ := strings.Cut(v.Type().Field(i).Tag.Get("yaml"), ",")
			if options == "inline" {
				e.expandAll(v.Field(i), path)
				continue
			}
			e.expandAll(v.Field(i), appendPath(path, name))
			if f := v.Field(i); f.Kind() == reflect.String && strings.HasSuffix(name, "_file") {
				f.SetString(e.resolveSetting(appendPath(path, name), f.String()))
				e.files.record(f.String())
				if name != "definition_file" { // a gateway definition is part of the project, like a policy
					e.skipMissingFile(appendPath(path, name), f.String()) // otherwise, opening the file reports the error
				}
			}
		}
	case reflect.Pointer:
		if !v.IsNil() {
			e.expandAll(v.Elem(), path)
		}
	case reflect.Map:
		for _, k := range v.MapKeys() {
			made := reflect.New(v.Type().Elem()).Elem()
			made.Set(v.MapIndex(k))
			e.expandAll(made, appendPath(path, k.String()))
			v.SetMapIndex(k, made)
		}
	case reflect.Slice:
		for i := range v.Len() {
			e.expandAll(v.Index(i), appendPath(path, i))
		}
	default: // numbers, booleans and rejected fields of type any are not expanded
	}
}

func appendPath(path []any, step any) []any {
	return append(path[:len(path):len(path)], step)
}

func (e *expander) expandString(s string, path []any) string {
	isFile := strings.HasPrefix(s, "file:")
	s = variable.ReplaceAllStringFunc(s, func(ref string) string {
		name := ref[2 : len(ref)-1]
		if !variableName.MatchString(name) {
			e.addError(path, "invalid environment variable reference %s: use ${NAME}", ref)
			return ""
		}
		// Environment files saved on Windows leave a carriage return in each value.
		value := strings.TrimRight(e.getenv(name), "\r\n")
		if value == "" {
			reason := "the environment variable " + name + " is not set"
			if e.markUnavailable(path, reason) {
				return placeholder
			}
			e.addError(path, "%s", reason)
		}
		e.addSecret(value)
		return value
	})
	if !isFile {
		return s
	}
	return e.readValueFile(strings.TrimPrefix(s, "file:"), path)
}

// readValueFile returns a file's content without trailing line breaks.
func (e *expander) readValueFile(name string, path []any) string {
	name = e.resolvePath(strings.TrimPrefix(name, "//"))
	e.files.record(name)
	if e.skipMissingFile(path, name) {
		return placeholder
	}
	b, err := os.ReadFile(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		e.addError(path, "the file %s does not exist", name)
	case err != nil:
		e.addError(path, "cannot read file %s: %v", name, errors.Unwrap(err))
	case len(b) > maxValueFile:
		e.addError(path, "file %s is too large: %d bytes, the limit is %d", name, len(b), maxValueFile)
		return ""
	}
	text, wrong := textfile.UTF8(b)
	if wrong != nil {
		e.addError(path, "the file %s: %v", name, wrong)
		return ""
	}
	value := strings.TrimRight(string(text), "\r\n")
	if err == nil && value == "" {
		e.addError(path, "the file %s is empty", name)
	}
	e.addSecret(value)
	return value
}

// addSecret records a value to redact. It skips very short values, which would match unrelated
// text.
func (e *expander) addSecret(value string) {
	if len(value) >= 4 {
		e.secrets = append(e.secrets, value)
	}
}

// resolvePath resolves a path relative to the configuration file's directory.
func (e *expander) resolvePath(name string) string {
	if name == "" || filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(e.dir, name)
}

// resolveLedgerFile returns the path in a SQLite ledger's URL, or "" for any other URL.
func (e *expander) resolveLedgerFile(url string) string {
	name, ok := strings.CutPrefix(url, "sqlite:")
	if !ok {
		return ""
	}
	return e.resolveSetting(at("ledger"), name)
}

// resolveSetting is like resolvePath for a setting that takes a path. It rejects a file's content, which is often a
// private key, because the error from opening it would quote it.
func (e *expander) resolveSetting(path []any, name string) string {
	if !keyfile.IsContent(name) {
		return e.resolvePath(name)
	}
	const problem = "must be a path, but is the content of a file"
	if content := contentSetting(fmt.Sprint(path[len(path)-1])); content != "" && path[0] == "channels" {
		e.addError(path, "%s; use %s for the content, or write the path without file:", problem, content)
		return "" // the account is then invalid, so it is not opened
	}
	e.addError(path, "%s; write the path without file:", problem)
	return placeholder
}
