//go:build interop

package sdk

import (
	"encoding/base64"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// webhook is an event webhook as the server sent it.
type webhook struct {
	Body    string            `json:"body"`
	Headers map[string]string `json:"headers"`
	Secret  string            `json:"secret"`
}

// Each package's own tests pass against a real server, an outbox and a webhook that the server signed.
func TestPackages_OwnTests(t *testing.T) {
	t.Parallel()
	for _, l := range languages {
		t.Run(l.name, func(t *testing.T) {
			secret := "whsec_" + base64.StdEncoding.EncodeToString([]byte("a secret of at least 24 bytes"))
			first := make(chan webhook, 1)
			receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				body, _ := io.ReadAll(r.Body)
				hook := webhook{Body: string(body), Headers: map[string]string{}, Secret: secret}
				for name := range r.Header {
					hook.Headers[name] = r.Header.Get(name)
				}
				select {
				case first <- hook:
				default:
				}
			}))
			t.Cleanup(receiver.Close)
			database := newOutbox(t, "")
			server := startDev(t, []string{"EVENTS_URL=" + receiver.URL, "EVENTS_SECRET=" + secret}, "-outbox", database)
			run(t, l.script(t, server, "send", "single", "webhook", "Ann"))
			testkit.Eventually(t, "the event webhook arrives", func() bool { return len(first) > 0 })
			hook, err := json.Marshal(<-first)
			e2e.RequireNoError(t, err)

			cmd := exec.CommandContext(t.Context(), l.interpreter, l.runTests...)
			cmd.Dir = l.dir
			cmd.Env = append(os.Environ(), "NOTIFIER_SERVER="+server, "DATABASE_URL="+database, "WEBHOOK="+string(hook), "CLOSED_URL=http://"+testkit.FreeAddress(t))
			t.Log(run(t, cmd))
		})
	}
}

// The example's types are current, reject the errors in its test/types.ts, and its tests pass under "notifier dev".
func TestExample_Bookings(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	e2e.RequireNoError(t, os.CopyFS(dir, os.DirFS(e2e.RepoPath("examples", "bookings"))))
	read := func(name string) string {
		text, err := os.ReadFile(filepath.Join(dir, name))
		e2e.RequireNoError(t, err)
		return string(text)
	}
	database := newOutbox(t, read("schema.sql"))
	bin := t.TempDir()
	e2e.RequireNoError(t, os.Symlink(testkit.Binary(t), filepath.Join(bin, "notifier")))
	shell := func(command string) string {
		cmd := exec.CommandContext(t.Context(), "sh", "-c", command, "sh", tarball)
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "DATABASE_URL="+database, "PATH="+bin+":"+os.Getenv("PATH"))
		return run(t, cmd)
	}

	shell(`npm install --prefer-offline --no-audit --no-fund "$1"`)
	committed := read("src/messages.ts")
	shell("npm run generate")
	if diff := cmp.Diff(committed, read("src/messages.ts")); diff != "" {
		t.Errorf("run \"npm run generate\" in examples/bookings (-committed +generated):\n%s", diff)
	}
	shell("npm run check")
	t.Log(shell(`notifier dev -port 0 -outbox "$DATABASE_URL" -- npm test`))
}

// BenchmarkSend compares each package with a bare keep-alive loop. Run it with -benchtime 10000x. The messages are
// scheduled, so that their deliveries do not hide the client's cost.
func BenchmarkSend(b *testing.B) {
	for _, l := range languages {
		for _, mode := range []string{"bare", "package"} {
			b.Run(l.name+"/"+mode, func(b *testing.B) {
				server := startDev(b, nil)
				b.ResetTimer()
				run(b, l.script(b, server, "loop", mode, strconv.Itoa(b.N)))
			})
		}
	}
}

// The manual's programs send their message in the quick start, and the TypeScript one passes the compiler.
func TestManual_Programs(t *testing.T) {
	t.Parallel()
	page := e2e.ReadManualPage(t, "guides/clients.md")
	for _, l := range languages {
		_, program, _ := strings.Cut(page, "<!-- sdk:manual"+l.extension+" -->\n```")
		_, program, _ = strings.Cut(program, "\n")
		program, _, _ = strings.Cut(program, "```")
		testkit.WriteFiles(t, l.dir, map[string]string{"manual" + l.extension: program})
		project := t.TempDir()
		run(t, exec.Command(testkit.Binary(t), "init", "-simulated", project))
		config := filepath.Join(project, e2e.ConfigName)
		cmd := exec.CommandContext(t.Context(), testkit.Binary(t), "dev", "-port", "0", "-config", config, "--", l.interpreter, "manual"+l.extension)
		cmd.Dir = l.dir
		if out := run(t, cmd); !strings.HasPrefix(out, "ntf_") {
			t.Errorf("%s printed %q, want an ID", l.name, out)
		}
		if l.extension == ".ts" {
			testkit.WriteFiles(t, l.dir, map[string]string{"messages.ts": run(t, exec.Command(testkit.Binary(t), "schema", "-ts", "-config", config))})
			tools := e2e.RepoPath("sdk", "typescript", "node_modules")
			run(t, exec.Command(filepath.Join(tools, ".bin", "tsc"), "--noEmit", "--strict", "--module", "nodenext", "--allowImportingTsExtensions",
				"--typeRoots", filepath.Join(tools, "@types"), "--types", "node", filepath.Join(l.dir, "manual.ts")))
		}
	}
}
