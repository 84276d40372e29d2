package servertest_test

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/testkit/procstate"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// doomed is an environment variable, set to "redis" or "all". It makes the test binary start those servers, print their
// process IDs and wait to be killed.
const doomed = "SERVERTEST_DOOMED"

func TestMain(m *testing.M) {
	if kinds := os.Getenv(doomed); kinds != "" {
		if err := serveUntilKilled(kinds); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
	}
	servertest.Main(m)
}

func serveUntilKilled(kinds string) error {
	r, err := servertest.StartRedis()
	if err != nil {
		return err
	}
	paused, err := servertest.StartRedis()
	if err == nil {
		err = paused.Pause()
	}
	if err != nil {
		return err
	}
	pids := []any{r.Pid(), paused.Pid()}
	if kinds == "all" {
		p, err := servertest.StartPostgres()
		if err != nil {
			return err
		}
		pids = append(pids, p.Pid())
	}
	fmt.Println(pids...)
	select {}
}

// Servers die with a killed test process, even paused ones, and the next process removes their files.
func TestServers_EndWithTheirProcess(t *testing.T) {
	t.Parallel()
	servertest.Program(t, "redis-server")
	servertest.Program(t, "postgres")
	temporary, err := os.MkdirTemp("", "doomed-*")
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(temporary)
	if err := os.Chmod(temporary, 0o711); err != nil {
		t.Fatal(err)
	}
	var left []string
	for kinds, servers := range map[string]int{"all": 3, "redis": 2} {
		pids, kill := startServersInSubprocess(t, temporary, kinds)
		if len(pids) != servers {
			t.Errorf("%s: processes %v, want %d", kinds, pids, servers)
		}
		now, _ := filepath.Glob(filepath.Join(temporary, "servertest-*", "lock"))
		if len(now) != 1 || slices.Equal(now, left) {
			t.Errorf("folders: got %v, want one and not %v", now, left)
		}
		left = now
		kill()
		for _, pid := range pids {
			awaitExit(t, pid)
		}
	}
}

func startServersInSubprocess(t *testing.T, temporary, kinds string) (pids []string, kill func()) {
	t.Helper()
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), doomed+"="+kinds, "TMPDIR="+temporary)
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	kill = func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	}
	line, err := bufio.NewReader(out).ReadString('\n')
	if pids = strings.Fields(line); err != nil {
		kill()
		t.Fatalf("the doomed process printed %q, %v, want numbers", line, err)
	}
	return pids, kill
}

func awaitExit(t *testing.T, pid string) {
	t.Helper()
	number, err := strconv.Atoi(pid)
	if err != nil {
		t.Fatal(err)
	}
	ticker, late := time.NewTicker(5*time.Millisecond), time.After(2*time.Minute)
	defer ticker.Stop()
	for !procstate.HasExited(number) {
		select {
		case <-ticker.C:
		case <-late:
			t.Fatalf("process %s outlives its parent", pid)
		}
	}
}
