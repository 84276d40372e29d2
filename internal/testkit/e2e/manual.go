package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// RepoRoot is the root of the repository, relative to a package in test/.
const RepoRoot = "../.."

// DeployDir holds the deployment files.
const DeployDir = RepoRoot + "/deploy"

// RepoPath returns the path of a file in the repository.
func RepoPath(names ...string) string {
	return filepath.Join(append([]string{RepoRoot}, names...)...)
}

// ReadManualPage returns the text of a page. name is relative to docs/.
func ReadManualPage(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(RepoRoot, "docs", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// ReadRunbookCommands returns the commands in the section of docs/on-call.md to which an alert's entry links.
func ReadRunbookCommands(t *testing.T, alert string) (lines []string) {
	t.Helper()
	entry := regexp.MustCompile(`### ` + alert + `\n\n.*\(\.\./on-call\.md#([\w-]+)\)`)
	link := entry.FindStringSubmatch(ReadManualPage(t, "reference/alerts.md"))
	if link == nil {
		t.Fatalf("the entry of %s does not link to docs/on-call.md", alert)
	}
	for section := range strings.SplitSeq(ReadManualPage(t, "on-call.md"), "\n## ") {
		heading, text, _ := strings.Cut(section, "\n")
		if !strings.EqualFold(heading, strings.ReplaceAll(link[1], "-", " ")) {
			continue
		}
		for _, found := range ShellBlock.FindAllStringSubmatch(text, -1) {
			lines = append(lines, SplitChains(SplitCommands(found[2]))...)
		}
	}
	if len(lines) == 0 {
		t.Fatalf("docs/on-call.md has no commands for %s", alert)
	}
	return lines
}

// ShellBlock matches a shell block. Its groups are the test mark, the commands and the expected output.
var ShellBlock = regexp.MustCompile("(?ms)^(?:<!-- test:([^\n]*?) -->\n)?```sh\n(.*?)\n```$(?:\n\n```text\n(.*?)\n```$)?")

// SplitCommands splits a shell block into commands. A command continues after a backslash, within
// quotes, and to the end of a here-document.
func SplitCommands(text string) []string {
	var all []string
	var command, ends string
	for line := range strings.Lines(text + "\n") {
		command += line
		if ends != "" && strings.TrimSpace(line) != ends {
			continue
		}
		if here := HereDocument.FindStringSubmatch(line); ends == "" && here != nil {
			ends = here[1]
			continue
		}
		if ends == "" && needsContinuation(command) {
			continue
		}
		if said := strings.TrimSpace(command); said != "" && !strings.HasPrefix(said, "#") {
			all = append(all, said)
		}
		command, ends = "", ""
	}
	return all
}

// HereDocument matches the start of a here-document, and captures its delimiter.
var HereDocument = regexp.MustCompile(`<<-?\s*['"]?(\w+)`)

// needsContinuation reports whether a shell would wait for another line.
func needsContinuation(command string) bool {
	var quote rune
	escaped := false
	for _, r := range strings.TrimSuffix(command, "\n") {
		switch {
		case escaped:
			escaped = false
		case r == '\\' && quote != '\'':
			escaped = true
		case quote != 0:
			if r == quote {
				quote = 0
			}
		case r == '\'' || r == '"':
			quote = r
		}
	}
	return escaped || quote != 0
}

// SplitChains takes the commands that the terminal intercepts out of chains that are joined by "&& \". The caller must
// require each part to succeed.
func SplitChains(lines []string) (parts []string) {
	const and = " && \\\n"
	for _, line := range lines {
		joinable := false
		for command := range strings.SplitSeq(line, and) {
			command = strings.TrimSpace(command)
			intercepted := strings.HasPrefix(command, "systemctl ") || strings.HasPrefix(command, "notifier init ")
			if joinable && !intercepted {
				parts[len(parts)-1] += and + command
			} else {
				parts = append(parts, command)
			}
			joinable = !intercepted
		}
	}
	return parts
}
