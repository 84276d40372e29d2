//go:build compat

// Package upgrade tests two promises: programs that follow the last release's manual keep working, and the data that
// any release stored still opens. README.md describes the baselines in testdata/.
package upgrade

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

	"golang.org/x/tools/txtar"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/parallel"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// lastRelease is the version whose baselines are in testdata/last.
const lastRelease = "0.22.0"

// lastFile returns the path of one of the last release's baselines.
func lastFile(name string) string { return filepath.Join("testdata", "last", name) }

// release describes the stored data of a released version.
type release struct {
	name string // the version, which also names the folder in testdata/
	// checkLedger checks one of the release's stored ledgers. It is nil if only the outbox table is checked.
	checkLedger func(*opened)
	outbox      bool   // the folder has outbox.sql
	key         string // the API key for the stored ledgers, if they need one
	// backedUp lists the addresses of the messages that wait in backup.sqlite, if the folder has it.
	backedUp []string
	// violation is an invariant that the stored ledgers violate until a server has run on them.
	violation string
}

// releases omits the versions that stored no new kind of data.
var releases = []release{
	{name: "0.1.0", checkLedger: (*opened).checkRecovery},
	{name: "0.2.0", checkLedger: (*opened).checkActions},
	{name: "0.3.0", checkLedger: (*opened).checkFeatures, outbox: true},
	{name: "0.4.0", checkLedger: (*opened).checkTenants, outbox: true, key: mainTenant},
	{name: "0.5.0", checkLedger: (*opened).checkCapsAndOptOuts, outbox: true, key: mainTenant,
		backedUp: []string{"copy_claim@example.com", "copy_send@example.com"}},
	{name: "0.6.0", checkLedger: (*opened).checkResendsAndOptOuts, outbox: true, key: mainTenant,
		backedUp: []string{"copy_claim@example.com", "copy_send@example.com", "copy_urgent@example.com"}},
	{name: "0.7.0", checkLedger: (*opened).checkLinksAndSenders, outbox: true, key: mainTenant},
	{name: "0.8.0", checkLedger: (*opened).checkDoubtfulAddresses, outbox: true, key: mainTenant},
	{name: "0.9.0", checkLedger: (*opened).checkLargeHTMLAndReplacedRefusal, outbox: true, key: mainTenant},
	{name: "0.10.0", checkLedger: (*opened).checkHeldRetryAndDueRoutes, outbox: true, key: mainTenant},
	{name: "0.11.0", checkLedger: (*opened).checkOutcomeCounts, outbox: true, key: mainTenant},
	{name: "0.12.0", checkLedger: (*opened).checkDerivedSecrets, outbox: true, key: mainTenant},
	{name: "0.14.0", checkLedger: (*opened).checkExpoAndLiveActivities, outbox: true, key: mainTenant},
	{name: "0.15.0", outbox: true, key: mainTenant},
	{name: "0.22.0", checkLedger: (*opened).checkEncodedFacts, outbox: true, key: mainTenant,
		violation: "1 deliveries wait for a route that is closed"},
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// file returns the path of one of the release's stored files.
func (r release) file(name string) string { return filepath.Join("testdata", r.name, name) }

// copyConfig unpacks one of the release's configurations.
func (r release) copyConfig(t *testing.T, name string) string {
	t.Helper()
	return unpackConfig(t, r.file(name+".txtar"))
}

// unpackConfig unpacks a txtar archive into a temporary folder, and adds key files.
func unpackConfig(t *testing.T, file string) string {
	t.Helper()
	archive, err := txtar.ParseFile(file)
	must(t, err)
	files, err := txtar.FS(archive)
	must(t, err)
	dir := t.TempDir()
	must(t, os.CopyFS(dir, files))
	if _, err := simulate.Init(dir, simulate.Config{}); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestMain(m *testing.M) {
	defer testkit.RemoveBinaries()
	defer servertest.StopShared()
	parallel.Limit()
	m.Run()
}

func notifierCommand(t *testing.T, env []string, args ...string) *exec.Cmd {
	t.Helper()
	cmd := exec.Command(testkit.Binary(t), args...)
	cmd.Env = append(os.Environ(), env...)
	return cmd
}

type service struct {
	url  string
	grpc atomic.Pointer[string] // set when the server prints its gRPC address
	dir  string                 // contains the configuration
	key  string                 // the API key for requests
	cmd  *exec.Cmd
	done chan struct{}
}

// startServer starts the notifier with the configuration in dir, and returns when it
// accepts notifications.
func startServer(t *testing.T, dir string, env []string, args ...string) *service {
	t.Helper()
	cmd := notifierCommand(t, env, append([]string{"serve", "-config", filepath.Join(dir, "notifier.yaml")}, args...)...)
	s := &service{dir: dir, cmd: cmd, done: make(chan struct{})}
	var log bytes.Buffer
	pipe, out := io.Pipe()
	cmd.Stdout, cmd.Stderr = out, &log
	if err := servertest.Start(cmd); err != nil {
		t.Fatal(err)
	}
	go func() {
		_ = cmd.Wait() // the log shows why it exited
		_ = out.Close()
		close(s.done)
	}()
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		<-s.done
		if t.Failed() {
			t.Logf("end of the server log:\n%s", log.Bytes()[max(0, log.Len()-3000):])
		}
	})
	watchdog := time.AfterFunc(testkit.Timeout, func() { _ = cmd.Process.Kill() })
	stdout := bufio.NewReader(pipe)
	line, err := stdout.ReadString('\n')
	watchdog.Stop()
	go func() {
		for lines := bufio.NewScanner(stdout); lines.Scan(); {
			if addr, ok := strings.CutSuffix(strings.TrimPrefix(lines.Text(), "listening on "), " for gRPC"); ok {
				s.grpc.Store(&addr)
			}
		}
	}()
	url, ok := strings.CutPrefix(strings.TrimSpace(line), "listening on ")
	if err != nil || !ok {
		t.Fatalf("the server did not start: got output %q", line)
	}
	s.url = url
	return s
}

func (s *service) grpcAddr(t *testing.T) string {
	t.Helper()
	testkit.Eventually(t, "the server prints its gRPC address", func() bool { return s.grpc.Load() != nil })
	return *s.grpc.Load()
}

// stop shuts the server down gracefully, so requests in flight finish first.
func (s *service) stop(t *testing.T) {
	t.Helper()
	if err := s.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	select {
	case <-s.done:
	case <-time.After(testkit.Timeout):
		t.Fatal("the server did not exit")
	}
}

// sendRequest sends a request such as "GET /readyz". value is the response body: decoded if it
// is JSON, otherwise a string.
func (s *service) sendRequest(t *testing.T, request, body string, header ...string) (response *http.Response, value any) {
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
	if response, err = http.DefaultClient.Do(r); err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if value = string(text); err == nil && strings.HasSuffix(strings.Split(response.Header.Get("Content-Type"), ";")[0], "json") {
		err = json.Unmarshal(text, &value)
	}
	if err != nil {
		t.Fatalf("%s: %v", request, err)
	}
	return response, value
}
