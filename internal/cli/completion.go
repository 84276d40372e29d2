package cli

import (
	"context"
	"flag"
	"io"
	"strings"
)

// completion prints a completion script generated from the commands' flag sets.
func (c command) completion(_ context.Context, p *process, args []string) error {
	got, err := c.parse(c.flags(), args, "SHELL")
	if err != nil {
		return err
	}
	scripts := map[string]func(io.Writer, []command){"bash": writeBashCompletion, "zsh": writeZshCompletion, "fish": writeFishCompletion}
	script, ok := scripts[got[0]]
	if !ok {
		return usageErrorf("completion: unsupported shell %q; allowed: %s", got[0], strings.Join(shellNames(), ", "))
	}
	script(p.stdout, commands())
	return nil
}

func shellNames() []string { return []string{"bash", "zsh", "fish"} }

// option describes a flag or a positional argument.
type option struct {
	name  string
	about string
	// value is the placeholder for the flag's value, or empty for a boolean flag.
	value string
	// choices lists the allowed values. It is empty for free-form values.
	choices []string
}

// isPath reports whether the value is a file or a folder.
func (o *option) isPath() bool { return o.value == "FILE" || o.value == "DIR" }

// completionOptions returns the command's flags and positional argument. argument.value is
// empty if the command takes no argument.
func (c command) completionOptions() (flags []option, argument option) {
	declared := c.declaredFlags()
	declared.flags.VisitAll(func(f *flag.Flag) {
		value, about := flag.UnquoteUsage(f)
		switch f.DefValue {
		case "", "0", "0s", "false":
		default:
			about += " (default " + f.DefValue + ")"
		}
		flags = append(flags, option{f.Name, about, value, c.choices[f.Name]})
	})
	if len(declared.args) > 0 {
		argument.value = strings.Trim(declared.args[0], "[]")
		argument.choices = c.choices[argument.value]
	}
	if argument.value == "COMMAND" {
		argument.choices = commandNames()
	}
	return flags, argument
}
