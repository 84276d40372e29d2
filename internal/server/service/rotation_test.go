package service_test

import (
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/fstest"
	"time"

	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/provider/tunnel/tunneltest"
	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/server/service"
)

// node is a running service whose files a test can change.
type node struct {
	*service.Service
	t      *testing.T
	dir    string
	active *config.Project
}

const anyPorts = "listen: {http: \"127.0.0.1:0\", grpc: \"127.0.0.1:0\"}\n"

// startNode serves the types claim_first and send_first on the given channels.
func startNode(t *testing.T, settings string, channelNames ...string) *node {
	t.Helper()
	n := &node{t: t, dir: t.TempDir()}
	policy := "\nexpires_after: 1h\nchannels:\n"
	for _, name := range channelNames {
		policy += "- {template: note, channel: " + name + "}\n"
	}
	err := os.CopyFS(n.dir, fstest.MapFS{
		config.FileName:               {Data: []byte(anyPorts + settings)},
		"policies/claim_first.yaml":   {Data: []byte("order: claim_first" + policy)},
		"policies/send_first.yaml":    {Data: []byte("order: send_first" + policy)},
		"templates/note/push.yaml":    {Data: []byte("title: Hi\n")},
		"templates/note/email.yaml":   {Data: []byte("subject: Hi\ntext: Hi\n")},
		"templates/note/sms.yaml":     {Data: []byte("text: Hi\n")},
		"templates/note/webhook.yaml": {Data: []byte("body: {text: Hi}\n")},
	})
	noError(t, err)
	n.active, err = config.Load(config.Sources{File: filepath.Join(n.dir, config.FileName)}, os.Getenv)
	noError(t, err)
	noError(t, n.active.Unusable())
	n.Service = openService(t, n.active)
	t.Cleanup(func() { noError(t, n.Close()) })
	t.Cleanup(runService(t, n.Service))
	return n
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// reload applies new settings. needRestart lists the changed settings that are expected to require a restart.
func (n *node) reload(settings string, needRestart ...string) {
	n.t.Helper()
	noError(n.t, os.WriteFile(n.active.Source, []byte(anyPorts+settings), 0o600))
	next, waiting, err := n.active.Reload(os.Getenv)
	noError(n.t, err)
	noError(n.t, next.Unusable())
	if !slices.Equal(waiting, needRestart) {
		n.t.Fatalf("%v require a restart, want %v", waiting, needRestart)
	}
	noError(n.t, n.Reload(n.t.Context(), next))
	n.active = next
}

// expectResponse makes a request and checks that its response contains want. headers holds names and values.
func (n *node) expectResponse(want, route, body string, headers ...string) string {
	n.t.Helper()
	method, path, _ := strings.Cut(route, " ")
	req, _ := http.NewRequest(method, n.URL()+path, strings.NewReader(body))
	req.Header = http.Header{"Content-Type": {"application/json"}, "Prefer": {"wait=30"}}
	for i := 0; i < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		n.t.Error(err)
		return ""
	}
	defer res.Body.Close()
	got, _ := io.ReadAll(res.Body)
	if !strings.Contains(string(got), want) {
		n.t.Errorf("%s: got %d %s, want %s", route, res.StatusCode, got, want)
	}
	return string(got)
}

const postNotification = "POST /v1/notifications"

func notificationJSON(typ, key, to string) string {
	return fmt.Sprintf(`{"type": %q, "key": %q, "recipient": "u_1", "to": {%s}}`, typ, key, to)
}

func startSimulator(t *testing.T) *simulate.Server {
	t.Helper()
	sim, err := simulate.Start(simulate.Config{Dir: t.TempDir()})
	noError(t, err)
	t.Cleanup(func() { noError(t, sim.Close()) })
	return sim
}

// simulatedAccounts configures every channel. httpSettings is added to all accounts except email.
func simulatedAccounts(sim *simulate.Server, httpSettings string) string {
	f := sim.Files()
	account := func(channel, endpoint, format string, args ...any) string {
		return fmt.Sprintf("  %s: {main: {endpoint: %q, ca_file: %q, allow_private: true, %s, %s}}\n", channel, endpoint, f.CAFile, fmt.Sprintf(format, args...), httpSettings)
	}
	return "channels:\n" +
		account("apns", sim.APNsURL(), "key_file: %q, key_id: %q, team_id: %q, topic: %q, environment: sandbox", f.APNsKeyFile, f.APNsKeyID, f.APNsTeamID, f.APNsTopic) +
		account("fcm", sim.FCMURL(), "credentials_file: %q", f.FCMCredentialsFile) +
		account("webpush", sim.HTTPURL(), "vapid_private_key: %q, subject: 'mailto:ops@example.com'", f.VAPIDPrivateKey) +
		account("sms", sim.HTTPURL(), "provider: twilio, account_sid: %q, auth_token: %q, from: %q", f.TwilioAccountSID, f.TwilioAuthToken, f.TwilioFrom) +
		account("webhook", sim.HTTPURL(), "secrets: {default: [%q]}", f.WebhookSecret) +
		fmt.Sprintf("  email: {main: {smtp: 'smtp://%s:%s@%s', ca_file: %q, from: a@example.com}}\n", f.SMTPUser, f.SMTPPassword, sim.SMTPAddr(), f.CAFile)
}

var (
	allChannels   = []string{"apns", "fcm", "webpush", "email", "sms", "webhook"}
	toAPNs        = `"apns": [{"token": "` + strings.Repeat("ab", 32) + `"}]`
	fiveAddresses = toAPNs + `, "fcm": [{"token": "device:APA91b` + strings.Repeat("x", 134) + `"}], "email": [{"address": "ann@example.com"}],
		"sms": [{"number": "+15555550123"}], "webhook": [{"url": "https://hooks.invalid/a"}]`
)

// addressesWithWebPush returns fiveAddresses plus a Web Push subscription, which works only with sim's VAPID key.
func addressesWithWebPush(sim *simulate.Server) string {
	s := sim.Subscription("ann")
	return fiveAddresses + fmt.Sprintf(`, "webpush": [{"endpoint": %q, "keys": {"p256dh": %q, "auth": %q}}]`, s.Endpoint, s.Keys.P256dh, s.Keys.Auth)
}

// The accounts alternate between two providers with different credentials. Each rotation
// happens under load, while the old provider withholds at least one response.
func TestRotation_UnderLoad(t *testing.T) {
	t.Parallel()
	sims := []*simulate.Server{startSimulator(t), startSimulator(t)}
	n := startNode(t, simulatedAccounts(sims[0], ""), allChannels...)
	var accepted atomic.Int64
	var done atomic.Bool
	var load sync.WaitGroup
	stopLoad := func() { done.Store(true); load.Wait() }
	defer stopLoad()
	for _, typ := range []string{"claim_first", "send_first", "claim_first", "send_first"} {
		load.Go(func() {
			for !done.Load() && !t.Failed() {
				n.expectResponse(`"counts":{"sent":5}`, postNotification, notificationJSON(typ, fmt.Sprint(accepted.Add(5)), fiveAddresses))
			}
		})
	}
	for i := 0; i < 20 && !t.Failed(); i++ {
		old, next := sims[i%2], sims[(i+1)%2]
		func() {
			inFlight, rotated := make(chan struct{}), make(chan struct{})
			defer close(rotated)
			signal := sync.OnceFunc(func() { close(inFlight) })
			old.Watch(func(*simulate.Request) { signal(); <-rotated })
			select {
			case <-inFlight:
			case <-time.After(time.Minute):
				t.Fatal("the provider received no request")
			}
			n.reload(simulatedAccounts(next, ""))
		}()
		response := n.expectResponse(`"counts":{"sent":6}`, postNotification, notificationJSON("claim_first", fmt.Sprint(accepted.Add(6)), addressesWithWebPush(next)))
		for _, e := range old.Effects() {
			if strings.Contains(response, e.Delivery) {
				t.Errorf("rotation %d: %s still uses the old credentials", i, e.Channel)
			}
		}
	}
	stopLoad()
	effects, deliveries := append(sims[0].Effects(), sims[1].Effects()...), map[string]bool{}
	for _, e := range effects {
		deliveries[e.Delivery] = true
	}
	t.Logf("%d deliveries accepted, %d received, %d distinct", accepted.Load(), len(effects), len(deliveries))
	if want := int(accepted.Load()); len(effects) != want || len(deliveries) != want {
		t.Error("messages were lost or duplicated")
	}
}

func TestRotation_KeyFileOnly(t *testing.T) {
	t.Parallel()
	sim := startSimulator(t)
	keyFile, settings := sim.Files().APNsKeyFile, simulatedAccounts(sim, "")
	valid, err := os.ReadFile(keyFile)
	noError(t, err)
	noError(t, os.Rename(sim.Files().KeyFile, keyFile)) // a key that APNs rejects
	n := startNode(t, settings, "apns")
	noError(t, os.WriteFile(keyFile, valid, 0o600))
	n.reload(settings)
	n.expectResponse(`"counts":{"sent":1}`, postNotification, notificationJSON("claim_first", "a", toAPNs))
}

func TestRotation_ReceiptAndEventSecrets(t *testing.T) {
	t.Parallel()
	oldKey, newKey := []byte(strings.Repeat("o", 32)), []byte(strings.Repeat("n", 32))
	verified := make(chan error, 16)
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		verified <- channels.VerifyWebhook([][]byte{newKey}, r.Header, body, time.Now())
	}))
	t.Cleanup(receiver.Close)
	proxy, proxySetting := startProxy(t, receiver.URL)
	sim := startSimulator(t)
	settings := func(key []byte) string {
		secret := "whsec_" + base64.StdEncoding.EncodeToString(key)
		return strings.Replace(simulatedAccounts(sim, ""), "smtp: ", "receipt_secrets: ["+secret+"], smtp: ", 1) +
			fmt.Sprintf("tenants: {default: {events: {url: %q, secret: %q, allow_private: true, %s}}}\n", receiver.URL, secret, proxySetting)
	}
	n := startNode(t, settings(oldKey), "email")
	n.reload(settings(newKey))
	n.expectResponse(`"counts":{"sent":1}`, postNotification, notificationJSON("claim_first", "a", fiveAddresses))
	noError(t, <-verified)
	if len(proxy.Targets()) == 0 {
		t.Error("the event webhook bypassed its proxy")
	}

	report, now := fmt.Sprintf(`{"delivery": %q, "event": "delivered"}`, sim.Effects()[0].Delivery), strconv.FormatInt(time.Now().Unix(), 10)
	for want, key := range map[string][]byte{"unauthenticated": oldKey, "": newKey} {
		n.expectResponse(want, "POST /v1/receipts/email.main", report, channels.HeaderWebhookID, "1", channels.HeaderWebhookTimestamp, now,
			channels.HeaderWebhookSignature, channels.SignWebhook([][]byte{key}, "1", now, []byte(report)))
	}
	n.expectResponse(`"counts":{"delivered":1}`, "GET /v1/notifications?key=a", "")
}

// startProxy returns a proxy that can reach only the given URLs, and the setting that selects it.
func startProxy(t *testing.T, urls ...string) (*tunneltest.Proxy, string) {
	proxy := &tunneltest.Proxy{Routes: map[string]string{}}
	for _, url := range urls {
		_, addr, _ := strings.Cut(url, "://")
		proxy.Routes[addr] = addr
	}
	server := httptest.NewServer(proxy)
	t.Cleanup(server.Close)
	return proxy, fmt.Sprintf("proxy: %q", server.URL)
}

func TestProxy_AllChannels(t *testing.T) {
	t.Parallel()
	sim := startSimulator(t)
	proxy, setting := startProxy(t, sim.APNsURL(), sim.FCMURL(), sim.HTTPURL())
	n := startNode(t, simulatedAccounts(sim, setting), allChannels...)
	n.expectResponse(`"counts":{"sent":6}`, postNotification, notificationJSON("claim_first", "a", addressesWithWebPush(sim)))
	if got := proxy.Targets(); len(got) != 6 {
		t.Errorf("got tunnels to %v, want one per HTTP channel and one for FCM's access token", got)
	}
}
