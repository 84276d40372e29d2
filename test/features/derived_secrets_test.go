package features

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/metadata"

	"github.com/notifier/notifier/channels"
	sdk "github.com/notifier/notifier/client"
	"github.com/notifier/notifier/internal/relay/relaytest"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

const (
	rootKey      = "the root of the derived secrets"
	rotatedNames = "endpoints/42.2 endpoints/42.1"
)

// findSigners returns the tenants and names whose derived secrets verify a request.
func findSigners(h http.Header, body string) (signers []string) {
	for _, tenant := range []string{"default", "shop", "bank"} {
		for name := range strings.FieldsSeq(rotatedNames) {
			mac := hmac.New(sha256.New, []byte(rootKey))
			mac.Write([]byte(tenant + "\n" + name))
			if channels.VerifyWebhook([][]byte{mac.Sum(nil)}, h, []byte(body), time.Now()) == nil {
				signers = append(signers, tenant+":"+name)
			}
		}
	}
	return signers
}

// Every way to submit a webhook signs with the secrets of the caller's tenant, and none repeats a secret's value.
func TestDerivedSecrets(t *testing.T) {
	t.Parallel()
	requests := make(chan string, 16)
	receiver := e2e.StartLoggingReceiver(t, func(w http.ResponseWriter, h http.Header, body string) string {
		if body != "" {
			w.WriteHeader(http.StatusInternalServerError) // causes a lookup
		}
		requests <- strings.Join(findSigners(h, body), " ")
		return ""
	})
	s := e2e.NewServerWithFiles(t, map[string]string{
		e2e.ConfigName: fmt.Sprintf(`channels:
  webhook:
    out: {allow_private: true, lookup_url: "%s/{id}", secrets: {default: [%s], "endpoints/*": [whsec_%s]}}
api_keys:
  - {name: shop, tenant: shop, scopes: [send], sha256: %q}
  - {name: bank, tenant: bank, scopes: [send], sha256: %q}`,
			receiver.URL, e2e.OwnReceiverSecret, base64.StdEncoding.EncodeToString([]byte(rootKey)), testkit.HashKey("shop-key"), testkit.HashKey("bank-key")),
		"policies/paid.yaml":          "order: send_first\nchannels: [webhook]\nexpires_after: 1h\nunknown: lookup\nretry: {initial: 10ms}\n",
		"templates/paid/webhook.yaml": "body: {paid: true}\n",
	})
	e2e.ListenForGRPC(t, s.Dir)
	s.Start()

	newMessage := func(key, secret string) sdk.Message {
		return sdk.Message{Key: key, Type: "paid", Recipient: "acme", To: sdk.To{Webhook: []sdk.Webhook{{URL: receiver.URL, Secret: secret}}}}
	}
	wantSignedBy := func(t *testing.T, tenant string) {
		t.Helper()
		want := tenant + ":endpoints/42.2 " + tenant + ":endpoints/42.1"
		for _, request := range []string{"webhook", "lookup"} {
			testkit.Eventually(t, "the "+request+" arrives", func() bool { return len(requests) > 0 })
			if got := <-requests; got != want {
				t.Errorf("the %s is signed by %q, want %q", request, got, want)
			}
		}
	}
	wantRejection := func(t *testing.T, message string) {
		t.Helper()
		if !strings.Contains(message, "not its value") || strings.Contains(message+s.ReadLog(), e2e.OwnReceiverSecret) {
			t.Errorf("got %q, want a rejection, without the secret in it or in the log", message)
		}
	}

	t.Run("HTTP", func(t *testing.T) {
		c, err := sdk.New(sdk.Config{URL: s.URL(), APIKey: "shop-key"})
		e2e.RequireNoError(t, err)
		_, err = c.Send(t.Context(), newMessage("http", e2e.OwnReceiverSecret))
		wantRejection(t, fmt.Sprint(err))
		_, err = c.Send(t.Context(), newMessage("http", rotatedNames))
		e2e.RequireNoError(t, err)
		wantSignedBy(t, "shop")
	})
	t.Run("gRPC", func(t *testing.T) {
		ctx := metadata.AppendToOutgoingContext(t.Context(), "authorization", "Bearer bank-key")
		send := func(secret string) error {
			to := &notifierv1.Addresses{Webhook: []*notifierv1.WebhookAddress{{Url: receiver.URL, Secret: secret}}}
			_, err := s.GRPCClient().Send(ctx, &notifierv1.SendRequest{Key: "grpc", Type: "paid", Recipient: "acme", To: to})
			return err
		}
		wantRejection(t, fmt.Sprint(send(e2e.OwnReceiverSecret)))
		e2e.RequireNoError(t, send(rotatedNames))
		wantSignedBy(t, "bank")
	})
	t.Run("relay", func(t *testing.T) {
		source := relaytest.NewPostgres(t)
		for key, secret := range map[string]string{"names": rotatedNames, "value": e2e.OwnReceiverSecret} {
			record, err := json.Marshal(newMessage(key, secret))
			e2e.RequireNoError(t, err)
			source.Publish(string(record))
		}
		relay := exec.CommandContext(t.Context(), testkit.Binary(t), "relay", "-server", s.URL(), "-listen", e2e.AnyPort)
		relay.Env = []string{"NOTIFIER_RELAY_SOURCE=" + source.URL(), "NOTIFIER_API_KEY=bank-key"}
		readLog := e2e.StartAndCapture(t, relay, servertest.Start)
		wantSignedBy(t, "bank")
		testkit.Eventually(t, "a record is dead-lettered", func() bool { return len(source.DeadLetters()) == 1 })
		wantRejection(t, source.DeadLetters()[0].Reason+readLog())
	})
}
