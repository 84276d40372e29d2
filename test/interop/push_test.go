//go:build interop

package interop

import (
	"crypto/ecdh"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
)

// The web-push-testing server decrypts our push and verifies its signature against the subscription's VAPID key.
func TestWebPush_Testing(t *testing.T) {
	t.Parallel()
	_, port, err := net.SplitHostPort(testkit.FreeAddress(t))
	if err != nil {
		t.Fatal(err)
	}
	base := "http://localhost:" + port
	startProgram(t, t.TempDir(), "node", installedPath(t, "node_modules/web-push-testing/src/bin/server.js"), port)
	testkit.Eventually(t, "web-push-testing answers", func() bool {
		return requestJSON(t, http.MethodPost, base+"/status", "application/json", "{}", nil) == http.StatusOK
	})
	key, err := ecdh.P256().GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	s := startService(t, "webpush", fmt.Sprintf("{vapid_private_key: %q, subject: \"mailto:ops@example.com\", endpoint: %q, allow_private: true}",
		base64.RawURLEncoding.EncodeToString(key.Bytes()), base), "title: \"For {{.name}}\"\nbody: \"Dear {{.name}}\"\n")

	subscribe := func(key *ecdh.PrivateKey) (hash, address string) {
		var made struct {
			Data struct {
				Endpoint, ClientHash string
				Keys                 notifier.PushKeys
			}
		}
		requestJSON(t, http.MethodPost, base+"/subscribe", "application/json",
			`{"applicationServerKey": "`+base64.RawURLEncoding.EncodeToString(key.PublicKey().Bytes())+`"}`, &made)
		// The test server's endpoints use plain HTTP, unlike those of a real browser.
		endpoint := strings.Replace(made.Data.Endpoint, "http:", "https:", 1)
		return made.Data.ClientHash, fmt.Sprintf(`{"webpush": [{"endpoint": %q, "keys": {"p256dh": %q, "auth": %q}}]}`, endpoint, made.Data.Keys.P256dh, made.Data.Keys.Auth)
	}
	hash, ann := subscribe(key)
	if d := s.sendHello("push", ann); d.State != notifier.StateSent {
		t.Errorf("got %+v, want sent", d)
	}
	var got struct{ Data struct{ Messages []string } }
	requestJSON(t, http.MethodPost, base+"/get-notifications", "application/json", `{"clientHash": "`+hash+`"}`, &got)
	var said struct{ Title, Body, ID, Tag string }
	if len(got.Data.Messages) != 1 || json.Unmarshal([]byte(got.Data.Messages[0]), &said) != nil ||
		said.Title != "For "+name || said.Body != "Dear "+name || said.ID == "" || said.Tag == "" {
		t.Errorf("the browser decrypted %q", got.Data.Messages)
	}

	requestJSON(t, http.MethodPost, base+"/expire-subscription/"+hash, "application/json", "{}", nil)
	if d := s.sendHello("expired", ann); d.State != notifier.StateRejected || d.Reason != notifier.ReasonInvalidAddress {
		t.Errorf("to a subscription that has expired: got %+v, want rejected, invalid_address", d)
	}
	other, err := ecdh.P256().GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	if _, bob := subscribe(other); s.sendHello("other key", bob).State != notifier.StateRejected {
		t.Error("a subscription to another key took the message: nothing was checked")
	}
}
