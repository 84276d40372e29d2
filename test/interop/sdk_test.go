//go:build interop

package interop

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/google"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
)

func startSimulator(t *testing.T) *simulate.Server {
	t.Helper()
	s, err := simulate.Start(simulate.Config{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

// scriptPath returns the absolute path of a script in this directory.
func scriptPath(t *testing.T, name string) string {
	t.Helper()
	path, err := filepath.Abs(name)
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// runScript runs a Node script with JSON input and decodes the line that it prints.
func runScript(t *testing.T, name string, question, answer any) {
	t.Helper()
	in, err := json.Marshal(question)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "node", scriptPath(t, name), string(in))
	cmd.Env = nodeEnvironment(t)
	out, err := cmd.Output()
	if err == nil {
		err = json.Unmarshal(out, answer)
	}
	if err != nil {
		t.Fatalf("%s: %v, %s", name, err, out)
	}
}

// fetchAccessToken gets a token from the simulated OAuth endpoint.
func fetchAccessToken(t *testing.T, s *simulate.Server) string {
	t.Helper()
	pem, err := os.ReadFile(s.CAFile())
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pem)
	key, err := os.ReadFile(s.Files().FCMCredentialsFile)
	if err != nil {
		t.Fatal(err)
	}
	conf, err := google.JWTConfigFromJSON(key, "https://www.googleapis.com/auth/firebase.messaging")
	if err != nil {
		t.Fatal(err)
	}
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}
	token, err := conf.TokenSource(context.WithValue(t.Context(), oauth2.HTTPClient, client)).Token()
	if err != nil {
		t.Fatal(err)
	}
	return token.AccessToken
}

// The Firebase Admin SDK sends to the simulated FCM and recognizes its errors.
func TestSimulator_FirebaseAdmin(t *testing.T) {
	t.Parallel()
	s := startSimulator(t)
	_, port, err := net.SplitHostPort(strings.TrimPrefix(s.FCMURL(), "https://"))
	if err != nil {
		t.Fatal(err)
	}
	token, device := fetchAccessToken(t, s), "fGh-12345678:APA91b"+strings.Repeat("Zx9_", 30)
	for _, test := range []struct {
		fault  *simulate.Fault
		device string
		code   string
	}{
		{nil, device, ""},
		{nil, "short", "messaging/invalid-argument"},
		{&simulate.Fault{Kind: simulate.FaultDeadToken}, device, "messaging/registration-token-not-registered"},
		{&simulate.Fault{Kind: simulate.FaultStatus, Status: 403, Reason: "SENDER_ID_MISMATCH"}, device, "messaging/mismatched-credential"},
		{&simulate.Fault{Kind: simulate.FaultStatus, Status: 401, Reason: "THIRD_PARTY_AUTH_ERROR"}, device, "messaging/third-party-auth-error"},
		{&simulate.Fault{Kind: simulate.FaultStatus, Status: 429, Reason: "QUOTA_EXCEEDED"}, device, "messaging/message-rate-exceeded"},
	} {
		s.SetFaults(nil)
		if test.fault != nil {
			s.SetFaults([]simulate.Fault{*test.fault})
		}
		var got struct{ ID, Code, Message string }
		runScript(t, "firebase.js", map[string]any{"port": port, "ca": s.CAFile(), "project": s.Files().FCMProject, "token": token,
			"message": map[string]any{"token": test.device, "notification": map[string]string{"title": name}}}, &got)
		if got.Code != test.code || (got.ID == "") != (test.code != "") {
			t.Errorf("got %+v, want %q", got, test.code)
		}
	}
	if inbox := s.Inbox(); len(inbox) != 1 || inbox[0].Title != name {
		t.Errorf("the device shows %+v", inbox)
	}
}

// Twilio's SDK sends to the simulated Twilio and recognizes its errors.
func TestSimulator_TwilioSDK(t *testing.T) {
	t.Parallel()
	s := startSimulator(t)
	f := s.Files()
	for _, test := range []struct {
		fault    *simulate.Fault
		to, auth string
		code     int
		status   any
	}{
		{nil, "+15555550123", f.TwilioAuthToken, 0, "queued"},
		{nil, "5555", f.TwilioAuthToken, 21211, 400.0},
		{nil, "+15555550123", "wrong", 20003, 401.0},
		{&simulate.Fault{Kind: simulate.FaultDeadToken, Reason: "21610"}, "+15555550123", f.TwilioAuthToken, 21610, 400.0},
		{&simulate.Fault{Kind: simulate.FaultStatus, Status: 429, Reason: "20429"}, "+15555550123", f.TwilioAuthToken, 20429, 429.0},
	} {
		s.SetFaults(nil)
		if test.fault != nil {
			s.SetFaults([]simulate.Fault{*test.fault})
		}
		var got struct {
			SID, Segments, Created, Message string
			Status                          any
			Code                            int
		}
		runScript(t, "twilio.js", map[string]any{"base": s.HTTPURL(), "sid": f.TwilioAccountSID, "token": test.auth,
			"message": map[string]string{"to": test.to, "from": f.TwilioFrom, "body": strings.Repeat("é", 161)}}, &got)
		sent := test.code == 0
		if got.Code != test.code || got.Status != test.status || sent && (!strings.HasPrefix(got.SID, "SM") || got.Segments != "2" || got.Created == "") {
			t.Errorf("got %+v, want %d, %v", got, test.code, test.status)
		}
	}
}

// schema holds the parts of an OpenAPI schema that the test checks.
type schema struct {
	Type       string
	Pattern    string
	Required   []string
	Properties map[string]schema
}

// Every parameter that we send, and every field that the simulator returns, matches Twilio's
// OpenAPI specification.
func TestSMS_TwilioOpenAPI(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile(installedPath(t, "twilio_api_v2010.json"))
	if err != nil {
		t.Fatal(err)
	}
	var api struct {
		Paths map[string]struct {
			Post struct {
				RequestBody struct {
					Content map[string]struct{ Schema schema }
				}
			}
		}
		Components struct{ Schemas map[string]schema }
	}
	if err := json.Unmarshal(text, &api); err != nil {
		t.Fatal(err)
	}
	const contentType = "application/x-www-form-urlencoded"
	request := api.Paths["/2010-04-01/Accounts/{AccountSid}/Messages.json"].Post.RequestBody.Content[contentType].Schema
	response := api.Components.Schemas["api.v2010.account.message"]
	if len(request.Properties) < 20 || len(response.Properties) < 20 {
		t.Fatalf("the description has %d parameters and %d fields", len(request.Properties), len(response.Properties))
	}

	s := startSimulator(t)
	f := s.Files()
	sent := make(chan *simulate.Request, 1)
	s.Watch(func(r *simulate.Request) { sent <- r })
	d := startService(t, "sms", fmt.Sprintf("{provider: twilio, account_sid: %s, auth_token: %q, from: %q, endpoint: %q, allow_private: true}",
		f.TwilioAccountSID, f.TwilioAuthToken, f.TwilioFrom, s.HTTPURL()), "text: \"For {{.name}}\"\n").sendHello("sms", `{"sms": [{"number": "+15555550123"}]}`)
	r := <-sent
	form, err := url.ParseQuery(string(r.Body))
	if err != nil || r.Header["Content-Type"][0] != contentType || form.Get("Body") != "For "+name {
		t.Errorf("got %+v, %v for %+v", form, err, d)
	}
	for name, values := range form {
		p, known := request.Properties[name]
		err := error(nil)
		switch p.Type {
		case "integer":
			_, err = strconv.ParseInt(values[0], 10, 64)
		case "boolean":
			_, err = strconv.ParseBool(values[0])
		}
		if !known || err != nil || len(values) != 1 {
			t.Errorf("%s=%q: known %v, of type %s", name, values, known, p.Type)
		}
	}
	for _, name := range request.Required {
		if form.Get(name) == "" {
			t.Errorf("%s is required and missing", name)
		}
	}

	var list struct{ Messages []map[string]any }
	requestJSON(t, http.MethodGet, strings.Replace(s.HTTPURL(), "http://", "http://"+f.TwilioAccountSID+":"+f.TwilioAuthToken+"@", 1)+
		"/2010-04-01/Accounts/"+f.TwilioAccountSID+"/Messages.json?To=%2B15555550123", "", "", &list)
	if len(list.Messages) != 1 {
		t.Fatalf("the simulator has %+v", list)
	}
	for name := range list.Messages[0] {
		if _, known := response.Properties[name]; !known {
			t.Errorf("the simulator answers with %s, which Twilio does not have", name)
		}
	}
}
