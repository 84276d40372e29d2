package e2e

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// server is a "notifier serve" process that can be killed and restarted in the same directory.
type server struct {
	t        testing.TB
	bin, dir string
	// env and args are added to the environment and flags at every start.
	env, args []string
	// wrapper is an optional program that runs the server, such as nohup.
	wrapper string
	// output replaces serve.log, if set.
	output *os.File
	// starter replaces servertest.Start for the next start only, if set.
	starter func(*exec.Cmd) error
	// client replaces testkit.Client, if set.
	client *http.Client

	mu     sync.Mutex
	cmd    *exec.Cmd
	base   string // the server's URL, or empty while it is down
	exited chan struct{}
}

const listenVariable = "NOTIFIER_TEST_LISTEN"

func newServer(t testing.TB, bin, dir string, env ...string) *server {
	s := &server{t: t, bin: bin, dir: dir, env: env}
	t.Cleanup(func() {
		if s.kill(); t.Failed() {
			t.Logf("the end of the server's log:\n%s", s.logTail())
		}
	})
	return s
}

// start starts the process and waits until it is ready. Each start uses a new port, because the
// previous one may have been taken.
func (s *server) start() {
	s.t.Helper()
	for range 5 {
		addr := testkit.FreeAddress(s.t)
		s.launch(addr)
		ready := testkit.Within(testkit.Timeout, func() bool {
			select {
			case <-s.exited:
				return true
			default:
				return statusOf(addr+"/readyz") == http.StatusOK
			}
		})
		select {
		case <-s.exited:
			if strings.Contains(s.logTail(), "address already in use") {
				continue
			}
			s.t.Fatalf("the server ended before it was ready: %v\n%s", s.cmd.ProcessState, s.logTail())
		default:
		}
		if !ready {
			s.t.Fatalf("the server was not ready after %s\n%s", testkit.Timeout, s.logTail())
		}
		s.mu.Lock()
		s.base = "http://" + addr
		s.mu.Unlock()
		return
	}
	s.t.Fatal("no free port in five tries")
}

func (s *server) launch(addr string) {
	s.t.Helper()
	out, err := os.OpenFile(filepath.Join(s.dir, "serve.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		s.t.Fatal(err)
	}
	defer out.Close()
	command := append([]string{s.bin, "serve", "-config", filepath.Join(s.dir, "notifier.yaml")}, s.args...)
	if s.cmd == nil && s.usesSQLite() {
		command = append(command, "-migrate") // only the first start may create the ledger
	}
	if s.wrapper != "" {
		command = append([]string{s.wrapper}, command...)
	}
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = s.dir, out, out
	if s.output != nil {
		cmd.Stdout, cmd.Stderr = s.output, s.output
	}
	cmd.Env = append(append(os.Environ(), listenVariable+"="+addr, testkit.AllowKeyless), s.env...)
	start := servertest.Start
	if s.starter != nil {
		start, s.starter = s.starter, nil
	}
	if err := start(cmd); err != nil {
		s.t.Fatal(err)
	}
	exited := make(chan struct{})
	go func() {
		_ = cmd.Wait() // the result is in ProcessState
		close(exited)
	}()
	s.mu.Lock()
	s.cmd, s.exited = cmd, exited
	s.mu.Unlock()
}

var ledgerSetting = regexp.MustCompile(`(?m)^ledger: .*`)

func (s *server) usesSQLite() bool {
	s.t.Helper()
	config, err := os.ReadFile(filepath.Join(s.dir, "notifier.yaml"))
	if err != nil {
		s.t.Fatal(err)
	}
	setting := ledgerSetting.Find(config)
	return setting == nil || bytes.Contains(setting, []byte("sqlite:"))
}

// kill sends SIGKILL and waits for the process to exit.
func (s *server) kill() {
	s.mu.Lock()
	cmd, exited := s.cmd, s.exited
	s.base = ""
	s.mu.Unlock()
	if cmd == nil {
		return
	}
	_ = cmd.Process.Kill() // it may have exited already
	<-exited
}

// stop sends SIGTERM and waits for the process to drain and exit.
func (s *server) stop() {
	s.t.Helper()
	if err := s.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		s.t.Fatal(err)
	}
	select {
	case <-s.exited:
	case <-time.After(testkit.Timeout):
		s.t.Fatalf("a node did not end in %s\n%s", testkit.Timeout, s.logTail())
	}
}

// awaitDeath waits until the process has killed itself at its fault point.
func (s *server) awaitDeath() {
	s.t.Helper()
	select {
	case <-s.exited:
	case <-time.After(testkit.Timeout):
		s.t.Fatalf("the fault point was not reached in %s", testkit.Timeout)
	}
	if got := s.cmd.ProcessState.String(); got != "signal: killed" {
		s.t.Fatalf("the server ended with %q, want its own SIGKILL\n%s", got, s.logTail())
	}
	s.markDown()
}

// markDown empties the server's URL until the next start, so that no request is sent to it.
func (s *server) markDown() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.base = ""
}

func (s *server) url() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.base
}

func (s *server) ledgerPath() string { return filepath.Join(s.dir, "notifier.db") }

// readLog returns the server's log, including earlier starts.
func (s *server) readLog() string {
	b, err := os.ReadFile(filepath.Join(s.dir, "serve.log"))
	if err != nil {
		return err.Error()
	}
	return string(b)
}

func (s *server) logTail() string {
	b := s.readLog()
	return b[max(0, len(b)-4000):]
}

func statusOf(addr string) int {
	res, err := testkit.Client.Get("http://" + addr)
	if err != nil {
		return 0
	}
	defer res.Body.Close()
	return res.StatusCode
}

type message struct {
	Key       string                         `json:"-"`
	Type      string                         `json:"type"`
	Recipient string                         `json:"recipient"`
	To        map[string][]map[string]string `json:"to"`
	Data      map[string]string              `json:"data"`
	SendAt    time.Time                      `json:"send_at,omitzero"`
	Entity    string                         `json:"entity,omitempty"`
	Version   int                            `json:"version,omitzero"`
	TimeZone  string                         `json:"time_zone,omitempty"`
}

// address returns the address of a message that has only one.
func (m *message) address() string {
	for _, of := range m.To {
		for _, value := range of[0] {
			return value
		}
	}
	return ""
}

// errNoResponse means that a request may or may not have been stored. Retry it with the same idempotency key.
var errNoResponse = errors.New("no response")

// post sends a message once. It returns errNoResponse for a transport error or a 5xx status.
func (s *server) post(m message) (id string, status int, err error) {
	base := s.url()
	if base == "" {
		return "", 0, errNoResponse
	}
	body, err := json.Marshal(m)
	if err != nil {
		return "", 0, err
	}
	req, err := http.NewRequest(http.MethodPost, base+"/v1/notifications", bytes.NewReader(body))
	if err != nil {
		return "", 0, err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Idempotency-Key", m.Key)
	client := testkit.Client
	if s.client != nil {
		client = s.client
	}
	res, err := client.Do(req)
	if err != nil {
		return "", 0, fmt.Errorf("%w: %w", errNoResponse, err)
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	switch {
	case err != nil:
		return "", 0, fmt.Errorf("%w: %w", errNoResponse, err)
	case res.StatusCode >= 500:
		return "", 0, fmt.Errorf("%w: %s %s", errNoResponse, res.Status, text)
	case res.StatusCode != http.StatusAccepted && res.StatusCode != http.StatusOK:
		return "", 0, fmt.Errorf("post %s: %s: %s", m.Key, res.Status, text)
	}
	var n notifier.Notification
	if err := json.Unmarshal(text, &n); err != nil {
		return "", 0, fmt.Errorf("post %s: %w", m.Key, err)
	}
	return n.ID.String(), res.StatusCode, nil
}

// send posts a message and retries until it gets a response. It is safe to call from any goroutine.
func (s *server) send(m message) (id string, err error) {
	answered := testkit.Within(testkit.Timeout, func() bool {
		id, _, err = s.post(m)
		return !errors.Is(err, errNoResponse)
	})
	if !answered {
		return "", fmt.Errorf("post %s: no response in %s: %w", m.Key, testkit.Timeout, err)
	}
	return id, err
}

// mustSend sends a message and returns its ID. If dies is true, the message triggers a
// fault point: the server is restarted, and a request without a response is retried.
func (s *server) mustSend(m message, dies bool) string {
	s.t.Helper()
	id, _, err := s.post(m)
	if dies && (err == nil || errors.Is(err, errNoResponse)) {
		s.awaitDeath()
		s.start()
	}
	if errors.Is(err, errNoResponse) {
		id, err = s.send(m)
	}
	if err != nil {
		s.t.Fatal(err)
	}
	return id
}

// getNotification fetches a notification. ok is false if the server is down or does not have it.
func (s *server) getNotification(id string) (n notifier.Notification, ok bool) {
	base := s.url()
	if base == "" {
		return n, false
	}
	res, err := testkit.Client.Get(base + "/v1/notifications/" + url.PathEscape(id))
	if err != nil {
		return n, false
	}
	defer res.Body.Close()
	return n, res.StatusCode == http.StatusOK && json.NewDecoder(res.Body).Decode(&n) == nil
}

// awaitFinished waits until each notification has finished, and returns them.
func (s *server) awaitFinished(ids []string) []notifier.Notification {
	s.t.Helper()
	return s.awaitEach(ids, "has finished", func(n *notifier.Notification) bool { return n.State != notifier.StatePending })
}

// awaitEach waits until cond is true of each notification, and returns them. A timeout prints the timeline.
func (s *server) awaitEach(ids []string, what string, cond func(*notifier.Notification) bool) []notifier.Notification {
	s.t.Helper()
	got := make([]notifier.Notification, len(ids))
	for i, id := range ids {
		isMet := func() (ok bool) {
			got[i], ok = s.getNotification(id)
			return ok && cond(&got[i])
		}
		if !testkit.Within(testkit.Timeout, isMet) {
			timeline, err := json.Marshal(got[i])
			requireNoError(s.t, err)
			s.t.Fatalf("timed out after %s waiting until notification %s %s: %s", testkit.Timeout, id, what, timeline)
		}
	}
	return got
}
