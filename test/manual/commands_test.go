package manual

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// shellExample is a shell block in the manual. The HTML comment above it names the test that runs
// it, or the reason why none does: <!-- test:NAME --> or <!-- test:none: WHY -->.
type shellExample struct {
	mark     string
	commands []string
	// output is the text block that directly follows, if any.
	output string
}

func readShellExamples(t *testing.T, page string) []shellExample {
	t.Helper()
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	var all []shellExample
	for _, found := range e2e.ShellBlock.FindAllStringSubmatch(string(text), -1) {
		all = append(all, shellExample{mark: found[1], commands: e2e.SplitCommands(found[2]), output: found[3]})
	}
	return all
}

func TestSplitCommands(t *testing.T) {
	t.Parallel()
	got := e2e.SplitCommands("a 'b\nc' d\n# said\ne \\\n  f\n\ncat >g <<'END'\nit's\nEND\nh")
	want := []string{"a 'b\nc' d", "e \\\n  f", "cat >g <<'END'\nit's\nEND", "h"}
	if fmt.Sprintf("%q", got) != fmt.Sprintf("%q", want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// markedExamples returns a page's shell blocks that are marked <!-- test:mark -->.
func markedExamples(t *testing.T, page, mark string) []shellExample {
	t.Helper()
	all := slices.DeleteFunc(readShellExamples(t, page), func(b shellExample) bool { return b.mark != mark })
	if len(all) == 0 {
		t.Fatalf("%s has no commands marked test:%s", page, mark)
	}
	return all
}

// markedCommands returns the commands of markedExamples.
func markedCommands(t *testing.T, page, mark string) (all []string) {
	t.Helper()
	for _, b := range markedExamples(t, page, mark) {
		all = append(all, b.commands...)
	}
	return all
}

// listManualPages returns the paths of all pages whose shell blocks are tested.
func listManualPages(t *testing.T) []string {
	t.Helper()
	channels, err := filepath.Glob(e2e.RepoPath("channels", "*", "README.md"))
	if err != nil || len(channels) < 5 {
		t.Fatalf("the pages are %v, %v, want those of the channels", channels, err)
	}
	return slices.Concat([]string{e2e.RepoPath("README.md"), e2e.RepoPath("examples", "password-reset", "README.md")}, listDocs(t), channels)
}

// listDocs returns the paths of the pages under docs/, at any depth.
func listDocs(t *testing.T) (pages []string) {
	t.Helper()
	err := filepath.WalkDir(e2e.RepoPath("docs"), func(path string, _ fs.DirEntry, err error) error {
		if filepath.Ext(path) == ".md" {
			pages = append(pages, path)
		}
		return err
	})
	if err != nil || len(pages) < 10 {
		t.Fatalf("the pages are %v, %v, want the manual", pages, err)
	}
	return pages
}

// The index links to every page, and a page whose commands need the quick start links to it before the first of them.
func TestPages_AreIntroduced(t *testing.T) {
	t.Parallel()
	index := e2e.ReadManualPage(t, "README.md")
	for _, page := range listDocs(t) {
		name := strings.TrimPrefix(page, e2e.RepoPath("docs")+"/")
		if name != "README.md" && !strings.Contains(index, "]("+name+")") {
			t.Errorf("docs/README.md does not link to %s", name)
		}
		intro, _, found := strings.Cut(e2e.ReadManualPage(t, name), "\n<!-- test:page -->")
		if found && !strings.Contains(intro, "quick-start.md") {
			t.Errorf("docs/%s does not state that its commands need the quick start", name)
		}
		intro, _, found = strings.Cut(e2e.ReadManualPage(t, name), "\n<!-- test:server -->")
		if found && !strings.Contains(intro, "quick-start.md#run-a-server") {
			t.Errorf("docs/%s does not state that its commands need the quick start's server", name)
		}
	}
}

// Every shell block is either run by a test or exempted with a reason. The tests can start Postgres and Redis, so
// needing them is not a reason.
func TestPages_EveryBlockIsRun(t *testing.T) {
	t.Parallel()
	anywhere := regexp.MustCompile(`^(quick-start|start-server|request|nodes|live|page|server|backup|outbox|packages|none: .{10,})$`)
	needsStore := regexp.MustCompile(`(?i)^none: .*(postgres|redis)`)
	steps := map[string][]string{
		"nodes.md":            {"setup", "keys"},
		"local-nodes.md":      {"claim-trial"},
		"regions.md":          {"copy-opt-outs", "cancel-scheduled"},
		"move-to-postgres.md": {"move"},
		"recipes.md":          {"remove-customer"},
		"suppressions.md":     {"undo-invalid"},
		"upgrade.md":          {"migrate"},
		"backup.md":           {"base-backup", "litestream"},
		"restore.md":          {"sqlite", "restore", "recover", "finish-recovery", "promote", "start", "report", "replay", "resume"},
		"lost-journal.md":     {"gap", "held", "settle"},
		// .github/test-image.sh runs these with Docker.
		"install.md": {
			"image-init", "image-serve", "image-migrate", "image-backup", "image-restore", "image-upgrade",
			"compose-up", "compose-replace", "compose-backup", "compose-restore",
		},
		"maintenance.md": {
			"ready", "switch-postgres", "pgbouncer", "switch-sentinel", "switch-redis",
			"rotate-postgres", "remove-postgres-password", "add-redis-password", "rotate-redis", "remove-redis-password", "restart",
		},
	}
	for _, page := range listManualPages(t) {
		for _, b := range readShellExamples(t, page) {
			if !anywhere.MatchString(b.mark) && !slices.Contains(steps[filepath.Base(page)], b.mark) {
				t.Errorf("%s: the block that begins with %q has the mark %q, want the test that runs it, or none: and the reason", page, b.commands[0], b.mark)
			}
			if needsStore.MatchString(b.mark) {
				t.Errorf("%s: the block that begins with %q is exempt because it needs Postgres or Redis, want a test that runs it", page, b.commands[0])
			}
		}
	}
}

// gnuSed matches the common uses of sed that fail on macOS.
var gnuSed = regexp.MustCompile(`\bsed\b(` + strings.Join([]string{
	`( +('[^']*'|"[^"]*"|[^\s'"|;&]+))* +(-[Enr]*[isz]|--\w)`, // -i, and options that only GNU has
	`( +-\w+)* +['"][^'"]*\\[nsSwWb+?|]`,                      // GNU escapes
	`( +-\w+)* +['"](/[^/]*/|\d+|\$)[aic]( |\\.)`,             // text on the same line as a, i or c
}, "|") + `)`)

func TestGNUSed(t *testing.T) {
	t.Parallel()
	for command, want := range map[string]bool{
		`sed -i 's/a/b/' f`:                    true,
		`sed -e 's|a|b|' --in-place f`:         true,
		`sed 's/a/b\nc/' f`:                    true,
		`sed '/smtp:/a\  b' f`:                 true,
		"sed '/smtp:/a\\\nb' f":                false,
		`sed 1d f | grep -i a`:                 false,
		`a=$(sed 's/a/b/' f) && printf '%s\n'`: false,
	} {
		if got := gnuSed.MatchString(command); got != want {
			t.Errorf("%s: got %t, want %t", command, got, want)
		}
	}
}

// The manual supports macOS, but its commands are usually tested on Linux. The portable sed -i.bak is rejected too,
// because its backup file can keep an old password.
func TestPages_NoGNUSed(t *testing.T) {
	t.Parallel()
	for _, page := range listManualPages(t) {
		for _, example := range readShellExamples(t, page) {
			for _, command := range example.commands {
				if found := gnuSed.FindString(command); found != "" {
					t.Errorf("%s: got %q, want only POSIX sed", page, found)
				}
			}
		}
	}
}

// wantSent checks that the output of send and status shows a sent notification.
func wantSent(t *testing.T, seen map[string]string) {
	t.Helper()
	if !strings.Contains(seen["send"], `"state":"sent"`) {
		t.Errorf("send printed %s, want a notification that is sent", seen["send"])
	}
	if !strings.Contains(seen["status"], "order-42/shipped") || !strings.Contains(seen["status"], "sent") {
		t.Errorf("status printed %s, want the timeline of the notification", seen["status"])
	}
}

// The quick start works, and so does the README's request.
func TestREADME_FirstMessage(t *testing.T) {
	t.Parallel()
	term := newTerminal(t)
	wantSent(t, term.runCommands(t, markedCommands(t, e2e.RepoPath("docs", "guides/quick-start.md"), "quick-start")))
	if seen := term.runCommands(t, markedCommands(t, e2e.RepoPath("README.md"), "request")); !strings.Contains(seen["-i"], `"state":"sent"`) {
		t.Errorf("curl printed %s, want a notification that is sent", seen["-i"])
	}
	term.stopJob(t, term.jobs[0].cmd)
	term.runCommands(t, markedCommands(t, e2e.RepoPath("docs", "guides/quick-start.md"), "start-server"))
	term.runCommands(t, []string{reloadCommand, stopCommand})
}

// Without a network namespace, the same commands run on other ports.
func TestREADME_FirstMessageOnOtherPorts(t *testing.T) {
	t.Parallel()
	wantSent(t, newHostTerminal(t).runCommands(t, markedCommands(t, e2e.RepoPath("docs", "guides/quick-start.md"), "quick-start")))
}

// startQuickStart runs the quick start, and returns a terminal in its directory.
func startQuickStart(t *testing.T) *terminal {
	t.Helper()
	term := newTerminal(t)
	term.runCommands(t, markedCommands(t, e2e.RepoPath("docs", "guides/quick-start.md"), "quick-start"))
	return term
}

// startInstallation starts the quick start's server and simulator, and returns a terminal in their directory.
func startInstallation(t *testing.T) *terminal {
	t.Helper()
	term := newTerminal(t)
	term.runCommands(t, slices.Concat(
		[]string{"notifier init -simulated ."},
		markedCommands(t, e2e.RepoPath("docs", "guides/quick-start.md"), "start-server"),
		// Wait for the simulator, because a page's first command might not.
		[]string{"curl -s --retry 60 --retry-delay 1 --retry-connrefused http://127.0.0.1:2080/_simulate/inbox"},
	))
	return term
}

// sampledPages are the pages whose commands TestManual runs in "make test".
var sampledPages = []string{"actions.md", "api.md"}

// TestManual runs each page's commands in order, after the quick start. All must succeed and print
// the output that the page shows.
func TestManual(t *testing.T) {
	t.Parallel()
	for mark, start := range map[string]func(*testing.T) *terminal{"page": startQuickStart, "server": startInstallation} {
		for _, page := range listDocs(t) {
			if !slices.ContainsFunc(readShellExamples(t, page), func(b shellExample) bool { return b.mark == mark }) {
				continue
			}
			t.Run(filepath.Base(page)+"/"+mark, func(t *testing.T) {
				if !slices.Contains(sampledPages, filepath.Base(page)) {
					e2e.RequireFullRun(t)
				}
				t.Parallel()
				start(t).runExamples(t, markedExamples(t, page, mark))
			})
		}
	}
}

// TestChannelPages runs the commands of all channel pages in one installation.
func TestChannelPages(t *testing.T) {
	t.Parallel()
	pages, err := filepath.Glob(e2e.RepoPath("channels", "*", "README.md"))
	if err != nil || len(pages) < 5 {
		t.Fatalf("the pages are %v, %v, want those of the channels", pages, err)
	}
	term := startQuickStart(t)
	for _, page := range pages {
		t.Run(filepath.Base(filepath.Dir(page)), func(t *testing.T) {
			if seen := term.runCommands(t, markedCommands(t, page, "page")); !strings.Contains(seen["send"], `"state":"sent"`) {
				t.Errorf("send printed %s, want a notification that is sent", seen["send"])
			}
		})
	}
}

// TestNodesPage runs the commands that start several nodes on one machine.
func TestNodesPage(t *testing.T) {
	t.Parallel()
	servers := strings.NewReplacer("postgres://postgres@localhost/postgres", servertest.SharedPostgres(t).Database(t),
		"redis://localhost:6379/0", servertest.SharedRedis(t).URL())
	examples := markedExamples(t, e2e.RepoPath("docs", "guides/local-nodes.md"), "nodes")
	lines := examples[0].commands
	for i, line := range lines {
		lines[i] = servers.Replace(line)
		if strings.Contains(line, "sed ") && strings.Contains(lines[i], "localhost") {
			t.Fatalf("%s: want it to name the servers of this test", lines[i])
		}
	}
	term := newHostTerminal(t)
	term.runExamples(t, examples)
	lines = examples[1].commands
	if status := term.runCommands(t, lines[len(lines)-1:])["status"]; !strings.Contains(status, "\nsent ") {
		t.Errorf("status printed %s, want a notification that is sent", status)
	}
}

// TestOutboxPage relays a row from an application's database.
func TestOutboxPage(t *testing.T) {
	t.Parallel()
	term := newHostTerminal(t)
	term.env = append(term.env, "DATABASE_URL="+servertest.SharedPostgres(t).Database(t))
	term.runCommands(t, []string{"notifier init -simulated .", "notifier dev &"})
	term.runExamples(t, markedExamples(t, e2e.RepoPath("docs", "guides/outbox.md"), "outbox"))
}

// TestGoingLivePage rehearses the guide: the account works, and the allowlist blocks one of two emails.
func TestGoingLivePage(t *testing.T) {
	t.Parallel()
	term := newTerminal(t)
	term.runCommands(t, []string{
		"notifier init -simulated .", "notifier simulate -dir . &",
		// Replace the project with the README's first one, which uses the simulator as its mail server.
		"mkdir simulated && mv notifier.yaml policies templates simulated",
		`notifier init -smtp "$(grep -o 'smtp://[^"]*' simulated/notifier.yaml)" -from you@example.com .`,
		"grep -m1 '^      ca_file:' simulated/notifier.yaml >>notifier.yaml",
	})
	allowlist := regexp.MustCompile(`(?m)^only: .*`).FindString(e2e.ReadManualPage(t, "guides/going-live.md"))
	term.runCommands(t, []string{"echo '" + allowlist + "' >>notifier.yaml"})
	term.runExamples(t, markedExamples(t, e2e.RepoPath("docs", "guides/going-live.md"), "live"))
	testkit.Eventually(t, "one email is sent and the other is blocked", func() bool {
		timeline := term.runCommands(t, []string{"notifier status -key hello/2"})["status"]
		return strings.Contains(timeline, "250 ") && strings.Contains(timeline, "not_allowed")
	})
}

// An operator's job is one command, so these pages teach no text processing.
func TestPages_OperatorsNeedNoScripts(t *testing.T) {
	t.Parallel()
	script := regexp.MustCompile(`\b(sed|grep|awk)\b|<<`)
	for _, page := range []string{
		"guides/going-live.md", "guides/move-to-postgres.md", "operations/nodes.md", backupPage, restorePage, "operations/upgrade.md",
		lostJournalPage, "operations/privacy.md", "reference/authentication.md",
	} {
		for section := range strings.SplitSeq(e2e.ReadManualPage(t, page), "\n## ") {
			if found := script.FindString(section); found != "" && !strings.HasPrefix(section, "Point-in-time recovery") {
				t.Errorf("%s has %q in the section that begins with %.30q", page, found, section)
			}
		}
	}
}
