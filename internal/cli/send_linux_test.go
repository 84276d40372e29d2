package cli

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/notifier/notifier/channels/simulate"
)

// runOnTerminal runs a command whose standard output is a pseudoterminal.
func (c *cli) runOnTerminal(args ...string) (stdout string, code int) {
	c.t.Helper()
	fd, err := unix.Open("/dev/ptmx", unix.O_RDWR|unix.O_NOCTTY|unix.O_CLOEXEC, 0)
	if err != nil {
		c.t.Fatal(err)
	}
	window := os.NewFile(uintptr(fd), "/dev/ptmx")
	defer window.Close()
	if err := unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0); err != nil {
		c.t.Fatal(err)
	}
	number, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	if err != nil {
		c.t.Fatal(err)
	}
	terminal, err := os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		c.t.Fatal(err)
	}
	printed := make(chan []byte)
	go func() {
		text, _ := io.ReadAll(window) // fails with EIO once the terminal is closed
		printed <- text
	}()
	code = execute(c.t.Context(), c.newProcess(terminal, new(bytes.Buffer)), args)
	terminal.Close()
	return strings.ReplaceAll(string(<-printed), "\r\n", "\n"), code
}

func TestSend_SummaryOnATerminal(t *testing.T) {
	t.Parallel()
	dir, sim := newSimulatedProject(t)
	sim.SetFaults([]simulate.Fault{{Address: "gone@example.com", Kind: simulate.FaultDeadToken}})
	c := newCLI(t, nil)
	s := c.serve(filepath.Join(dir, configName))
	const details = `details: notifier status ntf_\w+ -server \S+\n$`
	for i, tc := range []struct {
		to    string
		flags []string
		code  int
		want  string
	}{
		{"ann", []string{"-wait=2m", "-to=webhook=https://example.com/"}, 0, `^ntf_\w+  order_shipped  sent\n  email  \S+  sent  250 .*\nignored: \S*webhook\n` + details},
		{"gone", []string{"-wait=2m"}, 3, `^ntf_\w+  order_shipped  rejected\n  email  \S+  rejected \(invalid_address\)  550 .*\n` + details},
		{"ann", []string{"-wait=2m", "-json"}, 0, `^\{.*"state":"sent".*\}\n+$`},
		{"ann", []string{"-dry-run"}, 0, `^\{.*"dry_run":true.*\}\n+$`},
	} {
		args := sendArgs(s.url, map[string]string{"-key": fmt.Sprint(i), "-to": "email=" + tc.to + "@example.com", "-wait": ""})
		if got, code := c.runOnTerminal(append(args, tc.flags...)...); code != tc.code || !regexp.MustCompile(tc.want).MatchString(got) {
			t.Errorf("%s %v: got exit code %d and %q, want %d and %s", tc.to, tc.flags, code, got, tc.code, tc.want)
		}
	}
}
