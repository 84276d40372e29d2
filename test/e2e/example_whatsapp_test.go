package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
)

// newExampleServer returns a server for a copy of a project under examples/.
func newExampleServer(t *testing.T, name string, env ...string) *server {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(repoPath("examples", name))); err != nil {
		t.Fatal(err)
	}
	s := newServer(t, testkit.Binary(t), dir, env...)
	s.replaceInFile(t, configName, "127.0.0.1:8080", "${"+listenVariable+"}")
	return s
}

const (
	whatsAppAccountSID = "AC00000000000000000000000000000001"
	whatsAppAuthToken  = "00000000000000000000000000000002"
	whatsAppContentSID = "HX00000000000000000000000000000003"
	whatsAppRecipient  = "+12025550123"
)

func whatsAppEnv() []string {
	return []string{"TWILIO_ACCOUNT_SID=" + whatsAppAccountSID, "TWILIO_AUTH_TOKEN=" + whatsAppAuthToken, "TWILIO_CONTENT_SID=" + whatsAppContentSID}
}

// whatsAppBehavior is how Twilio handles WhatsApp messages. SMS always works.
type whatsAppBehavior struct {
	// errorStatus and errorCode, if set, are the response to every request.
	errorStatus, errorCode int
	// arrives is true if an accepted message reaches the phone.
	arrives bool
	// losesResponse drops the connection of the first accepted message.
	losesResponse bool
	// earlyReceipt is a status that is reported before the response.
	earlyReceipt string
}

// whatsAppTwilio imitates Twilio's Messages API, and records what the recipient gets.
type whatsAppTwilio struct {
	t        *testing.T
	server   *server
	behavior whatsAppBehavior

	mu       sync.Mutex
	received []string
	// callback is the StatusCallback of the last accepted WhatsApp message.
	callback string
}

func (m *whatsAppTwilio) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	m.mu.Lock()
	defer m.mu.Unlock()
	user, password, _ := r.BasicAuth()
	if user != whatsAppAccountSID || password != whatsAppAuthToken || r.URL.Path != "/2010-04-01/Accounts/"+user+"/Messages.json" {
		m.t.Errorf("got a request for %s as %s:%s", r.URL.Path, user, password)
	}
	switch {
	case r.FormValue("To") == whatsAppRecipient:
		m.received = append(m.received, "SMS: "+r.FormValue("Body"))
	case m.behavior.errorStatus != 0:
		w.WriteHeader(m.behavior.errorStatus)
		fmt.Fprintf(w, `{"code": %d}`, m.behavior.errorCode)
		return
	default:
		m.acceptWhatsApp(r.PostForm)
	}
	w.WriteHeader(http.StatusCreated)
	fmt.Fprint(w, `{"sid": "MM1", "status": "queued", "error_code": null}`)
}

func (m *whatsAppTwilio) acceptWhatsApp(form url.Values) {
	for name, want := range map[string]string{
		"From":       "whatsapp:+15555550101",
		"To":         "whatsapp:" + whatsAppRecipient,
		"ContentSid": whatsAppContentSID,
		"Body":       "",
	} {
		if got := form.Get(name); got != want {
			m.t.Errorf("got %s=%q, want %q", name, got, want)
		}
	}
	m.callback = form.Get("StatusCallback")
	if m.behavior.arrives {
		m.received = append(m.received, "WhatsApp: "+form.Get("ContentVariables"))
	}
	if m.behavior.earlyReceipt != "" {
		m.postReceipt(m.callback, m.behavior.earlyReceipt)
	}
	if m.behavior.losesResponse {
		m.behavior.losesResponse = false
		panic(http.ErrAbortHandler)
	}
}

func (m *whatsAppTwilio) postReceipt(callback, status string) {
	form := url.Values{"MessageSid": {"MM1"}, "MessageStatus": {status}}
	if !m.behavior.arrives {
		form.Set("ErrorCode", "63024")
	}
	res, err := testkit.Client.PostForm(m.server.url()+strings.TrimPrefix(callback, "https://notify.example.com"), form)
	if err != nil {
		m.t.Error(err)
		return
	}
	defer res.Body.Close()
	if res.StatusCode/100 != 2 {
		m.t.Errorf("the receipt got %s", res.Status)
	}
}

func (m *whatsAppTwilio) snapshot() (received []string, callback string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.received, m.callback
}

func TestWhatsAppExample(t *testing.T) {
	t.Parallel()
	const (
		policy   = "policies/login_code.yaml"
		whatsApp = `WhatsApp: {"1": "081516"}`
		sms      = "SMS: 081516 is your login code. It expires in five minutes."
	)
	request, err := json.Marshal(readRecipe(t, "Send a login code by WhatsApp, with SMS as the fallback").request)
	if err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		behavior whatsAppBehavior
		// receipt is a status that is reported once the delivery is sent.
		receipt          string
		waitsForDeadline bool
		want             []string
	}{
		"with WhatsApp":                   {behavior: whatsAppBehavior{arrives: true}, receipt: "read", want: []string{whatsApp}},
		"without WhatsApp":                {receipt: "undelivered", want: []string{sms}},
		"without WhatsApp, early receipt": {behavior: whatsAppBehavior{earlyReceipt: "failed"}, want: []string{sms}},
		"without WhatsApp, rejected":      {behavior: whatsAppBehavior{errorStatus: 400, errorCode: 63003}, want: []string{sms}},
		"outage":                          {behavior: whatsAppBehavior{errorStatus: 503, errorCode: 20503}, want: []string{sms}},
		"unknown sender": {
			behavior:         whatsAppBehavior{errorStatus: 400, errorCode: 63007},
			waitsForDeadline: true,
			want:             []string{sms},
		},
		"lost response": {
			behavior: whatsAppBehavior{arrives: true, losesResponse: true},
			want:     []string{whatsApp, whatsApp},
		},
		"lost response with a receipt": {
			behavior: whatsAppBehavior{arrives: true, losesResponse: true, earlyReceipt: "delivered"},
			want:     []string{whatsApp},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newExampleServer(t, "whatsapp", whatsAppEnv()...)
			twilio := &whatsAppTwilio{t: t, server: s, behavior: test.behavior}
			endpoint := httptest.NewServer(twilio)
			t.Cleanup(endpoint.Close)
			for _, provider := range []string{"provider: twilio", "provider: http"} {
				s.replaceInFile(t, configName, provider, provider+"\n      allow_private: true\n      endpoint: "+endpoint.URL)
			}
			s.replaceInFile(t, policy, "initial: 1s", "initial: 10ms")
			if test.waitsForDeadline {
				s.replaceInFile(t, policy, "give_up_after: 30s", "give_up_after: 1s")
			}
			s.start()

			ids := []string{mustPostJSON[notifier.Notification](t, s.url()+"/v1/notifications", string(request)).ID.String()}
			s.awaitFinished(ids)
			if test.receipt != "" {
				_, callback := twilio.snapshot()
				twilio.postReceipt(callback, test.receipt)
			}
			testkit.Eventually(t, "the notification is sent", func() bool {
				state := s.awaitFinished(ids)[0].State
				return state == notifier.StateSent || state == notifier.StateDelivered
			})
			got, _ := twilio.snapshot()
			if diff := cmp.Diff(test.want, got); diff != "" {
				t.Errorf("the recipient's messages (-want +got):\n%s", diff)
			}
		})
	}
}

func TestWhatsAppExample_PassesLint(t *testing.T) {
	t.Parallel()
	check := exec.CommandContext(t.Context(), testkit.Binary(t), "check", "-strict", "-lint")
	check.Dir = newExampleServer(t, "whatsapp").dir
	check.Env = append(whatsAppEnv(), listenVariable+"=127.0.0.1:8080")
	if out, err := check.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
