package postgres

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os/exec"
	"strconv"
	"strings"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

var programVersion = lazyregexp.New(`\(PostgreSQL\) (\d+)`)

// requireProgram returns the major version of one of Postgres's client programs, or an error that names its package.
func requireProgram(ctx context.Context, name string, oldest int) (major int, err error) {
	advice := fmt.Sprintf("install postgresql-client-%d (Debian, Ubuntu), postgresql%[1]d (RHEL) or libpq (Homebrew), and put it on the PATH", oldest)
	out, err := exec.CommandContext(ctx, name, "--version").Output()
	m := programVersion.FindStringSubmatch(string(out))
	if ctx.Err() != nil {
		return 0, ctx.Err()
	}
	if err != nil || m == nil {
		return 0, fmt.Errorf("%s is missing or does not run: %s", name, advice)
	}
	if major, _ = strconv.Atoi(m[1]); major < oldest {
		return 0, fmt.Errorf("%s %d is too old for Postgres %d: %s", name, major, oldest, advice)
	}
	return major, nil
}

// runProgram runs a program with its output in w. The error has the program's own message, or that of w.
func runProgram(cmd *exec.Cmd, w io.Writer) error {
	var stderr bytes.Buffer
	out := &firstErrorWriter{Writer: w}
	cmd.Stdout = out
	cmd.Stderr = &stderr
	err := cmd.Run()
	switch {
	case out.err != nil:
		return out.err
	case err != nil && stderr.Len() > 0:
		return fmt.Errorf("%s (%w)", strings.TrimSpace(stderr.String()), err)
	case err != nil:
		return fmt.Errorf("%s: %w", cmd.Args[0], err)
	}
	return nil
}

// firstErrorWriter keeps the cause of a failed write, which the program would report only as a broken pipe.
type firstErrorWriter struct {
	io.Writer
	err error
}

func (w *firstErrorWriter) Write(p []byte) (n int, err error) {
	if n, err = w.Writer.Write(p); w.err == nil {
		w.err = err
	}
	return n, err
}
