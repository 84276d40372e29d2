package fcm

import (
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

// writeFederationFile writes a federation file for the server, with the fields in change replaced.
func (g *provider) writeFederationFile(t *testing.T, change map[string]any) string {
	t.Helper()
	file := map[string]any{"type": "external_account", "token_url": g.URL + "/token", "subject_token_type": "urn:ietf:params:oauth:token-type:jwt",
		"audience":          "//iam.googleapis.com/projects/1/locations/global/workloadIdentityPools/shop/providers/cluster",
		"credential_source": map[string]string{"file": writeFile(t, []byte("pod"))}}
	maps.Copy(file, change)
	b, err := json.Marshal(file)
	if err != nil {
		t.Fatal(err)
	}
	return writeFile(t, b)
}

// newKeylessSender opens an account with a federation file or, if file is empty, with from_environment.
func (g *provider) newKeylessSender(t *testing.T, file string) *Sender {
	t.Helper()
	ca := writeFile(t, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: g.Certificate().Raw}))
	s, err := New(Config{AccountConfig: channels.AccountConfig{Endpoint: g.URL, AllowPrivate: true, CAFile: ca},
		CredentialsFile: file, FromEnvironment: file == "", ProjectID: "demo-shop"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s
}

func (g *provider) wantSentWith(t *testing.T, s *Sender, token string) {
	t.Helper()
	if got := sendAttempt(t, s, newDelivery(t)); got.Outcome != notifier.OutcomeSent {
		t.Fatalf("got %+v, want sent", got)
	}
	if got := g.requests[g.requestCount()-1].Header.Get("Authorization"); got != "Bearer "+token {
		t.Errorf("got Authorization %q, want the token %q", got, token)
	}
}

func exchangeToken(w http.ResponseWriter, r *http.Request) {
	fmt.Fprintf(w, `{"access_token": "for-%s", "expires_in": 3599}`, r.FormValue("subject_token"))
}

func startLocalServer(t *testing.T, h http.HandlerFunc) string {
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return s.URL
}

func TestFederation_RereadsThePlatformToken(t *testing.T) {
	t.Parallel()
	g := startFakeGoogle(t, respondAccepted, exchangeToken)
	podToken := writeFile(t, []byte("first\n"))
	s := g.newKeylessSender(t, g.writeFederationFile(t, map[string]any{"credential_source": map[string]string{"file": podToken}}))
	g.wantSentWith(t, s, "for-first")
	if err := os.WriteFile(podToken, []byte("second"), 0o600); err != nil {
		t.Fatal(err)
	}
	g.wantSentWith(t, s, "for-first")
	s.tokens.recordRejected("for-first")
	g.wantSentWith(t, s, "for-second")
}

func TestFederation_Impersonation(t *testing.T) {
	t.Parallel()
	g := startFakeGoogle(t, respondAccepted, exchangeToken)
	iam := startLocalServer(t, func(w http.ResponseWriter, r *http.Request) {
		federated := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
		fmt.Fprintf(w, `{"accessToken": "account-%s", "expireTime": %q}`, federated, time.Now().Add(time.Hour).Format(time.RFC3339))
	})
	g.wantSentWith(t, g.newKeylessSender(t, g.writeFederationFile(t, map[string]any{"service_account_impersonation_url": iam})), "account-for-pod")
}

// The test also fails if the oauth2 library changes the text of its error.
func TestFederation_ExplainsFailedImpersonation(t *testing.T) {
	t.Parallel()
	g := startFakeGoogle(t, respondAccepted, exchangeToken)
	iam := startLocalServer(t, func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	const path = "/v1/projects/-/serviceAccounts/notifier@demo-shop.iam.gserviceaccount.com:generateAccessToken"
	file := g.writeFederationFile(t, map[string]any{"service_account_impersonation_url": iam + path})
	got := sendAttempt(t, g.newKeylessSender(t, file), newDelivery(t))
	want := channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonUnreachable, ProviderStatus: "no access token: EOF"}
	if got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// Without allow_private, the platform's token can come from a private address, but cannot be sent to one.
func TestFederation_PrivateAddresses(t *testing.T) {
	t.Parallel()
	g := startFakeGoogle(t, respondAccepted, nil)
	var queried atomic.Bool
	platform := startLocalServer(t, func(w http.ResponseWriter, _ *http.Request) {
		queried.Store(true)
		io.WriteString(w, "instance")
	})
	file := g.writeFederationFile(t, map[string]any{"credential_source": map[string]string{"url": platform}})
	s, err := New(Config{CredentialsFile: file, ProjectID: "demo-shop"})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if _, err := s.tokens.fetch(); !queried.Load() || !strings.Contains(fmt.Sprint(err), channels.ErrForbiddenAddress.Error()) {
		t.Errorf("platform queried: %t, error: %v; want a query, and then a forbidden address", queried.Load(), err)
	}
	g.wantSentWith(t, g.newKeylessSender(t, file), "ya29.1")
}

func TestFederation_Rejections(t *testing.T) {
	t.Parallel()
	for status, want := range map[int]notifier.Reason{
		307: notifier.ReasonUnreachable, 400: notifier.ReasonBadCredentials, 429: notifier.ReasonThrottled, 503: notifier.ReasonUnreachable,
	} {
		g := startFakeGoogle(t, respondAccepted, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Location", "/elsewhere")
			http.Error(w, `{"error": "invalid_grant", "error_description": "made.up.token has expired"}`, status)
		})
		file := g.writeFederationFile(t, map[string]any{"credential_source": map[string]string{"file": writeFile(t, []byte("made.up.token"))}})
		got := sendAttempt(t, g.newKeylessSender(t, file), newDelivery(t))
		wantResult := channels.Result{Outcome: notifier.OutcomeNotSent, Reason: want, ProviderStatus: fmt.Sprintf("no access token: %d invalid_grant: … has expired", status)}
		if got != wantResult || g.requestCount() > 0 {
			t.Errorf("got %+v and %d other requests, want %+v and none", got, g.requestCount(), wantResult)
		}
	}
}

func TestFederation_InvalidFiles(t *testing.T) {
	t.Parallel()
	g := startFakeGoogle(t, respondAccepted, nil)
	for want, change := range map[string]map[string]any{
		"set project_id":                    nil,
		"credential_source is missing":      {"credential_source": nil},
		"Audience must be set":              {"audience": ""},
		"token_url: must use https":         {"token_url": "http://127.0.0.1:1/token"},
		"impersonation_url: must use https": {"service_account_impersonation_url": "http://127.0.0.1:1/token"},
	} {
		if _, err := New(Config{CredentialsFile: g.writeFederationFile(t, change)}); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestFromEnvironment(t *testing.T) {
	g := startFakeGoogle(t, respondAccepted, exchangeToken)
	var status atomic.Int32
	server := startLocalServer(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Metadata-Flavor") != "Google" || r.FormValue("scopes") != scope {
			t.Errorf("unexpected metadata request %s with %v", r.URL, r.Header)
		}
		w.WriteHeader(int(status.Load()))
		io.WriteString(w, `{"access_token": "instance", "expires_in": 3599}`)
	})
	t.Setenv("GCE_METADATA_HOST", strings.TrimPrefix(server, "http://"))
	t.Setenv("GOOGLE_APPLICATION_CREDENTIALS", "")
	s := g.newKeylessSender(t, "")
	for _, code := range []int32{http.StatusForbidden, http.StatusNotFound} {
		status.Store(code)
		if got := sendAttempt(t, s, newDelivery(t)); got.Outcome != notifier.OutcomeNotSent || got.Reason != notifier.ReasonBadCredentials {
			t.Errorf("status %d: got %+v, want not sent because of the credentials", code, got)
		}
	}
	status.Store(http.StatusOK)
	g.wantSentWith(t, s, "instance")

	t.Setenv("GOOGLE_APPLICATION_CREDENTIALS", g.writeFederationFile(t, nil))
	g.wantSentWith(t, g.newKeylessSender(t, ""), "for-pod")
}

func TestFromEnvironment_ErrorsOmitTheVariable(t *testing.T) {
	key, err := os.ReadFile((*provider)(nil).writeKeyFile(t, nil))
	if err != nil {
		t.Fatal(err)
	}
	const isContent = `GOOGLE_APPLICATION_CREDENTIALS must be a path, but is the content of a file; ` +
		`replace from_environment with credentials: "${GOOGLE_APPLICATION_CREDENTIALS}"`
	for name, tc := range map[string]struct{ value, want string }{
		"JSON":         {string(key), isContent},
		"quoted JSON":  {"'" + string(key) + "'", isContent},
		"base64":       {base64.StdEncoding.EncodeToString(key), isContent},
		"missing file": {"absent.json", "read the file that GOOGLE_APPLICATION_CREDENTIALS names: no such file or directory"},
	} {
		t.Setenv("GOOGLE_APPLICATION_CREDENTIALS", tc.value)
		if _, err := New(Config{FromEnvironment: true, ProjectID: "demo-shop"}); fmt.Sprint(err) != tc.want {
			t.Errorf("%s: got %v, want %s", name, err, tc.want)
		}
	}
}
