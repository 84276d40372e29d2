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
	var script func(io.Writer, []command)
	switch got[0] {
	case "bash":
		script = bashCompletion
	case "zsh":
		script = zshCompletion
	case "fish":
		script = fishCompletion
	default:
		return wrongUsage("completion: unsupported shell %q; allowed: %s", got[0], strings.Join(shells(), ", "))
	}
	script(p.stdout, commands())
	return nil
}

func shells() []string { return []string{"bash", "zsh", "fish"} }

// option describes a flag or a positional argument.
type option struct {
	name  string
	about string
	// value is the placeholder for the flag's value, or empty for a boolean flag.
	value string
	// words lists the allowed values. It is empty for free-form values.
	words []string
}

// isPath reports whether the value is a file or a folder.
func (o *option) isPath() bool { return o.value == "FILE" || o.value == "DIR" }

// options returns the command's flags and positional argument. argument.value is
// empty if the command takes no argument.
func (c command) options() (flags []option, argument option) {
	takes := c.takes()
	takes.flags.VisitAll(func(f *flag.Flag) {
		value, about := flag.UnquoteUsage(f)
		switch f.DefValue {
		case "", "0", "0s", "false":
		default:
			about += " (default " + f.DefValue + ")"
		}
		flags = append(flags, option{f.Name, about, value, c.words[f.Name]})
	})
	if len(takes.args) > 0 {
		argument.value = strings.Trim(takes.args[0], "[]")
		argument.words = c.words[argument.value]
	}
	if argument.value == "COMMAND" {
		argument.words = commandNames()
	}
	return flags, argument
}
