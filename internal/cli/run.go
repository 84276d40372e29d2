package cli

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode/utf8"
)

// process is what a command has of the world around it.
type process struct {
	getenv         func(string) string
	stdin          io.Reader
	stdout, stderr io.Writer
	// watched says that somebody sees stderr as it is written.
	watched bool
}

// wantsHelp ends a command that was given -h, before it has done anything. It
// carries what the command takes.
type wantsHelp struct {
	flags *flag.FlagSet
	// args are the names of the arguments beside the flags, as parse has them.
	args []string
}

func (*wantsHelp) Error() string { return "help requested" }

// usageError is a command used in a wrong way: exit code 2.
type usageError struct{ message string }

func (e *usageError) Error() string { return e.message }

func wrongUsage(format string, args ...any) error {
	return &usageError{fmt.Sprintf(format, args...)}
}

// notSo says that what a command checks does not hold: exit code 3.
type notSo struct{ message string }

func (e *notSo) Error() string { return e.message }

// misconfigured says that a supervised serve cannot begin before somebody corrects
// its configuration: exit code 78, which is EX_CONFIG of sysexits.h.
type misconfigured struct{ error }

func (e *misconfigured) Unwrap() error { return e.error }

// exitCode is the exit code of a run that ended with err.
func exitCode(err error) int {
	var wrong *usageError
	var not *notSo
	var config *misconfigured
	switch {
	case err == nil:
		return 0
	case errors.As(err, &wrong):
		return 2
	case errors.As(err, &not):
		return 3
	case errors.As(err, &config):
		return 78
	default:
		return 1
	}
}

// oneLine is what is printed of an error: causes that came as several lines
// stand beside each other.
func oneLine(err error) string {
	lines := strings.Split(strings.TrimSpace(err.Error()), "\n")
	for i := range lines {
		lines[i] = strings.TrimSpace(lines[i])
	}
	return strings.Join(lines, "; ")
}

// run does what args say. Its error is one line that says what to do next.
func run(ctx context.Context, args []string, getenv func(string) string, stdout, stderr io.Writer) error {
	p := &process{getenv: getenv, stdin: os.Stdin, stdout: stdout, stderr: stderr, watched: isTerminal(stderr)}
	if len(args) == 0 {
		return wrongUsage("missing command; %s", known())
	}
	name := args[0]
	if name == "-h" || name == "--help" || name == "-help" {
		usage(stdout)
		return nil
	}
	if name == "-version" || name == "--version" {
		name = "version"
	}
	c, err := find(name)
	if err != nil {
		return err
	}
	err = c.run(c, ctx, p, args[1:])
	if takes, ok := errors.AsType[*wantsHelp](err); ok {
		c.printHelp(stdout, takes)
		return nil
	}
	return err
}

// flags returns an empty set of flags for the command. It prints nothing by
// itself: parse does.
func (c command) flags() *flag.FlagSet {
	f := flag.NewFlagSet(c.name, flag.ContinueOnError)
	f.SetOutput(io.Discard)
	return f
}

// parse reads flags and arguments in any order and wants exactly the arguments
// that are named; one in brackets may be left out.
func (c command) parse(f *flag.FlagSet, args []string, names ...string) ([]string, error) {
	var got []string
	for {
		err := f.Parse(args)
		if errors.Is(err, flag.ErrHelp) {
			return nil, &wantsHelp{f, names}
		}
		if err != nil {
			return nil, wrongUsage(`%s: %v; "notifier %s -h" lists the flags`, c.name, err, c.name)
		}
		if f.NArg() == 0 {
			break
		}
		got, args = append(got, f.Arg(0)), f.Args()[1:]
	}
	if name := misspelt(f); name != "" {
		return nil, wrongUsage("%s: -%s: %v", c.name, name, errNotUTF8)
	}
	switch {
	case len(got) < len(names) && !strings.HasPrefix(names[len(got)], "["):
		return nil, wrongUsage("%s requires %s; usage: notifier %s %s", c.name, names[len(got)], c.name, c.args)
	case len(got) > len(names):
		return nil, wrongUsage("%s: unexpected argument %q; usage: notifier %s %s", c.name, got[len(names)], c.name, c.args)
	}
	return got, nil
}

// parseShow parses a command of the form "show NAME" and returns the argument.
func (c command) parseShow(f *flag.FlagSet, args []string, name string) (string, error) {
	got, err := c.parse(f, args, "show", name)
	if err != nil {
		return "", err
	}
	if got[0] != "show" {
		return "", wrongUsage("%s: unknown subcommand %q; usage: notifier %s %s", c.name, got[0], c.name, c.args)
	}
	return got[1], nil
}

// errNotUTF8 is what is wrong with a text whose letters would reach people as others.
var errNotUTF8 = errors.New("the value is not UTF-8; set the terminal to UTF-8")

// misspelt returns a flag whose text is not UTF-8; empty: there is none. The name of
// a file may have any bytes.
func misspelt(f *flag.FlagSet) (name string) {
	f.Visit(func(g *flag.Flag) {
		if of, _ := flag.UnquoteUsage(g); of != "FILE" && of != "DIR" && !utf8.ValidString(g.Value.String()) {
			name = g.Name
		}
	})
	return name
}

// wasSet reports whether a flag was given.
func wasSet(f *flag.FlagSet, name string) (set bool) {
	f.Visit(func(g *flag.Flag) { set = set || g.Name == name })
	return set
}
