//go:build measure

package compare

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// A sender is one process that accepts requests over HTTP, and sends them as pushes or emails.
type sender struct {
	name, address string
	// order is empty for River.
	order   notifier.Order
	command []string
	log     *os.File
	// hasUnfinished reports whether any message may still be sent.
	hasUnfinished func() (bool, error)
	process       atomic.Pointer[process]
}

type process struct {
	*exec.Cmd
	// killed is set just before SIGKILL is sent.
	killed atomic.Bool
}

func (r *run) newSender(name string) *sender {
	log, err := os.Create(filepath.Join(r.t.TempDir(), "log"))
	requireNoError(r.t, err)
	s := &sender{name: name, address: testkit.FreeAddress(r.t), log: log}
	r.t.Cleanup(func() {
		if s.process.Load() != nil {
			_ = s.stop(syscall.SIGKILL) // after a failure, it may have stopped already
		}
		log.Close()
		if text, _ := os.ReadFile(log.Name()); r.t.Failed() {
			r.t.Logf("the end of the log of %s:\n%s", name, text[max(0, len(text)-2000):])
		}
	})
	return s
}

// nodeConfig leaves every limit at its default.
const nodeConfig = `%s
listen: {http: %q}
channels:
  apns:
    main: {key_file: %q, key_id: ABC123DEFG, team_id: DEF123GHIJ, topic: com.example, environment: sandbox,
      endpoint: %q, trust_endpoint: true, ca_file: %q, allow_private: true}
`

// newNodes returns a node of one release on each ledger. Each order has its own nodes, because on a shared account,
// send_first messages would probe an outage for claim_first.
func (r *run) newNodes(order notifier.Order, binary, nameSuffix string) []*sender {
	return []*sender{
		r.newNode(order, binary, "Postgres"+nameSuffix, fmt.Sprintf("ledger: %s\nclaims: %s", r.postgres.Database(r.t), r.redis.URL())),
		r.newNode(order, binary, "SQLite"+nameSuffix, "ledger: sqlite:notifier.db"),
	}
}

func (r *run) newNode(order notifier.Order, binary, name, stores string) *sender {
	dir := r.t.TempDir()
	s := r.newSender(fmt.Sprintf("%s, %s", order, name))
	s.order = order
	testkit.WriteFiles(r.t, dir, map[string]string{
		"notifier.yaml":            fmt.Sprintf(nodeConfig, stores, s.address, r.provider.keyFile, r.provider.url(), r.provider.caFile),
		"policies/push.yaml":       fmt.Sprintf("order: %s\nchannels: [apns]\nexpires_after: 1h\n", order),
		"templates/push/push.yaml": "title: Order shipped\nbody: Your order is on its way.\n",
	})
	s.serveWith(r.t, binary, dir)
	return s
}

// serveWith makes s a notifier with the configuration in dir, and migrates its ledger.
func (s *sender) serveWith(t *testing.T, binary, dir string) {
	config := filepath.Join(dir, "notifier.yaml")
	runCommand(t, binary, "migrate", "-config", config)
	s.command = []string{binary, "serve", "-config", config}
	s.hasUnfinished = func() (bool, error) {
		req, err := http.NewRequest(http.MethodGet, "http://"+s.address+"/v1/notifications?state=pending,sending&limit=1", nil)
		if err != nil {
			return false, err
		}
		body, err := fetch(req)
		if err != nil {
			return false, err
		}
		var page struct{ Notifications []json.RawMessage }
		err = json.Unmarshal(body, &page)
		return len(page.Notifications) > 0, err
	}
}

// buildRiver builds the program in ./river, which is a separate module.
func buildRiver(t *testing.T) (binary string) {
	binary = filepath.Join(t.TempDir(), "river")
	runCommand(t, "go", "-C", "river", "build", "-buildvcs=false", "-o", binary, ".")
	return binary
}

func (r *run) newRiverSender(name, binary string, flags ...string) *sender {
	s := r.newSender(name)
	database := r.postgres.Database(r.t)
	s.command = []string{binary, "-listen", s.address, "-database", database, "-apns", r.provider.url(), "-key", r.provider.keyFile, "-ca", r.provider.caFile}
	s.command = append(s.command, flags...)
	s.hasUnfinished = func() (unfinished bool, err error) {
		ctx := r.t.Context()
		conn, err := pgx.Connect(ctx, database)
		if err != nil {
			return false, err
		}
		defer conn.Close(ctx)
		err = conn.QueryRow(ctx, `SELECT EXISTS (SELECT FROM river_job WHERE finalized_at IS NULL)`).Scan(&unfinished)
		return unfinished, err
	}
	return s
}

func runCommand(t *testing.T, name string, args ...string) {
	t.Helper()
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %q: %v\n%s", name, args, err, out)
	}
}

// start starts the process, and waits until it listens.
func (s *sender) start() error {
	cmd := exec.Command(s.command[0], s.command[1:]...)
	cmd.Stderr = s.log
	cmd.Env = append(cmd.Environ(), testkit.AllowKeyless)
	if err := servertest.Start(cmd); err != nil {
		return err
	}
	s.process.Store(&process{Cmd: cmd})
	listening := testkit.Within(testkit.Timeout, func() bool {
		conn, err := net.Dial("tcp", s.address)
		return err == nil && conn.Close() == nil
	})
	if !listening {
		return fmt.Errorf("not listening after %s", testkit.Timeout)
	}
	return nil
}

// stop signals the process, and waits until it has exited.
func (s *sender) stop(signal syscall.Signal) error {
	p := s.process.Load()
	p.killed.Store(signal == syscall.SIGKILL)
	if err := p.Process.Signal(signal); err != nil {
		return err
	}
	if err := p.Wait(); err != nil && signal != syscall.SIGKILL {
		return err
	}
	return nil
}
