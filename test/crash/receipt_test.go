package crash

import (
	"encoding/base64"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/tools/initial"
)

// Each phone number triggers a different simulator fault.
const (
	plainNumber  = "+15555550101"
	lostNumber   = "+15555550102" // the response is always lost
	againNumber  = "+15555550103" // the first response is lost
	quietNumber  = "+15555550104" // no callback follows "queued"
	hangingClaim = "+15555550105" // the request hangs
	hangingSend  = "+15555550106"
	deadNumber   = "+15555550107" // accepted, then reported as undeliverable
)

const textFaults = `[
 {"channel": "sms", "address": "` + lostNumber + `", "kind": "drop_reply"},
 {"channel": "sms", "address": "` + againNumber + `", "kind": "drop_reply", "times": 1},
 {"channel": "sms", "address": "` + quietNumber + `", "kind": "receipt", "reason": "queued"},
 {"channel": "sms", "address": "` + hangingClaim + `", "kind": "hang"},
 {"channel": "sms", "address": "` + hangingSend + `", "kind": "hang", "times": 1},
 {"channel": "sms", "address": "` + deadNumber + `", "kind": "receipt", "reason": "undelivered 21614"}
]`

var mailSecret = "whsec_" + base64.StdEncoding.EncodeToString([]byte(strings.Repeat("s", 32)))

const textPolicy = "channels: [{channel: sms, template: note, send_timeout: 20s}]\ndata: {text: {required: true}}\nlease: 2s\nexpires_after: 1h\n" +
	"retry: {initial: 50ms, factor: 1, max: 50ms}\n"

// receiptEnv is a server and a simulator process that sends callbacks to it.
type receiptEnv struct {
	*e2e.Server
	dir   string
	files simulate.Files
}

func newReceiptEnv(t *testing.T) *receiptEnv {
	t.Helper()
	bin, dir := testkit.Binary(t), t.TempDir()
	e2e.NewCLI(t, nil).MustRun("init", "-simulated", dir)
	at := map[string]string{}
	args := []string{"simulate", "-dir", dir, "-faults", "faults.json"}
	for name, usual := range map[string]string{"-apns": simulate.DefaultAPNs, "-fcm": simulate.DefaultFCM, "-smtp": simulate.DefaultSMTP, "-http": simulate.DefaultHTTP} {
		at[usual] = testkit.FreeAddress(t)
		args = append(args, name, at[usual])
	}
	at[initial.HTTPAddress], at[initial.GRPCAddress] = "${"+e2e.ListenVariable+"}", e2e.AnyPort
	at["<no-reply@example.com>\""] = "<no-reply@example.com>\"\n      receipt_secrets: [\"" + mailSecret + "\"]"
	config, err := os.ReadFile(filepath.Join(dir, e2e.ConfigName))
	if err != nil {
		t.Fatal(err)
	}
	var pairs []string
	for usual, address := range at {
		pairs = append(pairs, usual, address)
	}
	// Replace in one pass, because a free port may start with a default port.
	config = []byte(strings.NewReplacer(pairs...).Replace(string(config)))
	testkit.WriteFiles(t, dir, map[string]string{
		e2e.ConfigName: string(config), "faults.json": textFaults, "templates/note/sms.yaml": "text: \"{{.text}}\"\n",
		"policies/claim.yaml": "order: claim_first\n" + textPolicy, "policies/send.yaml": "order: send_first\n" + textPolicy,
	})
	providers := exec.CommandContext(t.Context(), bin, args...)
	providers.Dir = dir
	e2e.StartInBackground(t, providers)
	testkit.Eventually(t, "the providers respond", func() bool { return e2e.StatusOf(at[simulate.DefaultHTTP]+"/_simulate/faults") == http.StatusOK })
	files, err := simulate.Init(dir, simulate.Config{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	w := &receiptEnv{Server: e2e.NewServer(t, bin, dir), dir: dir, files: files}
	w.Start()
	return w
}

func (w *receiptEnv) sendSMS(typ, number string) string {
	w.T.Helper()
	id, err := w.Send(e2e.Message{Key: typ + number, Type: typ, Recipient: "u" + number, Data: map[string]string{"text": "to " + number},
		To: map[string][]map[string]string{"sms": {{"number": number}}}})
	if err != nil {
		w.T.Fatal(err)
	}
	return id
}

// awaitState waits for a notification's state, and returns its only delivery.
func (w *receiptEnv) awaitState(id string, state notifier.State) notifier.DeliveryState {
	w.T.Helper()
	var d notifier.DeliveryState
	testkit.Eventually(w.T, id+" is "+string(state), func() bool {
		n, ok := w.GetNotification(id)
		if ok {
			d = n.Deliveries[0]
		}
		return ok && n.State == state
	})
	return d
}

// countSMS returns how many messages a number received, according to the provider's log.
func (w *receiptEnv) countSMS(number string) (n int) {
	w.T.Helper()
	log, err := simulate.ReadLog(filepath.Join(w.dir, simulate.LogName))
	if err != nil {
		w.T.Fatal(err)
	}
	for _, e := range log {
		if e.Address == number && e.TookEffect {
			n++
		}
	}
	return n
}

// postTwilioCallback posts a status callback signed with token, and returns the HTTP status.
func (w *receiptEnv) postTwilioCallback(delivery, status, token string) int {
	w.T.Helper()
	to := w.URL() + "/v1/receipts/sms.main?delivery=" + delivery
	form := url.Values{"MessageSid": {"SM1"}}
	if status != "" {
		form.Set("MessageStatus", status)
	}
	req, err := http.NewRequest(http.MethodPost, to, strings.NewReader(form.Encode()))
	if err != nil {
		w.T.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	req.Header.Set("X-Twilio-Signature", simulate.TwilioSignature(token, to, form))
	return w.doRequest(req)
}

// postEmailReceipt posts a signed email receipt, and returns the HTTP status.
func (w *receiptEnv) postEmailReceipt(body string) int {
	w.T.Helper()
	return w.doRequest(w.newEmailReceipt(body))
}

func (w *receiptEnv) newEmailReceipt(body string) *http.Request {
	w.T.Helper()
	key, err := channels.WebhookKey(mailSecret)
	if err != nil {
		w.T.Fatal(err)
	}
	req, err := http.NewRequest(http.MethodPost, w.URL()+"/v1/receipts/email.main", strings.NewReader(body))
	if err != nil {
		w.T.Fatal(err)
	}
	at := strconv.FormatInt(time.Now().Unix(), 10)
	req.Header = http.Header{channels.HeaderWebhookID: {"evt"}, channels.HeaderWebhookTimestamp: {at},
		channels.HeaderWebhookSignature: {channels.SignWebhook([][]byte{key}, "evt", at, []byte(body))}}
	return req
}

func (w *receiptEnv) doRequest(req *http.Request) int {
	w.T.Helper()
	res, err := testkit.Client.Do(req)
	if err != nil {
		w.T.Fatal(err)
	}
	defer res.Body.Close()
	return res.StatusCode
}

func TestReceipts(t *testing.T) {
	t.Parallel()
	w := newReceiptEnv(t)
	t.Run("from the provider", w.testCallbacks)
	t.Run("signatures", w.testSignatures)
	t.Run("mail", w.testEmailReceipts)
	t.Run("killed before the outcome", w.testKillBeforeOutcome)
}

// A callback marks an SMS as delivered. It also resolves a lost response under both orders, so
// nothing is sent twice.
func (w *receiptEnv) testCallbacks(t *testing.T) {
	for _, tc := range []struct{ typ, number string }{{"claim", plainNumber}, {"send", plainNumber}, {"claim", lostNumber}, {"send", againNumber}} {
		id := w.sendSMS(tc.typ, tc.number)
		d := w.awaitState(id, notifier.StateDelivered)
		if d.PossibleEffects != 1 || !slices.ContainsFunc(d.Receipts, func(r notifier.ReceiptView) bool {
			return r.State == notifier.StateDelivered && r.ProviderStatus == "delivered"
		}) {
			t.Errorf("%s to %s: got %+v, want one request and a receipt", tc.typ, tc.number, d)
		}
		if out := e2e.NewCLI(t, nil).MustRun("status", "-server", w.URL(), id); !strings.Contains(out, "delivered") || !strings.Contains(out, "\n  receipt  ") {
			t.Errorf("status printed %s, want the receipt", out)
		}
	}
	for number, want := range map[string]int{plainNumber: 2, lostNumber: 1, againNumber: 1} {
		if got := w.countSMS(number); got != want {
			t.Errorf("%s got %d texts, want %d", number, got, want)
		}
	}
	dead := w.awaitState(w.sendSMS("claim", deadNumber), notifier.StateRejected)
	if dead.Reason != notifier.ReasonInvalidAddress {
		t.Errorf("got %q, want invalid_address", dead.Reason)
	}
	if list := testkit.Suppressions(t, w.URL(), "channel=sms"); len(list) != 1 || !strings.HasPrefix(list[0].Evidence, "undelivered 21614") {
		t.Errorf("got %+v, want the dead number suppressed", list)
	}
	for label, want := range map[string]float64{`reason="reply_lost",state="unknown"`: 1, `state="delivered",type="claim"`: 2, `state="delivered",type="send"`: 2} {
		if got := w.SumMetricWithLabel("notifier_finished_total", label); got != want {
			t.Errorf("finished with %s: got %v, want %v", label, got, want)
		}
	}
	if got := w.Metric("notifier_unknown_deliveries"); got != 0 {
		t.Errorf("got %v unknown deliveries, want none", got)
	}
}

// A callback with a wrong signature changes nothing. Duplicates and callbacks for unknown
// deliveries are acknowledged.
func (w *receiptEnv) testSignatures(t *testing.T) {
	id := w.sendSMS("claim", quietNumber)
	delivery := w.awaitState(id, notifier.StateSent).ID
	token := w.files.TwilioAuthToken
	stranger := notifier.DeliveryID{Notification: notifier.ID{1}}.String()
	for _, step := range []struct {
		what, delivery, status, token string
		answer                        int
		state                         notifier.State
	}{
		{"a wrong signature", delivery.String(), "delivered", "another token", http.StatusUnauthorized, notifier.StateSent},
		{"no status", delivery.String(), "", token, http.StatusBadRequest, notifier.StateSent},
		{"an unknown id", stranger, "delivered", token, http.StatusOK, notifier.StateSent},
		{"delivered", delivery.String(), "delivered", token, http.StatusOK, notifier.StateDelivered},
		{"a copy", delivery.String(), "delivered", token, http.StatusOK, notifier.StateDelivered},
		{"an earlier status, late", delivery.String(), "sent", token, http.StatusOK, notifier.StateDelivered},
	} {
		if got := w.postTwilioCallback(step.delivery, step.status, step.token); got != step.answer {
			t.Errorf("%s: got %d, want %d", step.what, got, step.answer)
		}
		if n, ok := w.GetNotification(id); !ok || n.State != step.state {
			t.Errorf("%s: got %s, want %s", step.what, n.State, step.state)
		}
	}
	if got := w.SumMetricWithLabel("notifier_repeats_total", `hop="receipt"`); got != 1 {
		t.Errorf("got %v repeats, want 1", got)
	}
}

// Email receipts update the delivery. Complaints and bounces suppress later emails.
func (w *receiptEnv) testEmailReceipts(t *testing.T) {
	mail := e2e.Message{Key: "mail", Type: "order_shipped", Recipient: "ann", To: map[string][]map[string]string{"email": {{"address": "ann@example.com"}}},
		Data: map[string]string{"order_id": "42", "carrier": "DHL"}}
	id, err := w.Send(mail)
	if err != nil {
		t.Fatal(err)
	}
	delivery := w.awaitState(id, notifier.StateSent).ID
	for _, step := range []struct {
		says  string
		state notifier.State
		held  int
	}{
		{`"event":"delivered"`, notifier.StateDelivered, 0},
		{`"event":"complained"`, notifier.StateDelivered, 1},
		{`"event":"bounced","status":"5.1.1"`, notifier.StateRejected, 2},
	} {
		body := `{"delivery":"` + delivery.String() + `",` + step.says + `}`
		answer := w.postEmailReceipt(body)
		if n, _ := w.GetNotification(id); answer != http.StatusOK || n.State != step.state {
			t.Errorf("%s: got %d and %s, want %s", step.says, answer, n.State, step.state)
		}
		if list := testkit.Suppressions(t, w.URL(), "channel=email"); len(list) != step.held {
			t.Errorf("%s: got %+v, want %d suppressions", step.says, list, step.held)
		}
	}
	mail.Key = "another"
	if id, err = w.Send(mail); err != nil {
		t.Fatal(err)
	}
	w.awaitState(id, notifier.StateSuppressed)
}

// The server is killed after the callback arrives, but before the provider responds to the request.
func (w *receiptEnv) testKillBeforeOutcome(t *testing.T) {
	ids := map[string]string{hangingClaim: w.sendSMS("claim", hangingClaim), hangingSend: w.sendSMS("send", hangingSend)}
	for number, id := range ids {
		testkit.Eventually(t, "the callbacks of "+number+" are in", func() bool {
			n, ok := w.GetNotification(id)
			return ok && slices.ContainsFunc(n.Deliveries[0].Receipts, func(r notifier.ReceiptView) bool { return r.State == notifier.StateDelivered })
		})
		if n, _ := w.GetNotification(id); n.State != notifier.StatePending {
			t.Errorf("%s: got %s before there was an answer, want pending", number, n.State)
		}
	}
	w.Kill()
	w.Start()
	for number, id := range ids {
		if d := w.awaitState(id, notifier.StateDelivered); d.PossibleEffects != 1 {
			t.Errorf("%s: got %d possible effects, want 1", number, d.PossibleEffects)
		}
		if got := w.countSMS(number); got != 1 {
			t.Errorf("%s got %d texts, want 1", number, got)
		}
	}
}
