package cli

import (
	"bytes"
	"strings"
	"testing"
)

// The man page must match the golden file, which is known to pass groff without warnings.
func TestManual_Golden(t *testing.T) {
	t.Parallel()
	var b bytes.Buffer
	writeManual(&b, build{Version: "v1.2.3", Time: "2026-01-02T03:04:05Z"}, []command{sampleCommand()})
	checkGolden(t, "play.1", b.Bytes())
}

func TestManual_HasEveryCommand(t *testing.T) {
	t.Parallel()
	page := newCLI(t, nil).mustRun("manual")
	for _, c := range commands() {
		if want := "\n.SS " + quoteRoff(c.synopsis()) + "\n" + c.name + " "; !strings.Contains(page, want) {
			t.Errorf("got a page without %q", want)
		}
	}
	for _, want := range []string{`\fB\-provider\-log\fR \fIFILE\fR`, `\fBNOTIFIER_SERVER\fR`, `.SH "EXIT STATUS"`} {
		if !strings.Contains(page, want) {
			t.Errorf("got a page without %q", want)
		}
	}
}
