package e2e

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
	sim := startProviders(t)
	s := newServer(t, testkit.Binary(t), writeInstallation(t, sim, 0, map[string]string{"note": quickPolicy(notifier.OrderSendFirst, 0)}))
	s.start()
	hook := map[string][]map[string]string{"webhook": {{"url": startChattyReceiver(t)}}}
	id, err := s.send(message{Key: "a", Type: "note", Recipient: "u", To: hook, Data: map[string]string{"text": "x"}})
	if err != nil {
		t.Fatal(err)
	}
	n := s.awaitFinished([]string{id})[0]
	owner := n.Deliveries[0].Attempts[0].Worker
	testkit.Eventually(t, "the unsolicited response is logged", func() bool { return strings.Contains(s.readLog(), "Unsolicited response") })
	if !strings.Contains(s.readLog(), `"owner":"`+owner+`"`) {
		t.Errorf("the log does not name the lease owner %s", owner)
	}
	for line := range strings.Lines(s.readLog()) {
		var any map[string]any
		if err := json.Unmarshal([]byte(line), &any); err != nil && !strings.HasPrefix(line, "listening on ") {
			t.Errorf("not a JSON log line: %q", line)
		}
	}
}
