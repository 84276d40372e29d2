// Package cli implements the notifier command.
package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/notifier/notifier/internal/cli/hangup"
)

// Main runs the command named by os.Args and returns its exit code. If not empty,
// version and commit override Go's embedded build information.
func Main(version, commit string) int {
	ctx := context.Background()
	if len(os.Args) < 2 || !handlesHangup(os.Args[1]) {
		until, stopHangup := hangup.NotifyContext(ctx)
		defer stopHangup()
		ctx = until
	}
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	// The first signal starts a graceful shutdown. A second one kills the process.
	context.AfterFunc(ctx, stop)
	p := &process{getenv: os.Getenv, stdin: os.Stdin, stdout: os.Stdout, stderr: os.Stderr, interactive: isTerminal(os.Stderr), version: version, commit: commit}
	_, p.hasKeyVariable = os.LookupEnv(envKey.name)
	return execute(ctx, p, os.Args[1:])
}

// execute runs a command and returns its exit code. It prints any error as one line
// on stderr.
func execute(ctx context.Context, p *process, args []string) int {
	stdout := &checkedOutput{w: p.stdout}
	p.stdout = stdout
	err := run(ctx, p, args)
	switch {
	case p.log != nil: // a service does not depend on its standard output
		err = errors.Join(err, p.log.flush())
	case err == nil && stdout.err() != nil:
		err = fmt.Errorf("the command ran, but its output could not be written: %w", stdout.err())
	}
	if err != nil {
		fmt.Fprintln(p.stderr, "notifier: "+errorLine(err))
		if p.log != nil {
			_ = p.log.flush() // the exit code already reports a failure
		}
	}
	return exitCode(err)
}

// handlesHangup reports whether a command handles SIGHUP itself.
func handlesHangup(name string) bool {
	c, err := findCommand(name)
	return err == nil && c.handlesHangup
}
