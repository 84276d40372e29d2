package cli

import (
	"bytes"
	"strings"
	"testing"
)

// TestManual_Golden compares the page of one command with one that groff has
// nothing to say against.
func TestManual_Golden(t *testing.T) {
	t.Parallel()
	var b bytes.Buffer
	writeManual(&b, build{Version: "v1.2.3", Time: "2026-01-02T03:04:05Z"}, []command{player()})
	golden(t, "play.1", b.Bytes())
}

func TestManual_HasEveryCommand(t *testing.T) {
	t.Parallel()
	page := newCLI(t, nil).ok("manual")
	for _, c := range commands() {
		if want := "\n.SS " + manualArg(c.usage()) + "\n" + c.name + " "; !strings.Contains(page, want) {
			t.Errorf("got a page without %q", want)
		}
	}
	for _, want := range []string{`\fB\-provider\-log\fR \fIFILE\fR`, `\fBNOTIFIER_SERVER\fR`, `.SH "EXIT STATUS"`} {
		if !strings.Contains(page, want) {
			t.Errorf("got a page without %q", want)
		}
	}
}
