package manual

import (
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit/e2e"
)

// runExamples runs shell blocks in order, and checks the output that the manual shows for them.
func (term *terminal) runExamples(t *testing.T, examples []shellExample) {
	t.Helper()
	for _, example := range examples {
		if example.output == "" {
			term.runCommands(t, example.commands)
			continue
		}
		printed, ok := term.runOnScreen(t, example)
		if missing := findMissingLine(example.output, printed); ok && missing != "" {
			t.Fatalf("%s: the manual shows\n%s\nbut the commands printed\n%s", example.commands[0], missing, printed)
		}
	}
}

// runOnScreen returns what an example prints on a terminal, where some commands have another format than in a pipe.
// If the platform has no terminal for tests, it only runs the commands and returns false.
func (term *terminal) runOnScreen(t *testing.T, example shellExample) (printed string, ok bool) {
	t.Helper()
	window, screen := e2e.OpenPseudoTerminal(t)
	term.screen, term.mayFail = screen, strings.Contains("\n"+example.output, "\nnotifier: ")
	defer func() { term.screen, term.mayFail = nil, false }()
	if screen != nil {
		read := make(chan []byte)
		go func() {
			defer window.Close()
			text, _ := io.ReadAll(window) // ends with an error once the screen is closed
			read <- text
		}()
		defer func() {
			_ = screen.Close()
			if printed = string(<-read); t.Failed() {
				t.Logf("the commands printed:\n%s", printed)
			}
		}()
	}
	term.runCommands(t, example.commands)
	return "", screen != nil
}

// variableText matches what differs between runs: timestamps, durations and spacing.
var variableText = regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:.]+Z|took \S+|\s+`)

// findMissingLine returns the first line of shown that printed lacks, or "". The lines must be in order, but the
// manual may omit others, wrap long ones, and replace any text with an ellipsis.
func findMissingLine(shown, printed string) string {
	normalize := func(s string) string {
		return variableText.ReplaceAllStringFunc(s, func(text string) string {
			if strings.TrimSpace(text) == "" {
				return " "
			}
			return "*"
		})
	}
	rest := normalize(printed)
	for line := range strings.Lines(shown) {
		for part := range strings.SplitSeq(normalize(strings.TrimSpace(line)), "…") {
			var found bool
			if _, rest, found = strings.Cut(rest, part); !found {
				return line
			}
		}
	}
	return ""
}

func TestFindMissingLine(t *testing.T) {
	t.Parallel()
	const printed = "ntf_06h  sent\r\n  #1  2026-12-01T09:00:00.5Z  took 17ms  250 Ok\r\n"
	for shown, want := range map[string]string{
		"ntf_… sent\n#1 2027-01-02T10:00:00Z took 3ms\n250 Ok": "",
		"ntf_…  rejected":    "ntf_…  rejected",
		"250 Ok\nntf_… sent": "ntf_… sent",
	} {
		if got := findMissingLine(shown, printed); got != want {
			t.Errorf("%q: got %q, want %q", shown, got, want)
		}
	}
}
