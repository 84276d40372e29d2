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

// Server is a "notifier serve" process that can be killed and restarted in the same directory.
type Server struct {
	T        testing.TB
	Bin, Dir string
	// Env and Args are added to the environment and flags at every start.
	Env, Args []string
	// Wrapper is an optional program that runs the server, such as nohup.
	Wrapper string
	// Output replaces serve.log, if set.
	Output *os.File
	// Starter replaces servertest.Start for the next start only, if set.
	Starter func(*exec.Cmd) error
	// Client replaces testkit.Client, if set.
	Client *http.Client

	mu     sync.Mutex
	Cmd    *exec.Cmd
	Base   string // the server's URL, or empty while it is down
	Exited chan struct{}
}

const ListenVariable = "NOTIFIER_TEST_LISTEN"

func NewServer(t testing.TB, bin, dir string, env ...string) *Server {
	s := &Server{T: t, Bin: bin, Dir: dir, Env: env}
	t.Cleanup(func() {
		if s.Kill(); t.Failed() {
			t.Logf("the end of the server's log:\n%s", s.LogTail())
		}
	})
	return s
}

// Start starts the process and waits until it is ready. Each start uses a new port, because the
// previous one may have been taken.
func (s *Server) Start() {
	s.T.Helper()
	for range 5 {
		addr := testkit.FreeAddress(s.T)
		s.Launch(addr)
		ready := testkit.Within(testkit.Timeout, func() bool {
			select {
			case <-s.Exited:
				return true
			default:
				return StatusOf(addr+"/readyz") == http.StatusOK
			}
		})
		select {
		case <-s.Exited:
			if strings.Contains(s.LogTail(), "address already in use") {
				continue
			}
			s.T.Fatalf("the server ended before it was ready: %v\n%s", s.Cmd.ProcessState, s.LogTail())
		default:
		}
		if !ready {
			s.T.Fatalf("the server was not ready after %s\n%s", testkit.Timeout, s.LogTail())
		}
		s.mu.Lock()
		s.Base = "http://" + addr
		s.mu.Unlock()
		return
	}
	s.T.Fatal("no free port in five tries")
}

func (s *Server) Launch(addr string) {
	s.T.Helper()
	out, err := os.OpenFile(filepath.Join(s.Dir, "serve.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		s.T.Fatal(err)
	}
	defer out.Close()
	command := append([]string{s.Bin, "serve", "-config", filepath.Join(s.Dir, "notifier.yaml")}, s.Args...)
	if s.Cmd == nil && s.usesSQLite() {
		command = append(command, "-migrate") // only the first start may create the ledger
	}
	if s.Wrapper != "" {
		command = append([]string{s.Wrapper}, command...)
	}
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = s.Dir, out, out
	if s.Output != nil {
		cmd.Stdout, cmd.Stderr = s.Output, s.Output
	}
	cmd.Env = append(append(os.Environ(), ListenVariable+"="+addr, testkit.AllowKeyless), s.Env...)
	start := servertest.Start
	if s.Starter != nil {
		start, s.Starter = s.Starter, nil
	}
	if err := start(cmd); err != nil {
		s.T.Fatal(err)
	}
	exited := make(chan struct{})
	go func() {
		_ = cmd.Wait() // the result is in ProcessState
		close(exited)
	}()
	s.mu.Lock()
	s.Cmd, s.Exited = cmd, exited
	s.mu.Unlock()
}

var ledgerSetting = regexp.MustCompile(`(?m)^ledger: .*`)

func (s *Server) usesSQLite() bool {
	s.T.Helper()
	config, err := os.ReadFile(filepath.Join(s.Dir, "notifier.yaml"))
	if err != nil {
		s.T.Fatal(err)
	}
	setting := ledgerSetting.Find(config)
	return setting == nil || bytes.Contains(setting, []byte("sqlite:"))
}

// Kill sends SIGKILL and waits for the process to exit.
func (s *Server) Kill() {
	s.mu.Lock()
	cmd, exited := s.Cmd, s.Exited
	s.Base = ""
	s.mu.Unlock()
	if cmd == nil {
		return
	}
	_ = cmd.Process.Kill() // it may have exited already
	<-exited
}

// Stop sends SIGTERM and waits for the process to drain and exit.
func (s *Server) Stop() {
	s.T.Helper()
	if err := s.Cmd.Process.Signal(syscall.SIGTERM); err != nil {
		s.T.Fatal(err)
	}
	select {
	case <-s.Exited:
	case <-time.After(testkit.Timeout):
		s.T.Fatalf("a node did not end in %s\n%s", testkit.Timeout, s.LogTail())
	}
}

// AwaitDeath waits until the process has killed itself at its fault point.
func (s *Server) AwaitDeath() {
	s.T.Helper()
	select {
	case <-s.Exited:
	case <-time.After(testkit.Timeout):
		s.T.Fatalf("the fault point was not reached in %s", testkit.Timeout)
	}
	if got := s.Cmd.ProcessState.String(); got != "signal: killed" {
		s.T.Fatalf("the server ended with %q, want its own SIGKILL\n%s", got, s.LogTail())
	}
	s.MarkDown()
}

// MarkDown empties the server's URL until the next start, so that no request is sent to it.
func (s *Server) MarkDown() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.Base = ""
}

func (s *Server) URL() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.Base
}

func (s *Server) LedgerPath() string { return filepath.Join(s.Dir, "notifier.db") }

// ReadLog returns the server's log, including earlier starts.
func (s *Server) ReadLog() string {
	b, err := os.ReadFile(filepath.Join(s.Dir, "serve.log"))
	if err != nil {
		return err.Error()
	}
	return string(b)
}

func (s *Server) LogTail() string {
	b := s.ReadLog()
	return b[max(0, len(b)-4000):]
}

func StatusOf(addr string) int {
	res, err := testkit.Client.Get("http://" + addr)
	if err != nil {
		return 0
	}
	defer res.Body.Close()
	return res.StatusCode
}

type Message struct {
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

// Address returns the address of a message that has only one.
func (m *Message) Address() string {
	for _, of := range m.To {
		for _, value := range of[0] {
			return value
		}
	}
	return ""
}

// ErrNoResponse means that a request may or may not have been stored. Retry it with the same idempotency key.
var ErrNoResponse = errors.New("no response")

// Post sends a message once. It returns ErrNoResponse for a transport error or a 5xx status.
func (s *Server) Post(m Message) (id string, status int, err error) {
	base := s.URL()
	if base == "" {
		return "", 0, ErrNoResponse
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
	if s.Client != nil {
		client = s.Client
	}
	res, err := client.Do(req)
	if err != nil {
		return "", 0, fmt.Errorf("%w: %w", ErrNoResponse, err)
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	switch {
	case err != nil:
		return "", 0, fmt.Errorf("%w: %w", ErrNoResponse, err)
	case res.StatusCode >= 500:
		return "", 0, fmt.Errorf("%w: %s %s", ErrNoResponse, res.Status, text)
	case res.StatusCode != http.StatusAccepted && res.StatusCode != http.StatusOK:
		return "", 0, fmt.Errorf("post %s: %s: %s", m.Key, res.Status, text)
	}
	var n notifier.Notification
	if err := json.Unmarshal(text, &n); err != nil {
		return "", 0, fmt.Errorf("post %s: %w", m.Key, err)
	}
	return n.ID.String(), res.StatusCode, nil
}

// Send posts a message and retries until it gets a response. It is safe to call from any goroutine.
func (s *Server) Send(m Message) (id string, err error) {
	answered := testkit.Within(testkit.Timeout, func() bool {
		id, _, err = s.Post(m)
		return !errors.Is(err, ErrNoResponse)
	})
	if !answered {
		return "", fmt.Errorf("post %s: no response in %s: %w", m.Key, testkit.Timeout, err)
	}
	return id, err
}

// MustSend sends a message and returns its ID. If dies is true, the message triggers a
// fault point: the server is restarted, and a request without a response is retried.
func (s *Server) MustSend(m Message, dies bool) string {
	s.T.Helper()
	id, _, err := s.Post(m)
	if dies && (err == nil || errors.Is(err, ErrNoResponse)) {
		s.AwaitDeath()
		s.Start()
	}
	if errors.Is(err, ErrNoResponse) {
		id, err = s.Send(m)
	}
	if err != nil {
		s.T.Fatal(err)
	}
	return id
}

// GetNotification fetches a notification. ok is false if the server is down or does not have it.
func (s *Server) GetNotification(id string) (n notifier.Notification, ok bool) {
	base := s.URL()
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

// AwaitFinished waits until each notification has finished, and returns them.
func (s *Server) AwaitFinished(ids []string) []notifier.Notification {
	s.T.Helper()
	return s.awaitEach(ids, "has finished", func(n *notifier.Notification) bool { return n.State != notifier.StatePending })
}

// awaitEach waits until cond is true of each notification, and returns them. A timeout prints the timeline.
func (s *Server) awaitEach(ids []string, what string, cond func(*notifier.Notification) bool) []notifier.Notification {
	s.T.Helper()
	got := make([]notifier.Notification, len(ids))
	for i, id := range ids {
		isMet := func() (ok bool) {
			got[i], ok = s.GetNotification(id)
			return ok && cond(&got[i])
		}
		if !testkit.Within(testkit.Timeout, isMet) {
			timeline, err := json.Marshal(got[i])
			RequireNoError(s.T, err)
			s.T.Fatalf("timed out after %s waiting until notification %s %s: %s", testkit.Timeout, id, what, timeline)
		}
	}
	return got
}
