package features

import (
	"crypto/ecdh"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/client"
	"github.com/notifier/notifier/internal/relay/relaytest"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// productionConfig points every provider and store to REAL, and needs secrets that are not set.
const productionConfig = `
listen: {http: "REAL", grpc: "REAL"}
public_url: "https://REAL"
ledger: "postgres://notifier:${DB_PASSWORD}@REAL/notifier"
claims: "redis://REAL"
only: ["*@staging.example"]
channels:
  apns: {shop: {key_file: missing.p8, key_id: "${KEY_ID}", team_id: TEAM000001, topic: com.example.shop, endpoint: "https://REAL", allow_private: true}}
  fcm: {shop: {credentials_file: missing.json, endpoint: "https://REAL", allow_private: true}}
  expo: {app: {endpoint: "https://REAL", allow_private: true}}
  email:
    main: {smtp: "smtp://shop:${SMTP_PASSWORD}@REAL", from: no-reply@example.com, allow_private: true, receipt_secrets: ["${RECEIPT_SECRET}"]}
  sms: {main: {provider: twilio, account_sid: "${SID}", auth_token: "file:missing.txt", from: "+15005550006", endpoint: "http://REAL", allow_private: true}}
  webhook: {out: {secrets: {default: ["${WEBHOOK_SECRET}"]}, allow_private: true}}
tenants: {default: {events: {url: "https://app.invalid/events", secret: "${EVENTS_SECRET}"}}}
`

// newProductionProject returns a project's directory, the address of its real services, and their count of connections.
func newProductionProject(t *testing.T) (dir, address string, connections *atomic.Int32) {
	l, err := net.Listen("tcp", e2e.AnyPort)
	e2e.RequireNoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	connections = new(atomic.Int32)
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			connections.Add(1)
			_ = conn.Close()
		}
	}()
	dir = t.TempDir()
	testkit.WriteFiles(t, dir, map[string]string{
		"notifier.yaml":               strings.ReplaceAll(productionConfig, "REAL", l.Addr().String()),
		"policies/note.yaml":          "order: claim_first\nchannels: [apns, fcm, expo, email, sms, webhook]\n",
		"templates/note/push.yaml":    "title: Note\nbody: Hello\n",
		"templates/note/email.yaml":   "subject: Note\ntext: Hello\n",
		"templates/note/sms.yaml":     "text: Hello\n",
		"templates/note/webhook.yaml": "body: {text: Hello}\n",
	})
	return dir, l.Addr().String(), connections
}

func devCommand(t *testing.T, dir string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(t.Context(), testkit.Binary(t), append([]string{"dev", "-port", "0"}, args...)...)
	cmd.Dir = dir
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "TMPDIR=" + t.TempDir(), "NOTIFIER=" + testkit.Binary(t)}
	return cmd
}

// startDev returns a client of "notifier dev", and its URL.
func startDev(t *testing.T, cmd *exec.Cmd, apiKey string) (*client.Client, string) {
	output := e2e.StartAndCapture(t, cmd, servertest.Start)
	listening := regexp.MustCompile(`listening on (http://127.0.0.1:\d+)\n`)
	testkit.Eventually(t, "dev is ready", func() bool { return listening.MatchString(output()) })
	url := listening.FindStringSubmatch(output())[1]
	c, err := client.New(client.Config{URL: url, APIKey: apiKey})
	e2e.RequireNoError(t, err)
	return c, url
}

func readInbox(t *testing.T, url, query string) (messages []struct{ Channel, Text string }) {
	resp, err := testkit.Client.Get(url + "/_simulate/inbox?" + query)
	e2e.RequireNoError(t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	e2e.RequireNoError(t, err)
	e2e.RequireNoError(t, json.Unmarshal(body, &messages))
	return messages
}

func TestDev_ReachesNothingReal(t *testing.T) {
	t.Parallel()
	dir, address, connections := newProductionProject(t)
	cmd := devCommand(t, dir)
	for _, name := range []string{"HTTP_PROXY", "HTTPS_PROXY", "OTEL_EXPORTER_OTLP_ENDPOINT"} {
		cmd.Env = append(cmd.Env, name+"=http://"+address)
	}
	c, url := startDev(t, cmd, "any key")
	accepted, err := c.Send(t.Context(), client.Message{Key: "k", Type: "note", Recipient: "u_1", Home: "eu", To: client.To{
		APNs:    []client.Device{{Token: strings.Repeat("ab", 32)}},
		FCM:     []client.Device{{Token: "fGh-12345678:APA91b_0123456789abcdefghij"}},
		Expo:    []client.Device{{Token: "ExponentPushToken[xxxxxxxxxxxxxxxxxxxxxx]"}},
		Email:   []client.Email{{Address: "ann@example.com"}},
		SMS:     []client.Phone{{Number: "+14155550123"}},
		Webhook: []client.Webhook{{URL: "http://" + address + "/customer"}},
	}})
	e2e.RequireNoError(t, err)
	testkit.Eventually(t, "six messages arrive, and the email and the SMS get receipts", func() bool {
		n, err := c.Get(t.Context(), accepted.ID)
		e2e.RequireNoError(t, err)
		return len(readInbox(t, url, "")) == 6 && n.Counts[notifier.StateDelivered] >= 2
	})
	testkit.Eventually(t, "the feed has events", func() bool {
		page, err := c.Events(t.Context(), "")
		return err == nil && len(page.Events) > 0
	})
	if n := connections.Load(); n > 0 {
		t.Errorf("the real services got %d connections", n)
	}
	if ledgers, _ := filepath.Glob(filepath.Join(dir, "*.db*")); len(ledgers) > 0 {
		t.Errorf("the project's directory has %v", ledgers)
	}
}

func TestDev_UsesAnEditInTheNextRequest(t *testing.T) {
	t.Parallel()
	dir, _, _ := newProductionProject(t)
	c, url := startDev(t, devCommand(t, dir), "")
	for i, step := range []struct{ template, want string }{{"text: First", "First"}, {"text: '{{broken'", "First"}, {"text: Fixed", "Fixed"}} {
		testkit.WriteFiles(t, dir, map[string]string{"templates/note/sms.yaml": step.template})
		number := fmt.Sprintf("1415555012%d", i)
		_, err := c.Send(t.Context(), client.Message{Key: number, Type: "note", Recipient: "u_1", To: client.To{SMS: []client.Phone{{Number: "+" + number}}}})
		e2e.RequireNoError(t, err)
		if got := readInbox(t, url, "wait=1m&address=%2B"+number); len(got) != 1 || got[0].Text != step.want {
			t.Errorf("after %s: got %v, want %s", step.template, got, step.want)
		}
	}
}

func TestDev_KnownKeyKeepsItsScopes(t *testing.T) {
	t.Parallel()
	dir, _, _ := newProductionProject(t)
	const known = "a-key-that-may-only-read"
	e2e.ReplaceInConfig(t, dir, "channels:", "api_keys: [{name: reader, sha256: "+testkit.HashKey(known)+", tenant: default, scopes: [read]}]\nchannels:")
	_, url := startDev(t, devCommand(t, dir), "")
	for key, wantErr := range map[string]bool{known: true, "another-key": false, "": false} {
		c, err := client.New(client.Config{URL: url, APIKey: key})
		e2e.RequireNoError(t, err)
		_, err = c.Send(t.Context(), client.Message{Key: "k", Type: "note", Recipient: "u_1", To: client.To{SMS: []client.Phone{{Number: "+14155550123"}}}})
		if (err != nil) != wantErr {
			t.Errorf("send with the API key %q: got %v, want an error: %t", key, err, wantErr)
		}
	}
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url+"/v1/notifications", nil)
	e2e.RequireNoError(t, err)
	req.Host = "rebound.example"
	resp, err := testkit.Client.Do(req)
	e2e.RequireNoError(t, err)
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusOK {
		t.Error("a request for another host name was served")
	}
}

func TestDev_WrapsACommand(t *testing.T) {
	t.Parallel()
	dir, _, _ := newProductionProject(t)
	const send = `"$NOTIFIER" send -json -type note -recipient u_1 -key k -to sms=+14155550123 -wait 30s`
	for _, tc := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{"--", "sh", "-c", send + "; exit 7"}, 7, `"repeats":0`},
		{[]string{"--", "sh", "-c", "kill -TERM $$"}, 143, ""},
		{[]string{"-data", "kept", "--", "sh", "-c", send}, 0, `"repeats":0`},
		{[]string{"-data", "kept", "--", "sh", "-c", send}, 0, `"repeats":1`},
		{[]string{"--", "no-such-program"}, 1, "no-such-program"},
		{[]string{"--"}, 2, "must be followed by a command"},
		{[]string{"-port", "70000"}, 2, "invalid -port"},
		{[]string{"-outbox", "postgres://db.invalid/app", "--", "true"}, 2, "loopback"},
	} {
		cmd := devCommand(t, dir, tc.args...)
		temporary := t.TempDir()
		cmd.Env = append(cmd.Env, "TMPDIR="+temporary)
		out, _ := cmd.CombinedOutput()
		if code := cmd.ProcessState.ExitCode(); code != tc.code || !strings.Contains(string(out), tc.want) {
			t.Errorf("%q: got exit code %d, want %d and %s:\n%s", tc.args, code, tc.code, tc.want, out)
		}
		if left, _ := os.ReadDir(temporary); len(left) > 0 {
			t.Errorf("%q left %v behind", tc.args, left)
		}
	}
}

// A cancellation stops a row that precedes it in the outbox, even if both are due and the cancellation is old.
func TestDev_RelaysTheOutbox(t *testing.T) {
	t.Parallel()
	dir, _, _ := newProductionProject(t)
	db := relaytest.NewPostgres(t)
	_, err := db.Pool.Exec(t.Context(), `INSERT INTO notifier_outbox (message, created_at) VALUES
		('{"key": "stopped", "type": "note", "recipient": "u_1", "entity": "e", "version": 1, "to": {"sms": "+14155550121"}}', now()),
		('{"key": "cancel", "type": "note", "recipient": "u_1", "entity": "e", "version": 2, "cancel": true}', now() - interval '1 year'),
		('{"key": "kept", "type": "note", "recipient": "u_2", "entity": "e", "version": 1, "to": {"sms": "+14155550122"}}', now())`)
	e2e.RequireNoError(t, err)
	c, url := startDev(t, devCommand(t, dir, "-outbox", db.URL()), "")
	testkit.Eventually(t, "the cancelled message has ended", func() bool {
		n, err := c.GetByKey(t.Context(), "stopped")
		return err == nil && n.State.Finished()
	})
	if len(readInbox(t, url, "wait=1m&address=%2B14155550122")) != 1 || len(readInbox(t, url, "")) != 1 {
		t.Errorf("got %v, want only the SMS of u_2", readInbox(t, url, ""))
	}
}

func TestDev_WebPushReachesNoRealService(t *testing.T) {
	t.Parallel()
	dir, address, connections := newProductionProject(t)
	e2e.ReplaceInConfig(t, dir, "  expo:", `  webpush: {site: {vapid_private_key: "${VAPID_KEY}", subject: "mailto:ops@example.com"}}`+"\n  expo:")
	testkit.WriteFiles(t, dir, map[string]string{"policies/note.yaml": "order: claim_first\nchannels: [webpush]\n"})
	c, _ := startDev(t, devCommand(t, dir), "")
	browser, err := ecdh.P256().GenerateKey(nil)
	e2e.RequireNoError(t, err)
	encode := base64.RawURLEncoding.EncodeToString
	keys := notifier.PushKeys{P256dh: encode(browser.PublicKey().Bytes()), Auth: encode([]byte("16 bytes of auth"))}
	to := client.To{WebPush: []client.Subscription{{Endpoint: "https://" + address + "/browser", Keys: keys}}}
	accepted, err := c.Send(t.Context(), client.Message{Key: "k", Type: "note", Recipient: "u_1", To: to})
	e2e.RequireNoError(t, err)
	testkit.Eventually(t, "the push is attempted", func() bool {
		n, err := c.Get(t.Context(), accepted.ID)
		e2e.RequireNoError(t, err)
		return connections.Load() > 0 || n.State.Finished()
	})
	if n := connections.Load(); n > 0 {
		t.Errorf("the real push service got %d connections", n)
	}
}

// The server gets no message, so it has no event to post in either case.
func TestDev_DropsARemoteEventWebhookThatHasItsSecret(t *testing.T) {
	t.Parallel()
	dir, _, _ := newProductionProject(t)
	cmd := devCommand(t, dir, "--", "true")
	cmd.Env = append(cmd.Env, "EVENTS_SECRET=whsec_"+base64.StdEncoding.EncodeToString([]byte("a secret of at least 24 bytes")))
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "events are not posted") {
		t.Errorf("got %v, want a warning that events are not posted:\n%s", err, out)
	}
}

func TestDev_DataDirectoryLeavesTheProjectsLedgerAlone(t *testing.T) {
	t.Parallel()
	dir, _, _ := newProductionProject(t)
	const content = "the project's own ledger"
	testkit.WriteFiles(t, dir, map[string]string{"notifier.db": content})
	out, err := devCommand(t, dir, "-data", ".", "--", "true").CombinedOutput()
	if got, _ := os.ReadFile(filepath.Join(dir, "notifier.db")); err != nil || string(got) != content {
		t.Errorf("got %v, and %d bytes in notifier.db:\n%s", err, len(got), out)
	}
}

func TestDev_UnknownKeyHasTheOnlyTenant(t *testing.T) {
	t.Parallel()
	dir, _, _ := newProductionProject(t)
	const known = "a-key-of-the-shop"
	e2e.ReplaceInConfig(t, dir, "channels:", "api_keys: [{name: shop, sha256: "+testkit.HashKey(known)+", tenant: shop, scopes: [read]}]\nchannels:")
	e2e.ReplaceInConfig(t, dir, "tenants: {default:", "tenants: {shop:")
	anonymous, url := startDev(t, devCommand(t, dir), "")
	_, err := anonymous.Send(t.Context(), client.Message{Key: "k", Type: "note", Recipient: "u_1", To: client.To{SMS: []client.Phone{{Number: "+14155550123"}}}})
	e2e.RequireNoError(t, err)
	shop, err := client.New(client.Config{URL: url, APIKey: known})
	e2e.RequireNoError(t, err)
	if _, err := shop.GetByKey(t.Context(), "k"); err != nil {
		t.Errorf("the tenant shop cannot read the notification: %v", err)
	}
}
