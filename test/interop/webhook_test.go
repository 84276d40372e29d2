//go:build interop

package interop

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/notifier/notifier"
)

const (
	oldSecret = "whsec_b2xkIHNlY3JldCBvbGQgc2VjcmV0IG9sZCBzZWNyZXQh"
	newSecret = "whsec_bmV3IHNlY3JldCBuZXcgc2VjcmV0IG5ldyBzZWNyZXQh"
)

// The Go and JavaScript reference libraries verify our signatures, with either secret during a rotation.
func TestWebhook_ReferenceLibraries(t *testing.T) {
	t.Parallel()
	type heard struct {
		Port      int
		ID, Error string
		Said      struct{ Hello string }
	}
	s := startService(t, "webhook", fmt.Sprintf("{secrets: {default: [%s, %s]}, allow_private: true}", newSecret, oldSecret), "body: {hello: \"{{.name}}\"}\n")
	for _, secret := range []string{oldSecret, newSecret} {
		out := json.NewDecoder(startProgram(t, t.TempDir(), "node", scriptPath(t, "receiver.js"), secret))
		var up, got heard
		if err := out.Decode(&up); err != nil {
			t.Fatal(err)
		}
		d := s.sendHello("node/"+secret, fmt.Sprintf(`{"webhook": [{"url": "http://127.0.0.1:%d/hook"}]}`, up.Port))
		if err := out.Decode(&got); err != nil || d.State != notifier.StateSent || got.Error != "" || got.ID == "" || got.Said.Hello != name {
			t.Errorf("JavaScript: got %+v, %v and %+v", got, err, d)
		}

		hook, err := standardwebhooks.NewWebhook(secret)
		if err != nil {
			t.Fatal(err)
		}
		verified := make(chan error, 1)
		receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, err := io.ReadAll(r.Body)
			if err == nil {
				err = hook.Verify(body, r.Header)
			}
			verified <- err
		}))
		defer receiver.Close()
		if d := s.sendHello("go/"+secret, fmt.Sprintf(`{"webhook": [{"url": %q}]}`, receiver.URL)); d.State != notifier.StateSent {
			t.Errorf("Go: got %+v", d)
		}
		if err := <-verified; err != nil {
			t.Errorf("Go: %v", err)
		}
	}
}
