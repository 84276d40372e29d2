package email_test

import (
	"bufio"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/email"
)

// startAuthServer starts an SMTP server that offers the given mechanisms and accepts every email.
// It returns its address and a channel with the lines of each client's login.
func startAuthServer(t *testing.T, auth string, answer func(line string) string) (addr string, heard <-chan []string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	said := make(chan []string, 8)
	serve := func(nc net.Conn) {
		defer nc.Close()
		say := func(s string) { _, _ = io.WriteString(nc, s+"\r\n") }
		say("220 mail.example")
		var lines []string
		for in := bufio.NewScanner(nc); in.Scan(); {
			line := in.Text()
			switch verb, _, _ := strings.Cut(line, " "); {
			case verb == "EHLO":
				say("250-mail.example\r\n250 " + auth)
			case verb == "MAIL", verb == "RCPT", verb == "NOOP", verb == ".":
				say("250 Ok")
			case verb == "DATA":
				say("354 Go on")
				for in.Scan() && in.Text() != "." {
				}
				say("250 Ok")
			default:
				lines = append(lines, line)
				reply := answer(line)
				say(reply)
				if !strings.HasPrefix(reply, "334") {
					said <- lines
				}
			}
		}
	}
	go func() {
		for {
			nc, err := l.Accept()
			if err != nil {
				return
			}
			go serve(nc)
		}
	}()
	return l.Addr().String(), said
}

func encodeBase64(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }

// Microsoft 365 does not offer PLAIN, and the LOGIN prompts vary between servers.
func TestSend_LogsInAsTheServerOffers(t *testing.T) {
	t.Parallel()
	const password = "p/a#s%s@w:ord"
	for _, tt := range []struct {
		auth, ask string
		want      []string
	}{
		{"AUTH PLAIN LOGIN", "", []string{"AUTH PLAIN " + encodeBase64("\x00shop\x00"+password)}},
		{"AUTH LOGIN XOAUTH2", "Username:", []string{"AUTH LOGIN", encodeBase64("shop"), encodeBase64(password)}},
		{"AUTH CRAM-MD5 login", "User Name\x00", []string{"AUTH LOGIN", encodeBase64("shop"), encodeBase64(password)}},
	} {
		t.Run(tt.auth, func(t *testing.T) {
			t.Parallel()
			addr, heard := startAuthServer(t, tt.auth, func(line string) string {
				if line == tt.want[len(tt.want)-1] {
					return "235 2.7.0 Ok"
				}
				return "334 " + encodeBase64(tt.ask)
			})
			sender := openSender(t, email.Config{SMTP: "smtp://shop:" + password + "@" + addr, TLS: "none", From: "no-reply@example.com"})
			defer sender.Close()
			if got := sendAttempt(t, sender, smallDelivery(t), 2*time.Minute, nil); got.Outcome != notifier.OutcomeSent {
				t.Errorf("got %+v, want sent", got)
			}
			if got := <-heard; strings.Join(got, "\n") != strings.Join(tt.want, "\n") {
				t.Errorf("the server heard %q, want %q", got, tt.want)
			}
		})
	}
}

// If the server offers no usable mechanism or echoes the credentials, ProviderStatus suggests a fix and contains no
// secret.
func TestSend_LoginRefused(t *testing.T) {
	t.Parallel()
	const password = "hunter2hunter2"
	for _, tt := range []struct{ auth, reply, want string }{
		{"AUTH GSSAPI XOAUTH2", "", `the SMTP server offers "GSSAPI XOAUTH2", but the account requires PLAIN or LOGIN`},
		{"AUTH PLAIN", "535 5.7.8 Bad line: AUTH PLAIN " + encodeBase64("\x00shop\x00"+password), "535 5.7.8 Bad line: AUTH PLAIN …"},
		{"AUTH PLAIN", "535 5.7.8 Not the password of shop: " + password, "535 5.7.8 Not the password of shop: …"},
	} {
		addr, _ := startAuthServer(t, tt.auth, func(string) string { return tt.reply })
		sender := openSender(t, email.Config{SMTP: "smtp://shop:" + password + "@" + addr, TLS: "none", From: "no-reply@example.com"})
		defer sender.Close()
		got := sendAttempt(t, sender, smallDelivery(t), 2*time.Minute, nil)
		if got.Reason != notifier.ReasonBadCredentials || !strings.Contains(got.ProviderStatus, tt.want) {
			t.Errorf("%s: got %+v, want bad_credentials, %q", tt.auth, got, tt.want)
		}
	}
}

// An OAuth account caches its token, and fetches a new one after the server rejects it.
func TestSend_AccessTokens(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	f := s.Files()
	var asked atomic.Int32
	endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		token := f.SMTPPassword // the simulator accepts its password as a token
		if asked.Add(1) == 1 {
			token = "old"
		}
		if r.FormValue("client_id") != "app" || r.FormValue("client_secret") != "s/cret" || r.FormValue("grant_type")+r.FormValue("scope") != r.URL.Query().Get("want") {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = fmt.Fprintf(w, `{"access_token": %q, "token_type": "Bearer", "expires_in": 3600}`, token)
	}))
	defer endpoint.Close()
	for name, oauth := range map[string]email.OAuthConfig{
		"client_credentialshttps://outlook.office365.com/.default": {Scope: "https://outlook.office365.com/.default"},
		"refresh_token": {RefreshToken: "given"},
	} {
		asked.Store(0)
		cfg := simulatedAccount(s)
		cfg.SMTP, cfg.AllowPrivate = "smtp://"+f.SMTPUser+"@"+s.SMTPAddr(), true
		cfg.OAuth = oauth
		cfg.OAuth.TokenURL, cfg.OAuth.ClientID, cfg.OAuth.ClientSecret = endpoint.URL+"/?want="+name, "app", "s/cret"
		sender := openSender(t, cfg)
		defer sender.Close()
		if got := sendAttempt(t, sender, smallDelivery(t), 2*time.Minute, nil); got.Reason != notifier.ReasonBadCredentials || !strings.HasPrefix(got.ProviderStatus, "535 ") {
			t.Errorf("%s: with an old token: got %+v, want bad_credentials, 535", name, got)
		}
		for range 2 {
			if err := sender.Check(t.Context()); err != nil { // logs in separately
				t.Errorf("%s: %v", name, err)
			}
			if got := sendAttempt(t, sender, smallDelivery(t), 2*time.Minute, nil); got.Outcome != notifier.OutcomeSent {
				t.Errorf("%s: got %+v, want sent", name, got)
			}
		}
		if n := asked.Load(); n != 2 {
			t.Errorf("%s: the endpoint was asked %d times, want 2", name, n)
		}
	}
}

// A token file is reread for each login.
func TestSend_TokenFile(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	file := filepath.Join(t.TempDir(), "token")
	cfg := simulatedAccount(s)
	cfg.SMTP, cfg.OAuth = "smtp://"+s.Files().SMTPUser+"@"+s.SMTPAddr(), email.OAuthConfig{TokenFile: file}
	sender := openSender(t, cfg)
	defer sender.Close()
	for _, tt := range []struct{ token, want string }{
		{"", "no access token: "},
		{"two lines\nof text", "no access token: the file "},
		{"old\n", "535 "},
		{s.Files().SMTPPassword + "\n", "250 "},
	} {
		if tt.token != "" {
			if err := os.WriteFile(file, []byte(tt.token), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		got := sendAttempt(t, sender, smallDelivery(t), 2*time.Minute, nil)
		if !strings.HasPrefix(got.ProviderStatus, tt.want) || tt.want != "250 " && got.Reason != notifier.ReasonBadCredentials {
			t.Errorf("%q: got %+v, want %s…", tt.token, got, tt.want)
		}
	}
}

// A temporary failure to fetch a token is not a credentials error.
func TestSend_NoToken(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	status := atomic.Int32{}
	endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(int(status.Load()))
		_, _ = io.WriteString(w, `{"error": "invalid_client", "error_description": "AADSTS7000222: secret has expired"}`)
	}))
	defer endpoint.Close()
	cfg := simulatedAccount(s)
	cfg.SMTP, cfg.AllowPrivate = "smtp://"+s.Files().SMTPUser+"@"+s.SMTPAddr(), true
	cfg.OAuth = email.OAuthConfig{TokenURL: endpoint.URL + "/secret", ClientID: "app", ClientSecret: "secret"}
	sender := openSender(t, cfg)
	defer sender.Close()
	for code, want := range map[int]notifier.Reason{401: notifier.ReasonBadCredentials, 400: notifier.ReasonBadCredentials,
		429: notifier.ReasonThrottled, 503: notifier.ReasonUnreachable} {
		status.Store(int32(code))
		wantStatus := fmt.Sprintf("no access token: the token endpoint returned %d invalid_client: AADSTS7000222: … has expired", code)
		got := sendAttempt(t, sender, smallDelivery(t), 2*time.Minute, nil)
		if got.Outcome != notifier.OutcomeNotSent || got.Reason != want || got.ProviderStatus != wantStatus {
			t.Errorf("%d: got %+v, want not_sent, %s", code, got, want)
		}
	}
	endpoint.Close()
	if got := sendAttempt(t, sender, smallDelivery(t), 2*time.Minute, nil); got.Reason != notifier.ReasonUnreachable || strings.Contains(got.ProviderStatus, "secret") {
		t.Errorf("nobody there: got %+v, want unreachable", got)
	}
}

func TestLogin_RetriesOnceWithANewToken(t *testing.T) {
	t.Parallel()
	const accepted, rejected = "235 2.7.0 Ok", "535 5.7.3 No"
	var fetched atomic.Int32
	endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = fmt.Fprintf(w, `{"access_token": "token-%d", "expires_in": 3600}`, fetched.Add(1))
	}))
	defer endpoint.Close()
	for name, tt := range map[string]struct {
		replies     []string // to the logins that follow a successful one
		wantReason  notifier.Reason
		wantFetches int32
	}{
		"valid token":     {[]string{accepted}, notifier.ReasonNone, 1},
		"stale token":     {[]string{"501 5.5.127 Expiring", accepted}, notifier.ReasonNone, 2},
		"revoked access":  {[]string{rejected, rejected}, notifier.ReasonBadCredentials, 2},
		"transient error": {[]string{"421 4.7.0 Later"}, notifier.ReasonThrottled, 1},
	} {
		fetched.Store(0)
		replies := append([]string{accepted}, tt.replies...)
		var logins atomic.Int32
		addr, _ := startAuthServer(t, "AUTH XOAUTH2", func(line string) string {
			if !strings.HasPrefix(line, "AUTH") {
				return "221 Bye"
			}
			return replies[int(logins.Add(1)-1)%len(replies)]
		})
		cfg := email.Config{SMTP: "smtp://shop@" + addr, TLS: "none", From: "no-reply@example.com"}
		cfg.AllowPrivate = true
		cfg.OAuth = email.OAuthConfig{TokenURL: endpoint.URL, ClientID: "app", ClientSecret: "secret"}
		sender := openSender(t, cfg)
		defer sender.Close()
		if err := sender.Check(t.Context()); err != nil { // caches a token, but no session
			t.Fatal(err)
		}
		if got := sendAttempt(t, sender, smallDelivery(t), 2*time.Minute, nil); got.Reason != tt.wantReason {
			t.Errorf("%s: got %+v, want reason %q", name, got, tt.wantReason)
		}
		if int(logins.Load()) != len(replies) || fetched.Load() != tt.wantFetches {
			t.Errorf("%s: got %d logins and %d tokens, want %d and %d", name, logins.Load(), fetched.Load(), len(replies), tt.wantFetches)
		}
	}
}
