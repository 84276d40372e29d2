package cli

import (
	"fmt"
	"io"
	"os"
	"strings"
	"time"
)

// isTerminal reports whether somebody watches what is written to w. It takes
// every device for characters for a terminal: others, such as /dev/null, are not
// spoilt by what is meant for people.
func isTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}

// working tells whoever watches a terminal what has been under way since began:
// one line on stderr, written over each second. Nothing else may be printed
// until done is called, which takes the line away.
func (p *process) working(began time.Time, format string, args ...any) (done func()) {
	doing := fmt.Sprintf(format, args...)
	return p.workingOn(began, func() string { return doing })
}

// workingOn is working with a text that says each time how far it is.
func (p *process) workingOn(began time.Time, doing func() string) (done func()) {
	if !p.watched {
		return func() {}
	}
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		tick := time.NewTicker(time.Second)
		defer tick.Stop()
		line := ""
		for {
			select {
			case <-tick.C:
				line = fmt.Sprintf("%s: %s", doing(), time.Since(began).Round(time.Second))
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
