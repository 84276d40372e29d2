package manual

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit/e2e"
)

var (
	// pastableBlock also matches a shell block that is indented in a list.
	pastableBlock = regexp.MustCompile("(?ms)^ *```(?:sh|bash|zsh|shell)\n(.*?)^ *```$")
	// shellToken matches an escaped character, a quoted string, or a comment, which it captures.
	shellToken = regexp.MustCompile(`(?s)\\[^\n]|'[^']*'|"(?:\\.|[^"\\])*"|(?:^|[\s;&|()])(#[^\n]*)`)
	// shellCloser matches a command that ends the shell, or makes a later error end it.
	shellCloser = regexp.MustCompile(`(?m)(^|[;&|{)]|\b(then|else|do))\s*` +
		`(exit|logout|exec|set( +[-+]?\w+)* +(-\w*[eu]\w*|errexit|nounset)|kill( +-\w+)? +(0|\$\$))([\s;]|$)`)
)

// findShellCloser returns the first command of a block that can close the shell into which the block is pasted.
func findShellCloser(block string) string {
	return shellCloser.FindString(stripQuotesAndSubshells(stripHereDocuments(block)))
}

// findShellComment returns the first comment of a block that is outside a here-document.
func findShellComment(block string) string {
	for _, token := range shellToken.FindAllStringSubmatch(stripHereDocuments(block), -1) {
		if token[1] != "" {
			return token[1]
		}
	}
	return ""
}

func stripHereDocuments(block string) string {
	var kept strings.Builder
	delimiter := ""
	for line := range strings.Lines(block) {
		if delimiter == "" {
			kept.WriteString(line)
			if found := e2e.HereDocument.FindStringSubmatch(line); found != nil {
				delimiter = found[1]
			}
		} else if strings.TrimSpace(line) == delimiter {
			delimiter = ""
		}
	}
	return kept.String()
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
		"a\nset -euo pipefail":                true,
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

func TestFindShellComment(t *testing.T) {
	t.Parallel()
	for block, want := range map[string]string{
		"# first\na":                       "# first",
		"a   # it's slow\nb 'c'":           "# it's slow",
		"(\n  a \"it's\";#b\n)":            "#b",
		"a && \\\n# b\nc":                  "# b",
		"cat <<'END' # a\nb\nEND":          "# a",
		"cat <<'END'\nit's # a\nEND\n# b":  "# b",
		`a ' #b' "\" #c" \#d e#f $# ${#g}`: "",
	} {
		if got := findShellComment(block); got != want {
			t.Errorf("%q: got %q, want %q", block, got, want)
		}
	}
}

func TestPages_BlocksCanBePasted(t *testing.T) {
	t.Parallel()
	for _, page := range listMarkdownFiles(t) {
		for _, block := range readPastableBlocks(t, page) {
			if found := findShellComment(block); found != "" {
				t.Errorf("%s: interactive zsh does not treat %q as a comment: move it out of the block", page, found)
			}
			if found := findShellCloser(block); found != "" {
				t.Errorf("%s: %q can close the reader's shell: use && or a subshell in\n%s", page, found, block)
			}
		}
	}
}

// listMarkdownFiles returns the paths of the project's own Markdown files.
func listMarkdownFiles(t *testing.T) (pages []string) {
	t.Helper()
	e2e.RequireNoError(t, filepath.WalkDir(e2e.RepoPath(), func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && slices.Contains([]string{".git", ".venv", "dist", "node_modules", "vendor"}, entry.Name()) {
			return fs.SkipDir
		}
		if filepath.Ext(path) == ".md" {
			pages = append(pages, path)
		}
		return nil
	}))
	return pages
}

func readPastableBlocks(t *testing.T, page string) (blocks []string) {
	t.Helper()
	text, err := os.ReadFile(page)
	e2e.RequireNoError(t, err)
	for _, found := range pastableBlock.FindAllStringSubmatch(string(text), -1) {
		blocks = append(blocks, found[1])
	}
	return blocks
}
