package cli

import (
	"fmt"
	"io"
	"strings"
)

const zshHead = `#compdef notifier
# zsh completion for notifier. Save it as _notifier in a directory on $fpath, or
# source it after compinit.
_notifier() {
	local context state state_descr line
	typeset -A opt_args
	_arguments -C '1:command:->command' '*::argument:->argument'
	case $state in
	command)
		local -a commands=(
`

const zshFoot = `		esac ;;
	esac
}
if [[ $funcstack[1] == _notifier ]]; then _notifier "$@"; else compdef _notifier notifier; fi
`

// writeZshCompletion writes a function that passes the current command's flags to _arguments.
func writeZshCompletion(w io.Writer, all []command) {
	fmt.Fprint(w, zshHead)
	for _, c := range all {
		fmt.Fprintf(w, "			%s\n", quoteZsh(c.name+":"+c.about))
	}
	fmt.Fprint(w, "		)\n		_describe command commands ;;\n	argument)\n		case $words[1] in\n")
	for _, c := range all {
		flags, argument := c.completionOptions()
		fmt.Fprintf(w, "		%s) _arguments", c.name)
		for _, f := range flags {
			// The asterisk makes the flag repeatable.
			spec := "*-" + f.name
			if f.value != "" {
				spec += "="
			}
			spec += "[" + escapeZshSpec(f.about) + "]"
			if f.value != "" {
				spec += zshValue(&f)
			}
			fmt.Fprintf(w, " \\\n			%s", quoteZsh(spec))
		}
		if argument.value != "" {
			fmt.Fprintf(w, " \\\n			%s", quoteZsh("1"+zshValue(&argument)))
		}
		fmt.Fprint(w, " ;;\n")
	}
	fmt.Fprint(w, zshFoot)
}

// zshValue returns the name and completion action of a value.
func zshValue(o *option) string {
	can := " "
	switch {
	case o.choices != nil:
		can = "(" + strings.Join(o.choices, " ") + ")"
	case o.isPath():
		can = "_files"
	}
	return ":" + escapeZshSpec(o.value) + ":" + can
}

// escapeZshSpec escapes the delimiters of an _arguments specification.
func escapeZshSpec(s string) string {
	return strings.NewReplacer(`\`, `\\`, `[`, `\[`, `]`, `\]`, `:`, `\:`).Replace(s)
}

func quoteZsh(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" }
