//go:build interop

// Package interop tests notifier and its simulated providers against third-party software: a mail
// server, a push service, the Standard Webhooks libraries, provider SDKs and client generators.
// install.sh installs them, and they all run on loopback.
package interop

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/parallel"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

func TestMain(m *testing.M) {
	defer testkit.RemoveBinaries()
	defer servertest.StopShared()
	parallel.Limit()
	m.Run()
}

// startProgram runs a program until the test ends and returns its stdout. Its stderr is logged if
// the test fails.
func startProgram(t *testing.T, dir, name string, args ...string) *bufio.Reader {
	t.Helper()
	cmd := exec.Command(name, args...)
	var errs bytes.Buffer
	cmd.Dir, cmd.Env, cmd.Stderr = dir, nodeEnvironment(t), &errs
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := servertest.Start(cmd); err != nil {
		t.Fatalf("start %s: %v", name, err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait() // it was killed
		if t.Failed() {
			t.Logf("%s said\n%s", filepath.Base(name), errs.Bytes()[max(0, errs.Len()-4000):])
		}
	})
	return bufio.NewReader(out)
}

// nodeEnvironment returns an environment in which Node finds the modules from install.sh, and a server needs no API key.
func nodeEnvironment(t *testing.T) []string {
	t.Helper()
	return append(os.Environ(), "NODE_PATH="+installedPath(t, "node_modules"), testkit.AllowKeyless)
}

// installedPath returns the path of a file that install.sh created.
func installedPath(t *testing.T, name string) string {
	t.Helper()
	path, err := filepath.Abs(filepath.Join(".cache", name))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(path); err != nil {
		t.Fatalf("%v: run make interop, which installs it", err)
	}
	return path
}

// requestJSON sends an HTTP request and decodes the JSON response. It returns 0 if the server is unreachable.
func requestJSON(t *testing.T, method, url, contentType, body string, into any) (status int) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", contentType)
	req.Header.Set("Prefer", "wait=60")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatalf("%s %s: %v", method, url, err)
	}
	if into != nil {
		if err := json.Unmarshal(b, into); err != nil {
			t.Fatalf("%s %s: %s, %s: %v", method, url, resp.Status, b, err)
		}
	}
	return resp.StatusCode
}

// service is a notifier with one message type, "hello", on one channel.
type service struct {
	t   *testing.T
	url string
}

// startService starts a server with one account and a send_first policy.
func startService(t *testing.T, channel, account, template string) *service {
	t.Helper()
	return startServiceWithOrder(t, notifier.OrderSendFirst, channel, account, template)
}

func startServiceWithOrder(t *testing.T, order notifier.Order, channel, account, template string) *service {
	t.Helper()
	bin := testkit.Binary(t)
	dir := t.TempDir()
	for name, text := range map[string]string{
		"notifier.yaml": "listen: {http: \"127.0.0.1:0\"}\nchannels: {" + channel + ": {main: " + account + "}}\n",
		"policies/hello.yaml": "order: " + string(order) + "\nexpires_after: 1h\nretry: {initial: 100ms, factor: 1, max: 100ms}\n" +
			"channels: [{channel: " + channel + "}]\ndata: {name: {required: true}}\n",
		"templates/hello/" + channel + ".yaml": template,
	} {
		path := filepath.Join(dir, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	url, _ := startServer(t, dir, bin)
	return &service{t, url}
}

// startServer starts a server with the configuration in dir, and returns its URL and the rest of its output.
func startServer(t *testing.T, dir, bin string) (url string, more *bufio.Reader) {
	t.Helper()
	more = startProgram(t, dir, bin, "serve", "-migrate", "-config", filepath.Join(dir, "notifier.yaml"))
	return readServerURL(t, more), more
}

// readServerURL reads the first line of a server's output.
func readServerURL(t *testing.T, output *bufio.Reader) string {
	t.Helper()
	line, err := output.ReadString('\n')
	url, ok := strings.CutPrefix(strings.TrimSpace(line), "listening on ")
	if err != nil || !ok {
		t.Fatalf("the notifier said %q, %v; want listening on …", line, err)
	}
	return url
}

// sendHello sends a notification and returns its delivery once it has finished.
func (s *service) sendHello(key, to string) notifier.DeliveryState {
	s.t.Helper()
	var n notifier.Notification
	status := requestJSON(s.t, http.MethodPost, s.url+"/v1/notifications", "application/json", helloRequest(key, to), &n)
	if status != http.StatusAccepted || len(n.Deliveries) != 1 {
		s.t.Fatalf("got %d, %+v; want one delivery", status, n)
	}
	return n.Deliveries[0]
}

func helloRequest(key, to string) string {
	return fmt.Sprintf(`{"key": %q, "type": "hello", "recipient": "u_42", "data": {"name": %q}, "to": %s}`, key, name, to)
}

// name is a template variable with characters that need escaping or encoding.
const name = "Zoë 語 🎉 <b>&amp; \"Ö’Neill\" = 100%"
