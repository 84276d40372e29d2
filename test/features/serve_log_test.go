package features

import (
	"bufio"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// startChattyReceiver starts a webhook receiver that sends a second, unsolicited response.
func startChattyReceiver(t *testing.T) (url string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				req, err := http.ReadRequest(bufio.NewReader(c))
				if err != nil {
					return
				}
				_, _ = io.Copy(io.Discard, req.Body)
				_, _ = io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")
				_, _ = io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
				_, _ = io.Copy(io.Discard, c)
			}()
		}
	}()
	return "http://" + l.Addr().String() + "/hook"
}

// Everything on a server's stderr is a JSON log line, including output from libraries. The log also
// names the worker that owns the leases.
func TestServe_StderrIsJSON(t *testing.T) {
	t.Parallel()
	sim := e2e.StartProviders(t)
	s := e2e.NewServer(t, testkit.Binary(t), e2e.WriteInstallation(t, sim, 0, map[string]string{"note": e2e.QuickPolicy(notifier.OrderSendFirst, 0)}))
	s.Start()
	hook := map[string][]map[string]string{"webhook": {{"url": startChattyReceiver(t)}}}
	id, err := s.Send(e2e.Message{Key: "a", Type: "note", Recipient: "u", To: hook, Data: map[string]string{"text": "x"}})
	if err != nil {
		t.Fatal(err)
	}
	n := s.AwaitFinished([]string{id})[0]
	owner := n.Deliveries[0].Attempts[0].Worker
	testkit.Eventually(t, "the unsolicited response is logged", func() bool { return strings.Contains(s.ReadLog(), "Unsolicited response") })
	if !strings.Contains(s.ReadLog(), `"owner":"`+owner+`"`) {
		t.Errorf("the log does not name the lease owner %s", owner)
	}
	for line := range strings.Lines(s.ReadLog()) {
		var any map[string]any
		if err := json.Unmarshal([]byte(line), &any); err != nil && !strings.HasPrefix(line, "listening on ") {
			t.Errorf("not a JSON log line: %q", line)
		}
	}
}
