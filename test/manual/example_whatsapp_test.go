package manual

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// newExampleServer returns a server for a copy of a project under examples/.
func newExampleServer(t *testing.T, name string, env ...string) *e2e.Server {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(e2e.RepoPath("examples", name))); err != nil {
		t.Fatal(err)
	}
	s := e2e.NewServer(t, testkit.Binary(t), dir, env...)
	s.ReplaceInFile(t, e2e.ConfigName, "127.0.0.1:8080", "${"+e2e.ListenVariable+"}")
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
	server   *e2e.Server
	behavior whatsAppBehavior
	// contentSID is the template that WhatsApp messages must have.
	contentSID string

	mu       sync.Mutex
	received []string
	// callback is the StatusCallback of the last accepted WhatsApp message.
	callback string
}

// start serves the mock, and makes it the endpoint of all accounts of its server.
func (m *whatsAppTwilio) start() {
	endpoint := httptest.NewServer(m)
	m.t.Cleanup(endpoint.Close)
	original, err := os.ReadFile(filepath.Join(m.server.Dir, e2e.ConfigName))
	if err != nil {
		m.t.Fatal(err)
	}
	config := strings.ReplaceAll(string(original), "provider: ", "allow_private: true\n      endpoint: "+endpoint.URL+"\n      provider: ")
	testkit.WriteFiles(m.t, m.server.Dir, map[string]string{e2e.ConfigName: config})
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
		"ContentSid": m.contentSID,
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
	res, err := testkit.Client.PostForm(m.server.URL()+strings.TrimPrefix(callback, "https://notify.example.com"), form)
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
	request := readExampleRequest(t, "whatsapp")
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
			twilio := &whatsAppTwilio{t: t, server: s, behavior: test.behavior, contentSID: whatsAppContentSID}
			twilio.start()
			s.ReplaceInFile(t, policy, "initial: 1s", "initial: 10ms")
			if test.waitsForDeadline {
				s.ReplaceInFile(t, policy, "give_up_after: 30s", "give_up_after: 1s")
			}
			s.Start()

			ids := []string{e2e.MustPostJSON[notifier.Notification](t, s.URL()+"/v1/notifications", request).ID.String()}
			s.AwaitFinished(ids)
			if test.receipt != "" {
				_, callback := twilio.snapshot()
				twilio.postReceipt(callback, test.receipt)
				twilio.postReceipt(callback, test.receipt) // Twilio retries if it loses the response
			}
			testkit.Eventually(t, "the notification is sent", func() bool {
				state := s.AwaitFinished(ids)[0].State
				return state == notifier.StateSent || state == notifier.StateDelivered
			})
			got, _ := twilio.snapshot()
			if diff := cmp.Diff(test.want, got); diff != "" {
				t.Errorf("the recipient's messages (-want +got):\n%s", diff)
			}
		})
	}
}

// A second language has its own account and type, as the example's comment describes.
func TestWhatsAppExample_AddedLanguage(t *testing.T) {
	t.Parallel()
	const germanSID = "HX00000000000000000000000000000004"
	const germanAccount = `    whatsapp_de:
      provider: http
      definition_file: twilio-whatsapp.yaml
      from: "+15555550101"
      vars:
        account_sid: "${TWILIO_ACCOUNT_SID}"
        auth_token: "${TWILIO_AUTH_TOKEN}"
        content_sid: ` + germanSID + "\n"
	s := newExampleServer(t, "whatsapp", whatsAppEnv()...)
	s.ReplaceInFile(t, e2e.ConfigName, "  sms:\n", "  sms:\n"+germanAccount)
	policy, err := os.ReadFile(filepath.Join(s.Dir, "policies", "login_code.yaml"))
	e2e.RequireNoError(t, err)
	testkit.WriteFiles(t, s.Dir, map[string]string{
		"policies/login_code_de.yaml":      strings.Replace(string(policy), "account: whatsapp,", "account: whatsapp_de,", 1),
		"templates/login_code_de/sms.yaml": `text: "{{.code}} ist Ihr Anmeldecode. Er gilt fünf Minuten."`,
	})

	check := exec.CommandContext(t.Context(), s.Bin, "check", "-strict")
	check.Dir = s.Dir
	check.Env = append(whatsAppEnv(), e2e.ListenVariable+"=127.0.0.1:8080", testkit.AllowKeyless)
	if out, err := check.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}

	twilio := &whatsAppTwilio{t: t, server: s, behavior: whatsAppBehavior{earlyReceipt: "failed"}, contentSID: germanSID}
	twilio.start()
	s.Start()
	request := strings.Replace(readExampleRequest(t, "whatsapp"), "login_code", "login_code_de", 1)
	e2e.MustPostJSON[notifier.Notification](t, s.URL()+"/v1/notifications", request)
	testkit.Eventually(t, "the German SMS follows the WhatsApp message", func() bool {
		received, callback := twilio.snapshot()
		return callback != "" && slices.Contains(received, "SMS: 081516 ist Ihr Anmeldecode. Er gilt fünf Minuten.")
	})
}
