package cli

import (
	"flag"
	"strconv"
	"strings"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// dryRunFlag includes the misspellings of -dry-run, which are errors unless they are read as a value.
var dryRunFlag = lazyregexp.New(`(?i)^--?dry[-_]?run$`)

// findDryRunAsValue returns the name of a flag that would take -dry-run as its value, or "". That happens in
// "-key $KEY -dry-run" if KEY is empty. Other values can start with a hyphen, as a random key does.
func findDryRunAsValue(f *flag.FlagSet, args []string) string {
	for i := 0; i+1 < len(args); i++ {
		name := strings.TrimLeft(args[i], "-")
		defined := f.Lookup(name)
		if name == args[i] || defined == nil || isBoolFlag(defined) {
			continue
		}
		i++
		if requestsDryRun(args[i]) {
			return name
		}
	}
	return ""
}

func requestsDryRun(arg string) bool {
	name, value, _ := strings.Cut(arg, "=")
	enabled, err := strconv.ParseBool(value)
	isTurnedOff := err == nil && !enabled
	return dryRunFlag.MatchString(name) && !isTurnedOff
}
