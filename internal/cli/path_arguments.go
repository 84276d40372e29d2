package cli

import (
	"flag"
	"os"
	"strings"

	"github.com/notifier/notifier/internal/text/keyfile"
)

// contentAsPath describes an argument for which isContentAsPath is true.
const contentAsPath = "must be a path, but is the content of a file"

// isContentAsPath reports whether a file's content was given instead of its name, as in -config "$CONFIG". The content
// may be secret, and the error from opening it would quote it.
func isContentAsPath(name string) bool {
	if !keyfile.IsContent(name) {
		return false
	}
	_, err := os.Lstat(name)
	return err != nil
}

// isPathPlaceholder reports whether the placeholder of a flag or argument in the help stands for a path.
func isPathPlaceholder(placeholder string) bool {
	return strings.EqualFold(strings.Trim(placeholder, "[]"), "FILE") || placeholder == "DIR"
}

// findContentAsPath returns the flag in args that was given a file's content instead of a path, or "". It runs before
// the flags are parsed, because the flag package quotes a value that it rejects.
func findContentAsPath(f *flag.FlagSet, args []string) string {
	for i, arg := range args {
		if strings.HasPrefix(arg, "-----BEGIN") { // it would be quoted as a malformed flag
			return "the argument"
		}
		name, value, hasValue := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		defined := f.Lookup(name)
		if defined == nil || !strings.HasPrefix(arg, "-") {
			continue
		}
		if !hasValue && i+1 < len(args) {
			value = args[i+1]
		}
		if isContentAsPath(pathInFlag(defined, value)) {
			return "-" + name
		}
	}
	return ""
}

// pathInFlag returns the path in a flag's value, or "" if it has none.
func pathInFlag(f *flag.Flag, value string) string {
	if placeholder, _ := flag.UnquoteUsage(f); isPathPlaceholder(placeholder) {
		return value
	}
	before, path, _ := strings.Cut(value, "@")
	if f.Name == "data" && before == "" || f.Name == "to" && strings.HasSuffix(before, "=") {
		return path
	}
	return ""
}
