package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/notifier/notifier/servertest"
)

// block is one block of commands on a page. The comment above it says which
// test types it, or why none does: <!-- test:NAME --> or <!-- test:none: WHY -->.
type block struct {
	mark     string
	commands []string
}

var shellBlock = regexp.MustCompile("(?ms)^(?:<!-- test:([^\n]*?) -->\n)?```sh\n(.*?)\n```$")

// blocks are the blocks of commands of a page, in their order.
func blocks(t *testing.T, page string) []block {
	t.Helper()
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	var all []block
	for _, found := range shellBlock.FindAllStringSubmatch(string(text), -1) {
		all = append(all, block{mark: found[1], commands: commandsIn(found[2])})
	}
	return all
}

// commandsIn splits what stands in a block into commands. One goes on in the next
// line after a backslash, within quotes, or until its << ends.
func commandsIn(text string) []string {
	var all []string
	var command, ends string
	for line := range strings.Lines(text + "\n") {
		command += line
		if ends != "" && strings.TrimSpace(line) != ends {
			continue
		}
		if here := hereDocument.FindStringSubmatch(line); ends == "" && here != nil {
			ends = here[1]
			continue
		}
		if ends == "" && unfinished(command) {
			continue
		}
		if said := strings.TrimSpace(command); said != "" && !strings.HasPrefix(said, "#") {
			all = append(all, said)
		}
		command, ends = "", ""
	}
	return all
}

var hereDocument = regexp.MustCompile(`<<-?\s*['"]?(\w+)`)

// unfinished reports whether a shell would wait for another line.
func unfinished(command string) bool {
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

func TestCommandsIn(t *testing.T) {
	t.Parallel()
	got := commandsIn("a 'b\nc' d\n# said\ne \\\n  f\n\ncat >g <<'END'\nit's\nEND\nh")
	want := []string{"a 'b\nc' d", "e \\\n  f", "cat >g <<'END'\nit's\nEND", "h"}
	if fmt.Sprintf("%q", got) != fmt.Sprintf("%q", want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func page(names ...string) string {
	return filepath.Join(append([]string{"../.."}, names...)...)
}

// marked are the commands of a page's blocks with one mark.
func marked(t *testing.T, page, mark string) []string {
	t.Helper()
	var all []string
	for _, b := range blocks(t, page) {
		if b.mark == mark {
			all = append(all, b.commands...)
		}
	}
	if len(all) == 0 {
		t.Fatalf("%s has no commands marked test:%s", page, mark)
	}
	return all
}

// manual is every page that has commands for its reader to type.
func manual(t *testing.T) []string {
	t.Helper()
	all := []string{page("README.md")}
	for _, pattern := range []string{page("docs", "*.md"), page("channels", "*", "README.md")} {
		found, err := filepath.Glob(pattern)
		if err != nil || len(found) < 5 {
			t.Fatalf("%s finds %v, %v, want the pages", pattern, found, err)
		}
		all = append(all, found...)
	}
	return all
}

// TestPages_EveryBlockIsTyped finds commands that nothing runs, and so may rot.
func TestPages_EveryBlockIsTyped(t *testing.T) {
	t.Parallel()
	typed := regexp.MustCompile(`^(readme|request|nodes|page|packages|none: .{10,})$`)
	for _, page := range manual(t) {
		for _, b := range blocks(t, page) {
			if !typed.MatchString(b.mark) {
				t.Errorf("%s: the block that begins with %q has the mark %q, want the test that types it, or none: and the reason", page, b.commands[0], b.mark)
			}
		}
	}
}

// wantSent holds that the message was sent, and that status says so.
func wantSent(t *testing.T, seen map[string]string) {
	t.Helper()
	if !strings.Contains(seen["send"], `"state":"sent"`) {
		t.Errorf("send printed %s, want a notification that is sent", seen["send"])
	}
	if !strings.Contains(seen["status"], "order-42/shipped") || !strings.Contains(seen["status"], "sent") {
		t.Errorf("status printed %s, want the timeline of the notification", seen["status"])
	}
}

// TestREADME_FirstMessage types what README says of the first message.
func TestREADME_FirstMessage(t *testing.T) {
	t.Parallel()
	term := newTerminal(t)
	wantSent(t, term.typed(t, marked(t, page("README.md"), "readme")))
	if seen := term.typed(t, marked(t, page("README.md"), "request")); !strings.Contains(seen["-i"], `"state":"sent"`) {
		t.Errorf("curl printed %s, want a notification that is sent", seen["-i"])
	}
}

// Where no network can be made, the same commands run on other ports.
func TestREADME_FirstMessageOnOtherPorts(t *testing.T) {
	t.Parallel()
	wantSent(t, newTerminalBeside(t).typed(t, marked(t, page("README.md"), "readme")))
}

// installed returns a terminal in an installation that runs, as the pages of the
// manual expect it.
func installed(t *testing.T) *terminal {
	t.Helper()
	term := newTerminal(t)
	term.typed(t, []string{
		"notifier init -simulated .", "notifier simulate -dir . &", "notifier serve &",
		// A page's first command may be one that does not wait for the providers.
		"curl -s --retry 60 --retry-delay 1 --retry-connrefused http://127.0.0.1:2080/_simulate/inbox",
	})
	return term
}

// TestManual types the commands of each page, one after the other into an
// installation of its own. Each has to succeed.
func TestManual(t *testing.T) {
	t.Parallel()
	pages, err := filepath.Glob(page("docs", "*.md"))
	if err != nil || len(pages) < 10 {
		t.Fatalf("the pages are %v, %v, want the manual", pages, err)
	}
	for _, page := range pages {
		var commands []string
		for _, b := range blocks(t, page) {
			if b.mark == "page" {
				commands = append(commands, b.commands...)
			}
		}
		if len(commands) == 0 {
			continue
		}
		t.Run(filepath.Base(page), func(t *testing.T) {
			t.Parallel()
			installed(t).typed(t, commands)
		})
	}
}

// TestChannelPages types what the page of each channel says of trying it, one
// after the other into one installation.
func TestChannelPages(t *testing.T) {
	t.Parallel()
	pages, err := filepath.Glob(page("channels", "*", "README.md"))
	if err != nil || len(pages) < 5 {
		t.Fatalf("the pages are %v, %v, want those of the channels", pages, err)
	}
	term := installed(t)
	for _, page := range pages {
		t.Run(filepath.Base(filepath.Dir(page)), func(t *testing.T) {
			if seen := term.typed(t, marked(t, page, "page")); !strings.Contains(seen["send"], `"state":"sent"`) {
				t.Errorf("send printed %s, want a notification that is sent", seen["send"])
			}
		})
	}
}

// TestNodesPage types what it says of some nodes on one machine.
func TestNodesPage(t *testing.T) {
	t.Parallel()
	servers := strings.NewReplacer("postgres://postgres@localhost/postgres", servertest.SharedPostgres(t).Database(t),
		"redis://localhost:6379/0", servertest.SharedRedis(t).URL())
	lines := marked(t, page("docs", "nodes.md"), "nodes")
	for i, line := range lines {
		if lines[i] = servers.Replace(line); strings.HasPrefix(line, "sed") && strings.Contains(lines[i], "localhost") {
			t.Fatalf("%s: want it to name the servers of this test", lines[i])
		}
	}
	wantSent(t, newTerminalBeside(t).typed(t, lines))
}
