package e2e

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/tools/initial"
	"github.com/notifier/notifier/servertest"
)

// terminal types commands of the pages in an empty folder, with only the binary
// added to the PATH. None of the ports that the pages name has to be free: the
// commands run in a network of their own, or are typed with other ports.
type terminal struct {
	t     *testing.T
	dir   string
	env   []string
	start func(*exec.Cmd) error
	// ports has other ports in place of the usual ones; nil: they are typed as they are.
	ports *strings.Replacer
	// simulators are the flags by which the simulated providers listen on them.
	simulators string
}

// newTerminal has a network of its own where that is allowed.
func newTerminal(t *testing.T) *terminal {
	t.Helper()
	start, ok := ownNetwork(t)
	if !ok {
		return newTerminalBeside(t)
	}
	return makeTerminal(t, start)
}

// newTerminalBeside shares the network with the servers of the test.
func newTerminalBeside(t *testing.T) *terminal {
	t.Helper()
	term := makeTerminal(t, servertest.Start)
	var pairs []string
	other := func(usual string) string {
		at := testkit.FreeAddress(t)
		pairs = append(pairs, usual, at)
		return at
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
	term.ports = strings.NewReplacer(pairs...)
	return term
}

func makeTerminal(t *testing.T, start func(*exec.Cmd) error) *terminal {
	t.Helper()
	home := t.TempDir() // where curl, and others, look for settings
	if err := os.WriteFile(filepath.Join(home, ".curlrc"), []byte("fail-with-body\nsilent\nshow-error\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	bin := filepath.Dir(buildBinary(t))
	return &terminal{t: t, dir: t.TempDir(), start: start, env: append(os.Environ(), "HOME="+home,
		"PATH="+bin+string(os.PathListSeparator)+os.Getenv("PATH"))}
}

// typed types commands, each of which has to succeed, and returns what they
// printed, by their second word.
func (term *terminal) typed(t *testing.T, lines []string) (seen map[string]string) {
	t.Helper()
	seen = map[string]string{}
	for _, line := range lines {
		if term.ports != nil {
			// A port that was put in may begin like a usual one: the usual ones go first.
			line = strings.Replace(term.ports.Replace(line), "notifier simulate", "notifier simulate"+term.simulators, 1)
		}
		ctx, background := term.t.Context(), strings.HasSuffix(line, " &")
		if !background {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(t.Context(), testkit.Timeout)
			defer cancel()
		}
		if background {
			line = "exec " + strings.TrimSuffix(line, " &") // it gets the signal that ends it, and no shell around it
		}
		cmd := exec.CommandContext(ctx, "sh", "-c", line)
		var stdout, stderr bytes.Buffer
		cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = term.dir, term.env, &stdout, &stderr
		if background {
			// Whoever types the next line has seen that the one before is up.
			log := inBackground(term.t, cmd, term.start)
			up := "listening on "
			if strings.Contains(line, "notifier simulate") {
				up = "log "
			}
			testkit.Eventually(t, line+" is up", func() bool { return strings.Contains(log(), up) })
			continue
		}
		err := term.start(cmd)
		if err == nil {
			err = cmd.Wait()
		}
		if err != nil {
			t.Fatalf("%s: %v\n%s%s", line, err, &stdout, &stderr)
		}
		if strings.HasPrefix(line, "notifier init") && term.ports != nil {
			term.movePorts(configName, "service-account.json")
		}
		if words := strings.Fields(line); len(words) > 1 {
			seen[words[1]] = stdout.String()
		}
	}
	return seen
}

// movePorts writes other ports into files that "notifier init" has made.
func (term *terminal) movePorts(names ...string) {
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

// startInBackground starts a command that goes on while others run, as the shell's
// & does. It ends with the test.
func startInBackground(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	inBackground(t, cmd, servertest.Start)
}

// inBackground returns a function that reads what the command has printed so far.
func inBackground(t *testing.T, cmd *exec.Cmd, start func(*exec.Cmd) error) (printed func() string) {
	t.Helper()
	out, err := os.Create(filepath.Join(t.TempDir(), "printed"))
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	printed = func() string {
		text, err := os.ReadFile(out.Name())
		if err != nil {
			return err.Error()
		}
		return string(text)
	}
	cmd.Stdout, cmd.Stderr = out, out
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = 20 * time.Second
	if err := start(cmd); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		if _ = cmd.Wait(); t.Failed() {
			t.Logf("%s printed:\n%s", cmd, printed())
		}
	})
	return printed
}
