package expo_test

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/expo"
)

// openSenderTo returns a sender whose requests go to handler.
func openSenderTo(t *testing.T, handler http.HandlerFunc) *expo.Sender {
	t.Helper()
	s := httptest.NewUnstartedServer(handler)
	s.EnableHTTP2 = true
	s.StartTLS()
	t.Cleanup(s.Close)
	caFile := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(caFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	return openSender(t, expo.Config{
		AccountConfig: channels.AccountConfig{Endpoint: s.URL, CAFile: caFile, AllowPrivate: true},
		AccessToken:   accessToken,
	})
}

func TestPollReceipts_RedactsTheAccessToken(t *testing.T) {
	t.Parallel()
	sender := openSenderTo(t, func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusUnauthorized)
		fmt.Fprintf(w, `{"errors": [{"code": "UNAUTHORIZED", "message": "%s is not valid"}]}`, accessToken)
	})
	if err := sender.Check(t.Context()); err == nil || strings.Contains(err.Error(), accessToken) {
		t.Errorf("got %v, want an error without the access token", err)
	}
}

func TestPollReceipts_OwnConnection(t *testing.T) {
	t.Parallel()
	clients := make(chan string, 2)
	sender := openSenderTo(t, func(w http.ResponseWriter, r *http.Request) {
		clients <- r.RemoteAddr
		fmt.Fprint(w, `{"data": {}}`)
	})
	sendHello(t, sender, token(1))
	if err := sender.Check(t.Context()); err != nil || len(clients) != 2 {
		t.Fatalf("got %v after %d requests, want no error after 2", err, len(clients))
	}
	if push, poll := <-clients, <-clients; push == poll {
		t.Error("the poll used the connection of the push")
	}
}
