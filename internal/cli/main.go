// Package cli implements the notifier command.
package cli

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/notifier/notifier/internal/cli/hangup"
)

// Main runs the command named by os.Args and returns its exit code. If not empty,
// buildVersion and buildCommit override Go's embedded build information.
func Main(buildVersion, buildCommit string) int {
	version, commit = buildVersion, buildCommit
	ctx := context.Background()
	if len(os.Args) < 2 || !takesHangups(os.Args[1]) {
		until, stopHangup := hangup.NotifyContext(ctx)
		defer stopHangup()
		ctx = until
	}
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	// The first signal starts a graceful shutdown. A second one kills the process.
	context.AfterFunc(ctx, stop)
	return execute(ctx, os.Args[1:], os.Getenv, os.Stdout, os.Stderr)
}

// execute runs a command and returns its exit code. It prints any error as one line
// on stderr.
func execute(ctx context.Context, args []string, getenv func(string) string, stdout, stderr io.Writer) int {
	err := run(ctx, args, getenv, stdout, stderr)
	if err != nil {
		fmt.Fprintln(stderr, "notifier: "+oneLine(err))
	}
	return exitCode(err)
}

// takesHangups reports whether a command handles SIGHUP itself.
func takesHangups(name string) bool {
	c, err := find(name)
	return err == nil && c.hangups
}
