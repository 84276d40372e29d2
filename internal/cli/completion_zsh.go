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

// zshCompletion writes a function that hands the flags of the command on the
// line to _arguments.
func zshCompletion(w io.Writer, all []command) {
	fmt.Fprint(w, zshHead)
	for _, c := range all {
		fmt.Fprintf(w, "			%s\n", zshQuoted(c.name+":"+c.about))
	}
	fmt.Fprint(w, "		)\n		_describe command commands ;;\n	argument)\n		case $words[1] in\n")
	for _, c := range all {
		flags, argument := c.options()
		fmt.Fprintf(w, "		%s) _arguments", c.name)
		for _, f := range flags {
			// The asterisk makes the flag repeatable.
			spec := "*-" + f.name
			if f.value != "" {
				spec += "="
			}
			spec += "[" + zshEscaped(f.about) + "]"
			if f.value != "" {
				spec += zshValue(&f)
			}
			fmt.Fprintf(w, " \\\n			%s", zshQuoted(spec))
		}
		if argument.value != "" {
			fmt.Fprintf(w, " \\\n			%s", zshQuoted("1"+zshValue(&argument)))
		}
		fmt.Fprint(w, " ;;\n")
	}
	fmt.Fprint(w, zshFoot)
}

// zshValue returns the name and completion action of a value.
func zshValue(o *option) string {
	can := " "
	switch {
	case o.words != nil:
		can = "(" + strings.Join(o.words, " ") + ")"
	case o.isPath():
		can = "_files"
	}
	return ":" + zshEscaped(o.value) + ":" + can
}

// zshEscaped escapes the delimiters of an _arguments specification.
func zshEscaped(s string) string {
	return strings.NewReplacer(`\`, `\\`, `[`, `\[`, `]`, `\]`, `:`, `\:`).Replace(s)
}

func zshQuoted(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" }
