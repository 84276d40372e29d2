package cli

import (
	"fmt"
	"io"
	"strings"
)

const fishHead = `# fish completion for notifier. Source it, or save it as
# ~/.config/fish/completions/notifier.fish
function __notifier_runs
    set -l words (commandline -opc)
    test "$words[2]" = $argv[1]
end
complete -c notifier -f
`

// writeFishCompletion writes a line for each command, flag and argument.
func writeFishCompletion(w io.Writer, all []command) {
	fmt.Fprint(w, fishHead)
	for _, c := range all {
		fmt.Fprintf(w, "complete -c notifier -n 'test (count (commandline -opc)) -eq 1' -a %s -d %s\n", c.name, quoteFish(c.about))
	}
	for _, c := range all {
		flags, argument := c.completionOptions()
		runs := fmt.Sprintf("complete -c notifier -n '__notifier_runs %s'", c.name)
		for _, f := range flags {
			fmt.Fprintf(w, "%s -o %s%s -d %s\n", runs, f.name, fishValue(&f), quoteFish(f.about))
		}
		if argument.choices != nil {
			fmt.Fprintf(w, "%s -a %s\n", runs, quoteFish(strings.Join(argument.choices, " ")))
		}
		if argument.isPath() {
			fmt.Fprintf(w, "%s -F\n", runs)
		}
	}
}

// fishValue returns the options that complete a value. Only -F enables file names.
func fishValue(o *option) string {
	switch {
	case o.value == "":
		return ""
	case o.choices != nil:
		return " -x -a " + quoteFish(strings.Join(o.choices, " "))
	case o.isPath():
		return " -r -F"
	default:
		return " -x"
	}
}

func quoteFish(s string) string {
	return "'" + strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(s) + "'"
}
