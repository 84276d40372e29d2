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
		usage(p.stdout)
		return nil
	}
	about, err := find(got[0])
	if err != nil {
		return err
	}
	about.printHelp(p.stdout, about.takes())
	return nil
}

// takes returns the flags and arguments of a command by running it with -h. Every
// command parses its flags first, so this has no side effects.
func (c command) takes() *wantsHelp {
	takes, _ := errors.AsType[*wantsHelp](c.run(c, context.Background(), new(process), []string{"-h"}))
	return takes
}

// usage lists the commands.
func usage(w io.Writer) {
	fmt.Fprintln(w, "usage: notifier COMMAND [flags]; \"notifier COMMAND -h\" lists a command's flags")
	fmt.Fprintln(w)
	for _, c := range commands() {
		fmt.Fprintf(w, "  %-10s  %s\n", c.name, c.about)
	}
	fmt.Fprint(w, `
To try the examples shown by -h, run "notifier init -simulated ." in an empty
directory, then start "notifier simulate -dir ." and "notifier serve" there.
`)
}

// usage returns the command's synopsis.
func (c command) usage() string { return strings.TrimSpace("notifier " + c.name + " " + c.args) }

// printHelp prints a command's flags, example and environment variables.
func (c command) printHelp(w io.Writer, takes *wantsHelp) {
	has := false
	fmt.Fprintf(w, "usage: %s\n\n%s %s.\n", c.usage(), c.name, c.about)
	takes.flags.VisitAll(func(*flag.Flag) { has = true })
	if has {
		fmt.Fprintln(w)
		takes.flags.SetOutput(w)
		takes.flags.PrintDefaults()
	}
	fmt.Fprintf(w, "\nexample:\n  %s\n", c.example)
	if len(c.reads) == 0 {
		return
	}
	fmt.Fprint(w, "\nenvironment:\n")
	for _, v := range c.reads {
		fmt.Fprintf(w, "  %s\n    \t%s\n", v.name, v.about)
	}
}
