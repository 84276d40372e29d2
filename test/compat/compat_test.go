//go:build compat

// Package compat holds the notifier to what was released: programs written
// against a release, requests and files made for it, and ledgers stored with it
// must keep working. Every release has a folder here.
package compat

import (
	"bufio"
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/servertest"
	"github.com/notifier/notifier/test/compat/aa7d601"
	"github.com/notifier/notifier/test/compat/v1a055ab"
)

// release is a version whose users are kept from breaks.
type release struct {
	name string // of its folder
	tags []aa7d601.Tag
	// checkLedger checks the release's stored ledgers. It is nil if there are none.
	checkLedger func(*opened)
	grpc        bool // the folder has descriptor.binpb
	actions     bool // the folder has actions.json
}

var releases = []release{
	{name: "aa7d601", tags: aa7d601.Tags(), checkLedger: (*opened).checkRecovery},
	{name: "v1a055ab", tags: v1a055ab.Tags(), checkLedger: (*opened).checkActions, grpc: true, actions: true},
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// file is the path of a file that the release left.
func (r release) file(name string) string { return filepath.Join(r.name, "testdata", name) }

// config returns a folder with one of the release's configurations and keys for it.
func (r release) config(t *testing.T, name string) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(r.file(name))); err != nil {
		t.Fatal(err)
	}
	if _, err := simulate.Init(dir, simulate.Config{}); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestMain(m *testing.M) {
	defer testkit.RemoveBinaries()
	defer servertest.StopShared()
	m.Run()
}

// command is a call of the notifier.
func command(t *testing.T, env []string, args ...string) *exec.Cmd {
	t.Helper()
	cmd := exec.Command(testkit.Binary(t), args...)
	cmd.Env = append(os.Environ(), env...)
	return cmd
}

// service is a running notifier.
type service struct {
	url  string
	grpc atomic.Pointer[string] // set when the server prints its gRPC address
	dir  string                 // contains the configuration
	key  string                 // what it is asked with
	cmd  *exec.Cmd
	done chan struct{}
}

// serve starts the notifier with the configuration in dir, and returns when it
// accepts notifications.
func serve(t *testing.T, dir string, env []string, args ...string) *service {
	t.Helper()
	cmd := command(t, env, append([]string{"serve", "-config", filepath.Join(dir, "notifier.yaml")}, args...)...)
	s := &service{dir: dir, cmd: cmd, done: make(chan struct{})}
	var log bytes.Buffer
	said, out := io.Pipe()
	cmd.Stdout, cmd.Stderr = out, &log
	if err := servertest.Start(cmd); err != nil {
		t.Fatal(err)
	}
	go func() {
		_ = cmd.Wait() // what it said tells why it ended
		_ = out.Close()
		close(s.done)
	}()
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		<-s.done
		if t.Failed() {
			t.Logf("the end of its log:\n%s", log.Bytes()[max(0, log.Len()-3000):])
		}
	})
	hangs := time.AfterFunc(testkit.Timeout, func() { _ = cmd.Process.Kill() })
	stdout := bufio.NewReader(said)
	line, err := stdout.ReadString('\n')
	hangs.Stop()
	go func() {
		for lines := bufio.NewScanner(stdout); lines.Scan(); {
			if addr, ok := strings.CutSuffix(strings.TrimPrefix(lines.Text(), "listening on "), " for gRPC"); ok {
				s.grpc.Store(&addr)
			}
		}
	}()
	url, ok := strings.CutPrefix(strings.TrimSpace(line), "listening on ")
	if err != nil || !ok {
		t.Fatalf("the notifier does not start: it said %q", line)
	}
	s.url = url
	return s
}

func (s *service) grpcAddr(t *testing.T) string {
	t.Helper()
	testkit.Eventually(t, "the server prints its gRPC address", func() bool { return s.grpc.Load() != nil })
	return *s.grpc.Load()
}

// end has the calls under way end, and the process after them.
func (s *service) end(t *testing.T) {
	t.Helper()
	if err := s.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	select {
	case <-s.done:
	case <-time.After(testkit.Timeout):
		t.Fatal("the notifier does not end")
	}
}

// ask makes a request, such as "GET /readyz", and returns its answer. A body
// that is JSON is in value.
func (s *service) ask(t *testing.T, request, body string, header ...string) (answer *http.Response, value any) {
	t.Helper()
	method, path, _ := strings.Cut(request, " ")
	r, err := http.NewRequestWithContext(t.Context(), method, s.url+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/json")
	if s.key != "" {
		r.Header.Set("Authorization", "Bearer "+s.key)
	}
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	if answer, err = http.DefaultClient.Do(r); err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if value = string(text); err == nil && strings.HasSuffix(strings.Split(answer.Header.Get("Content-Type"), ";")[0], "json") {
		err = json.Unmarshal(text, &value)
	}
	if err != nil {
		t.Fatalf("%s: %v", request, err)
	}
	return answer, value
}
