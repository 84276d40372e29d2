package cli

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"strings"
)

// help lists the commands, or prints the -h output of one.
func (c command) help(_ context.Context, p *process, args []string) error {
	got, err := c.parse(c.flags(), args, "[COMMAND]")
	if err != nil {
		return err
	}
	if len(got) == 0 {
		printCommandList(p.stdout)
		return nil
	}
	about, err := findCommand(got[0])
	if err != nil {
		return err
	}
	about.printHelp(p.stdout, about.declaredFlags())
	return nil
}

// declaredFlags returns the flags and arguments of a command by running it with -h. Every command parses its flags
// first, so this has no side effects.
func (c command) declaredFlags() *helpRequest {
	request, _ := errors.AsType[*helpRequest](c.run(c, context.Background(), new(process), []string{"-h"}))
	return request
}

func printCommandList(w io.Writer) {
	fmt.Fprintln(w, "usage: notifier COMMAND [flags]; \"notifier COMMAND -h\" lists a command's flags")
	for _, group := range commandGroups() {
		fmt.Fprintf(w, "\n%s:\n", group.task)
		for _, c := range group.commands {
			fmt.Fprintf(w, "  %-12s  %s\n", c.name, c.about)
		}
	}
	fmt.Fprint(w, `
To try the examples shown by -h, run "notifier init -simulated ." in an empty
directory, then start "notifier simulate -dir ." and "notifier serve" there.
`)
}

func (c command) synopsis() string { return strings.TrimSpace("notifier " + c.name + " " + c.args) }

// printHelp prints a command's flags, example and environment variables.
func (c command) printHelp(w io.Writer, request *helpRequest) {
	hasFlags := false
	fmt.Fprintf(w, "usage: %s\n\n%s %s.\n", c.synopsis(), c.name, c.about)
	request.flags.VisitAll(func(*flag.Flag) { hasFlags = true })
	if hasFlags {
		fmt.Fprintln(w)
		request.flags.SetOutput(w)
		request.flags.PrintDefaults()
	}
	fmt.Fprintf(w, "\nexample:\n  %s\n", c.example)
	if len(c.envVars) == 0 {
		return
	}
	fmt.Fprint(w, "\nenvironment:\n")
	for _, v := range c.envVars {
		fmt.Fprintf(w, "  %s\n    \t%s\n", v.name, v.about)
	}
}
