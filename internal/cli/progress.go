package cli

import (
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/mattn/go-isatty"
)

// isTerminal reports whether w is a terminal. Other character devices, such as /dev/null, are not.
func isTerminal(w io.Writer) bool {
	f, ok := unwrapOutput(w).(*os.File)
	return ok && isatty.IsTerminal(f.Fd())
}

// showProgress displays a message and the elapsed time on a terminal, updating them every second. The caller must
// print nothing else until it calls done, which erases the line.
func (p *process) showProgress(began time.Time, format string, args ...any) (done func()) {
	message := fmt.Sprintf(format, args...)
	return p.showProgressFunc(began, func() string { return message })
}

// showProgressFunc is like showProgress, but calls message at each update.
func (p *process) showProgressFunc(began time.Time, message func() string) (done func()) {
	if !p.interactive {
		return func() {}
	}
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		tick := time.Tick(time.Second)
		line := ""
		for {
			select {
			case <-tick:
				line = fmt.Sprintf("%s: %s", message(), time.Since(began).Round(time.Second))
				fmt.Fprintf(p.stderr, "\r%s", line)
			case <-stop:
				if line != "" {
					fmt.Fprintf(p.stderr, "\r%s\r", strings.Repeat(" ", len(line)))
				}
				return
			}
		}
	}()
	return func() {
		close(stop)
		<-stopped
	}
}
