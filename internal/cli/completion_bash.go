package cli

import (
	"fmt"
	"io"
	"strings"
)

const bashHead = `# bash completion for notifier. Source it, or save it as
# ~/.local/share/bash-completion/completions/notifier
_notifier() {
	local IFS=$' \t\n' words= dash=
	local cur=${COMP_WORDS[COMP_CWORD]} prev=${COMP_WORDS[COMP_CWORD-1]}
	# bash splits -flag=value into three words.
	[[ $prev == = ]] && prev=${COMP_WORDS[COMP_CWORD-2]}
	[[ $cur == = ]] && cur=
	# A flag may have two dashes.
	[[ $cur == --* ]] && dash=-
	prev=${prev/#--/-}
`

const bashFoot = `	esac
	COMPREPLY=($(compgen -P "$dash" -W "$words" -- "${cur#"$dash"}"))
}
complete -o default -F _notifier notifier
`

// writeBashCompletion writes a function that selects candidates by the command and the
// flag before the cursor. Without candidates, bash offers files unless the flag is
// known not to take a path.
func writeBashCompletion(w io.Writer, all []command) {
	fmt.Fprint(w, bashHead)
	fmt.Fprintf(w, "	((COMP_CWORD == 1)) && words='%s'\n	((COMP_CWORD > 1)) && case ${COMP_WORDS[1]} in\n", strings.Join(namesOf(all), " "))
	for _, c := range all {
		flags, argument := c.completionOptions()
		fmt.Fprintf(w, "	%s)\n		case $prev in\n", c.name)
		var offered, paths, free []string
		for _, f := range flags {
			offered = append(offered, "-"+f.name)
			switch {
			case f.value == "":
			case f.choices != nil:
				fmt.Fprintf(w, "		-%s) words='%s' ;;\n", f.name, strings.Join(f.choices, " "))
			case f.isPath():
				paths = append(paths, "-"+f.name)
			default:
				free = append(free, "-"+f.name)
			}
		}
		if paths != nil {
			fmt.Fprintf(w, "		%s) ;;\n", strings.Join(paths, "|"))
		}
		if free != nil {
			fmt.Fprintf(w, "		%s) compopt +o default 2>/dev/null ;;\n", strings.Join(free, "|"))
		}
		only := ""
		if argument.isPath() {
			only = "[[ $cur == -* ]] && "
		}
		fmt.Fprintf(w, "		*) %swords='%s' ;;\n		esac ;;\n", only, strings.Join(append(offered, argument.choices...), " "))
	}
	fmt.Fprint(w, bashFoot)
}
