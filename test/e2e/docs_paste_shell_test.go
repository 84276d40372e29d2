package e2e

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

var (
	// pastableBlock also matches a shell block that is indented in a list.
	pastableBlock = regexp.MustCompile("(?ms)^ *```(?:sh|bash)\n(.*?)^ *```$")
	// shellComment matches a comment, which may contain an unpaired apostrophe.
	shellComment = regexp.MustCompile(`(?m)(^|\s)# .*$`)
	// shellCloser matches a command that ends the shell, or makes a later error end it.
	shellCloser = regexp.MustCompile(`(?m)(^|[;&|{)]|\b(then|else|do))\s*` +
		`(exit|logout|exec|set( +[-+]?\w+)* +(-\w*[eu]\w*|errexit|nounset)|kill( +-\w+)? +(0|\$\$))([\s;]|$)`)
)

// findShellCloser returns the first command of a block that can close the shell into which the block is pasted.
func findShellCloser(block string) string {
	commands := splitCommands(shellComment.ReplaceAllString(block, ""))
	for i, command := range commands {
		if at := hereDocument.FindStringIndex(command); at != nil {
			rest, _, _ := strings.Cut(command[at[0]:], "\n")
			commands[i] = command[:at[0]] + rest
		}
	}
	return shellCloser.FindString(stripQuotesAndSubshells(strings.Join(commands, "\n")))
}

func stripQuotesAndSubshells(script string) string {
	var kept strings.Builder
	closers := []byte{0} // a stack, with 0 for the top level
	for i := 0; i < len(script); i++ {
		c := script[i]
		switch closer := closers[len(closers)-1]; {
		case c == closer:
			closers = closers[:len(closers)-1]
		case closer == '\'':
			continue
		case c == '\\':
			i++
		case c == '(' && (closer != '"' || script[i-1] == '$'):
			closers = append(closers, ')')
		case closer != '"' && (c == '"' || c == '\''):
			closers = append(closers, c)
		case closer == 0:
			kept.WriteByte(c)
		}
	}
	return kept.String()
}

func TestFindShellCloser(t *testing.T) {
	t.Parallel()
	for block, want := range map[string]bool{
		"cd a || exit 1":                      true,
		"a || { echo \"it's (bad\"; exit; }":  true,
		"if a; then exit; fi":                 true,
		"a   # it's fine\nset -euo pipefail":  true,
		"set -C -o errexit":                   true,
		"(a) && \\\n  exec b":                 true,
		"kill -HUP $$":                        true,
		"cat <<'END' || exit\nit's\nEND":      true,
		"cat >a <<'END'\nset -e\nexec b\nEND": false,
		"(\nset -e\na \"$(b \")\")\"\nexit)":  false,
		"kubectl exec a -- sh -c 'b; exit'":   false,
		"set -- a b\nkill -0 $PID":            false,
	} {
		if got := findShellCloser(block); (got != "") != want {
			t.Errorf("%q: got %q, want a match: %t", block, got, want)
		}
	}
}

func TestPages_NoBlockClosesTheShell(t *testing.T) {
	t.Parallel()
	for _, page := range append(listManualPages(t), repoPath("CHANGELOG.md"), repoPath("CONTRIBUTING.md")) {
		for _, block := range readPastableBlocks(t, page) {
			if found := findShellCloser(block); found != "" {
				t.Errorf("%s: %q can close the reader's shell: use && or a subshell in\n%s", page, found, block)
			}
		}
	}
}

func readPastableBlocks(t *testing.T, page string) (blocks []string) {
	t.Helper()
	text, err := os.ReadFile(page)
	requireNoError(t, err)
	for _, found := range pastableBlock.FindAllStringSubmatch(string(text), -1) {
		blocks = append(blocks, found[1])
	}
	return blocks
}
