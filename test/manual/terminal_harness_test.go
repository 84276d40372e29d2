package manual

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/programs"
	"github.com/notifier/notifier/internal/testkit/servertest"
	"github.com/notifier/notifier/internal/tools/initial"
)

// terminal runs the manual's commands in an empty directory, with the binary on the PATH. The ports in the commands
// need not be free, because terminal either uses a network namespace or substitutes other ports.
type terminal struct {
	t     *testing.T
	dir   string
	env   []string
	start func(*exec.Cmd) error
	// ports replaces the default addresses. It is nil in a network namespace.
	ports addressMap
	// simulators holds the flags that make the simulator listen on the replaced addresses.
	simulators string
	// jobs holds the background commands, oldest first.
	jobs []job
	// savedJobs maps each variable that was assigned $! to its job.
	savedJobs map[string]job
	// screen, if set, receives the output of foreground commands.
	screen *os.File
	// mayFail allows commands to fail, for an example that shows an error.
	mayFail bool
	// systemctl implements the systemctl commands, by their arguments. They never reach the machine's own services.
	systemctl map[string]func()
}

// addressMap maps default addresses to those of a test.
type addressMap map[string]string

var loopbackAddress = regexp.MustCompile(`127\.0\.0\.1:\d+`)

// Replace replaces only whole addresses, because a test server's port can start with a default one: 25251 and 2525.
func (m addressMap) Replace(text string) string {
	return loopbackAddress.ReplaceAllStringFunc(text, func(address string) string { return cmp.Or(m[address], address) })
}

func TestAddressMap(t *testing.T) {
	t.Parallel()
	got := addressMap{"127.0.0.1:2525": "127.0.0.1:23299"}.Replace("smtp://127.0.0.1:2525 redis://127.0.0.1:25251")
	if want := "smtp://127.0.0.1:23299 redis://127.0.0.1:25251"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// job is a background command.
type job struct {
	cmd *exec.Cmd
	log func() string
}

// newTerminal uses a network namespace if the user may create one.
func newTerminal(t *testing.T) *terminal {
	t.Helper()
	start, ok := newNetworkNamespace(t)
	if !ok {
		return newHostTerminal(t)
	}
	return makeTerminal(t, start)
}

// newHostTerminal uses the test's own network, so its commands can reach the test's servers.
func newHostTerminal(t *testing.T) *terminal {
	t.Helper()
	term := makeTerminal(t, servertest.Start)
	term.ports = addressMap{}
	other := func(usual string) string {
		term.ports[usual] = testkit.FreeAddress(t)
		return term.ports[usual]
	}
	for _, s := range []struct{ flag, usual string }{
		{"apns", simulate.DefaultAPNs}, {"fcm", simulate.DefaultFCM}, {"smtp", simulate.DefaultSMTP}, {"http", simulate.DefaultHTTP},
	} {
		term.simulators += fmt.Sprintf(" -%s %s", s.flag, other(s.usual))
	}
	term.env = append(term.env, "NOTIFIER_SERVER=http://"+other(initial.HTTPAddress))
	for _, node := range []string{"127.0.0.1:8081", "127.0.0.1:8082", "127.0.0.1:8083", initial.GRPCAddress} {
		other(node)
	}
	return term
}

func makeTerminal(t *testing.T, start func(*exec.Cmd) error) *terminal {
	t.Helper()
	home := t.TempDir() // isolates the commands from the user's dotfiles
	if err := os.WriteFile(filepath.Join(home, ".curlrc"), []byte("fail-with-body\nsilent\nshow-error\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	path := []string{filepath.Dir(testkit.Binary(t)), linkStoreClients(t), os.Getenv("PATH")}
	// A reader of the manual may have exported any of its variables, such as OWNER_URL, for a real server.
	env := []string{"HOME=" + home, "PATH=" + strings.Join(path, string(os.PathListSeparator))}
	for _, name := range []string{"TMPDIR", "TZ", "GOGC"} {
		if value, ok := os.LookupEnv(name); ok {
			env = append(env, name+"="+value)
		}
	}
	return &terminal{t: t, dir: t.TempDir(), start: start, savedJobs: map[string]job{}, env: env}
}

// linkStoreClients returns a directory with the installed clients of the test servers, which need not be on the PATH.
func linkStoreClients(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	var system programs.System
	for _, name := range []string{"psql", "pg_dump", "pg_restore", "redis-cli"} {
		if path, err := system.Find(name); err == nil {
			e2e.RequireNoError(t, os.Symlink(path, filepath.Join(dir, name)))
		}
	}
	return dir
}

// runCommands runs commands that must succeed. It returns their output by subcommand, the second word of each line.
func (term *terminal) runCommands(t *testing.T, lines []string) (seen map[string]string) {
	t.Helper()
	seen = map[string]string{}
	for _, line := range e2e.SplitChains(lines) {
		if variable, ok := strings.CutSuffix(line, "=$!"); ok {
			term.savedJobs[variable] = term.jobs[len(term.jobs)-1]
			continue
		}
		if line == stopCommand {
			term.stopJob(t, term.savedServer(t).cmd)
			continue
		}
		if line == reloadCommand {
			term.reloadJob(t, term.savedServer(t))
			continue
		}
		if args, ok := strings.CutPrefix(line, "systemctl "); ok {
			if term.systemctl[args] == nil {
				t.Fatalf("%s: the test does not implement this command", line)
			}
			term.systemctl[args]()
			continue
		}
		if term.ports != nil {
			line = strings.Replace(term.ports.Replace(line), "notifier simulate", "notifier simulate"+term.simulators, 1)
			if line == "notifier dev &" {
				_, port, _ := strings.Cut(term.ports.Replace(initial.HTTPAddress), ":")
				line = "notifier dev -port " + port + " &"
			}
		}
		ctx, background := term.t.Context(), strings.HasSuffix(line, " &")
		if !background {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(t.Context(), testkit.Timeout)
			defer cancel()
		}
		if background {
			line = "exec " + strings.TrimSuffix(line, " &") // so that signals reach the command instead of the shell
		}
		cmd := exec.CommandContext(ctx, "sh", "-c", line)
		var stdout, stderr bytes.Buffer
		cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = term.dir, term.env, &stdout, &stderr
		if background {
			// A person following the manual would wait for the command to start before typing the next one.
			log := e2e.StartAndCapture(term.t, cmd, term.start)
			term.jobs = append(term.jobs, job{cmd, log})
			up := "listening on "
			if strings.Contains(line, "notifier simulate") {
				up = "log "
			} else if strings.Contains(line, "notifier relay") {
				up = "relay started"
			}
			testkit.Eventually(t, line+" is up", func() bool { return strings.Contains(log(), up) })
			continue
		}
		if term.screen != nil {
			cmd.Stdout, cmd.Stderr = term.screen, term.screen
		}
		err := term.start(cmd)
		if err == nil {
			err = cmd.Wait()
		}
		if err != nil && !term.mayFail {
			t.Fatalf("%s: %v\n%s%s", line, err, &stdout, &stderr)
		}
		if strings.HasPrefix(line, "notifier init") && term.ports != nil {
			term.replacePorts(e2e.ConfigName, "service-account.json")
		}
		if words := strings.Fields(line); len(words) > 1 {
			seen[words[1]] = stdout.String()
		}
	}
	return seen
}

// The manual signals the server with these commands. The terminal interprets them, because each command has its own shell.
const (
	stopCommand   = "kill $SERVER_PID && wait $SERVER_PID"
	reloadCommand = "kill -HUP $SERVER_PID && sleep 1"
)

// savedServer returns the job whose process ID is in SERVER_PID.
func (term *terminal) savedServer(t *testing.T) job {
	t.Helper()
	server, ok := term.savedJobs["SERVER_PID"]
	if !ok {
		t.Fatal("no command has set SERVER_PID")
	}
	return server
}

// reloadJob waits for the reload itself, because a second may not be enough on a busy machine.
func (term *terminal) reloadJob(t *testing.T, server job) {
	t.Helper()
	reloads := func() int { return strings.Count(server.log(), "configuration reloaded") }
	before := reloads()
	if err := server.cmd.Process.Signal(syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	testkit.Eventually(t, "the server has reloaded", func() bool { return reloads() > before })
}

func (term *terminal) stopJob(t *testing.T, job *exec.Cmd) {
	t.Helper()
	if err := errors.Join(job.Process.Signal(syscall.SIGTERM), job.Wait()); err != nil {
		t.Fatalf("stop %s: %v", job, err)
	}
}

// replacePorts replaces the default addresses in files that "notifier init" wrote.
func (term *terminal) replacePorts(names ...string) {
	term.t.Helper()
	for _, name := range names {
		path := filepath.Join(term.dir, name)
		text, err := os.ReadFile(path)
		if err == nil {
			err = os.WriteFile(path, []byte(term.ports.Replace(string(text))), 0o600)
		}
		if err != nil {
			term.t.Fatal(err)
		}
	}
}
