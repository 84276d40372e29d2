package service_test

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/server/service"
	"github.com/notifier/notifier/internal/testkit"
)

// The credential and the secret variable are plain words, so that no pattern removes them by accident.
const (
	explanation      = "Compliance review pending"
	quotedCredential = "hollyhock"
	quotedVariable   = "snapdragon"
)

// quotingProvider is an account whose provider responds with an unlisted error that quotes the request.
type quotingProvider struct {
	channel, name, settings string
	// body is the format of the error response.
	body string
}

func quotingProviders(sim *simulate.Server) []quotingProvider {
	f := sim.Files()
	const email, sms = "from: a@example.com, api_key: " + quotedCredential, "from: '+15005550006'"
	return []quotingProvider{
		{"apns", "apple", fmt.Sprintf("key_file: %q, key_id: %q, team_id: %q, topic: %q, environment: sandbox", f.APNsKeyFile, f.APNsKeyID, f.APNsTeamID, f.APNsTopic), `{"reason": %q}`},
		{"fcm", "google", fmt.Sprintf("credentials_file: %q", f.FCMCredentialsFile), `{"error": {"status": "NEW", "message": %q}}`},
		{"webpush", "mozilla", fmt.Sprintf("vapid_private_key: %q, subject: 'mailto:ops@example.com'", f.VAPIDPrivateKey), `{"errno": 999, "message": %q}`},
		{"email", "smtp", fmt.Sprintf("from: a@example.com, smtp: 'smtp://%s:%s@%s'", f.SMTPUser, f.SMTPPassword, sim.SMTPAddr()), ""},
		{"email", "ses", "provider: ses, from: a@example.com, region: eu-west-1, aws: {access_key_id: id, secret_access_key: " + quotedCredential + "}", `{"__type": "New", "message": %q}`},
		{"email", "sendgrid", "provider: sendgrid, " + email, `{"errors": [{"message": %q}]}`},
		{"email", "mailgun", "provider: mailgun, domain: example.com, " + email, `{"message": %q}`},
		{"email", "postmark", "provider: postmark, " + email, `{"ErrorCode": 9999, "Message": %q}`},
		{"email", "resend", "provider: resend, " + email, `{"name": "new", "message": %q}`},
		{"sms", "twilio", fmt.Sprintf("provider: twilio, account_sid: %s, auth_token: %s, %s", f.TwilioAccountSID, quotedCredential, sms), `{"code": 99999, "message": %q}`},
		{"sms", "vonage", "provider: vonage, vars: {key: id, secret: " + quotedCredential + "}, " + sms, `{"messages": [{"status": "99", "error-text": %q}]}`},
		{"sms", "telnyx", "provider: telnyx, vars: {key: " + quotedCredential + "}, " + sms, `{"errors": [{"code": "99999", "detail": %q}]}`},
	}
}

// address returns the provider's ith address, and its form in a request.
func (p quotingProvider) address(sim *simulate.Server, i int) (value, object string) {
	field, keys := "token", ""
	switch p.channel {
	case "email":
		field, value = "address", fmt.Sprintf("annabel%d@example.com", i)
	case "sms":
		field, value = "number", fmt.Sprintf("+155555501%02d", i)
	case "webpush":
		s := sim.Subscription(fmt.Sprint("ann", i))
		field, value = "endpoint", s.Endpoint
		keys = fmt.Sprintf(`, "keys": {"p256dh": %q, "auth": %q}`, s.Keys.P256dh, s.Keys.Auth)
	default:
		value = fmt.Sprintf("%s%02d", strings.Repeat("ab", 31), i)
	}
	return value, fmt.Sprintf(`{%q: %q, "account": %q%s}`, field, value, p.name, keys)
}

// quotingFailure is one way in which all providers fail.
type quotingFailure struct {
	httpStatus, smtpStatus int
	secret                 bool
}

// text returns an explanation that quotes a request. A provider repeats the variable only if it is secret, because
// operators may see other content.
func (f quotingFailure) text(address, credential string) string {
	if f.secret {
		return strings.Join([]string{explanation, quotedVariable, address, credential}, " ")
	}
	return strings.Join([]string{explanation, address, credential}, " ")
}

// start starts the provider and returns the account's settings. It passes everything that it quotes to record.
func (p quotingProvider) start(t *testing.T, sim *simulate.Server, failure quotingFailure, record func(string)) string {
	f := sim.Files()
	settings := fmt.Sprintf("%s, ca_file: %q, allow_private: true, breaker: {after: 1}", p.settings, f.CAFile)
	address, _ := p.address(sim, 0)
	record(address)
	if p.name == "smtp" {
		record(f.SMTPPassword)
		sim.SetFaults([]simulate.Fault{{Channel: "email", Kind: simulate.FaultReply, Stage: simulate.StageDot,
			Status: failure.smtpStatus, Reason: failure.text(address, f.SMTPPassword)}})
		return settings
	}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		credential := quotedCredential
		if !strings.Contains(p.settings, credential) { // push accounts send a generated token
			credential = strings.Fields(r.Header.Get("Authorization"))[1]
		}
		record(credential[:min(len(credential), 24)]) // a status is truncated
		w.WriteHeader(failure.httpStatus)
		_, token, _ := strings.Cut(r.URL.Path, "/3/device/") // APNs
		fmt.Fprintf(w, p.body, failure.text(cmp.Or(token, address), credential))
	}))
	certificate, err := tls.LoadX509KeyPair(f.CertFile, f.KeyFile)
	noError(t, err)
	server.EnableHTTP2 = true
	server.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}, NextProtos: []string{"h2", "http/1.1"}}
	server.StartTLS()
	t.Cleanup(server.Close)
	return fmt.Sprintf("%s, endpoint: %q", settings, server.URL)
}

// startQuotedNode serves the type "note" with the given accounts by channel, and logs to the file "log".
func startQuotedNode(t *testing.T, accounts map[string]string, secret bool) *node {
	settings := anyPorts + tenantKeys() + "- {name: ops, tenant: ops, scopes: [metrics, read], sha256: " + testkit.HashKey("ops") + "}\n" +
		"- {name: feed, tenant: acme, scopes: [events], sha256: " + testkit.HashKey("feed") + "}\n" +
		"tenants: {acme: {events: {}}}\nchannels:\n"
	for channel, list := range accounts {
		settings += "  " + channel + ":\n" + list
	}
	policy := fmt.Sprintf("order: claim_first\nexpires_after: 10m\ndata: {word: {required: true, secret: %t}}\n", secret) +
		"channels: [apns, fcm, webpush, {channel: email, account: smtp}, {channel: sms, account: twilio}]\n"
	n := &node{t: t, dir: t.TempDir()}
	testkit.WriteFiles(t, n.dir, map[string]string{
		config.FileName:             settings,
		"policies/note.yaml":        policy,
		"templates/note/push.yaml":  "title: Hi\nbody: Enter {{.word}}\n",
		"templates/note/email.yaml": "subject: Hi\ntext: Enter {{.word}}\n",
		"templates/note/sms.yaml":   "text: Enter {{.word}}\n",
	})
	log, err := os.Create(filepath.Join(n.dir, "log"))
	noError(t, err)
	t.Cleanup(func() { noError(t, log.Close()) })
	n.active, err = config.Load(config.Sources{File: filepath.Join(n.dir, config.FileName)}, os.Getenv)
	noError(t, err)
	noError(t, n.active.Unusable())
	n.Service, err = service.Open(t.Context(), n.active, service.Options{Log: slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug}))})
	noError(t, err)
	t.Cleanup(func() { noError(t, n.Close()) })
	t.Cleanup(runService(t, n.Service))
	return n
}

// Every provider's explanation reaches the timeline. The address, credential and secret variable in it appear nowhere.
func TestProviders_ExplanationIsShownAndRedacted(t *testing.T) {
	t.Parallel()
	for name, failure := range map[string]quotingFailure{
		"outage": {500, 421, false}, "outage, secret": {500, 421, true},
		"rejection": {400, 554, false}, "rejection, secret": {400, 554, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testExplanations(t, failure)
		})
	}
}

func testExplanations(t *testing.T, failure quotingFailure) {
	const addressesPerAccount = 12 // enough for /readyz to report an account that rejects them
	sim := startSimulator(t)
	var mu sync.Mutex
	quoted := map[string]bool{quotedVariable: true}
	accounts := map[string]string{}
	for _, p := range quotingProviders(sim) {
		accounts[p.channel] += fmt.Sprintf("    %s: {%s}\n", p.name, p.start(t, sim, failure, func(value string) {
			mu.Lock()
			defer mu.Unlock()
			quoted[value] = true
		}))
	}
	n := startQuotedNode(t, accounts, failure.secret)

	timelines := map[string]string{}
	for _, p := range quotingProviders(sim) {
		to := make([]string, addressesPerAccount)
		for i := range to {
			_, to[i] = p.address(sim, i)
		}
		request := fmt.Sprintf(`{"type": "note", "key": %q, "recipient": "u_1", "data": {"word": %q}, "to": {%q: [%s]}}`,
			p.name, quotedVariable, p.channel, strings.Join(to, ","))
		n.expectResponse(`"id"`, postNotification, request, "Authorization", "Bearer acme", "Prefer", "wait=0")
		testkit.Eventually(t, "the timeline has the explanation of "+p.name, func() bool {
			timelines[p.name] = n.callAs("acme", "", "GET /v1/notifications?key="+p.name, "")
			return strings.Contains(timelines[p.name], explanation)
		})
	}
	operators, others := n.readReports()

	mu.Lock()
	defer mu.Unlock()
	for value := range quoted {
		wantAbsent(t, value, timelines, operators, others)
	}
	wantAbsent(t, explanation, others)
	if failure.secret {
		wantAbsent(t, explanation, operators)
	} else if !strings.Contains(operators["/readyz"], explanation) {
		t.Errorf("an operator got no explanation: %s", operators["/readyz"])
	}
}

// readReports returns the texts that report failing accounts to operators, and to everyone else.
func (n *node) readReports() (operators, others map[string]string) {
	operators = map[string]string{}
	others = map[string]string{}
	testkit.Eventually(n.t, "the failures are reported", func() bool {
		operators["/readyz"] = n.callAs("ops", "", "GET /readyz", "")
		others["events"] = n.callAs("feed", "", "GET /v1/events?limit=200", "")
		return strings.Contains(operators["/readyz"], "sms.twilio: last response") && strings.Contains(others["events"], "telnyx")
	})
	others["/readyz"] = n.callAs("other", "", "GET /readyz", "") + n.expectResponse("", "GET /readyz", "")
	for key, texts := range map[string]map[string]string{"ops": operators, "other": others} {
		browser := newPageClient(n.t, n.URL())
		browser.signIn(key)
		for _, path := range []string{"/", "/pauses", "/attention"} {
			_, texts[path] = browser.get(path)
		}
	}
	log, err := os.ReadFile(filepath.Join(n.dir, "log"))
	noError(n.t, err)
	operators["log"] = string(log)
	return operators, others
}

func wantAbsent(t *testing.T, value string, views ...map[string]string) {
	t.Helper()
	for _, texts := range views {
		for where, text := range texts {
			if at := strings.Index(text, value); at >= 0 {
				t.Errorf("%s reveals %q after %q", where, value, text[max(0, at-200):at])
			}
		}
	}
}

func TestProviders_LiveCheckShowsExplanation(t *testing.T) {
	t.Parallel()
	sim := startSimulator(t)
	for _, p := range quotingProviders(sim) {
		if p.channel == "webpush" { // its check makes no request
			continue
		}
		settings := p.start(t, sim, quotingFailure{httpStatus: 401, smtpStatus: 550}, func(string) {})
		sim.SetFaults([]simulate.Fault{{Channel: "email", Kind: simulate.FaultReply, Stage: simulate.StageMail, Status: 550, Reason: explanation}})
		dir := t.TempDir()
		testkit.WriteFiles(t, dir, map[string]string{config.FileName: fmt.Sprintf("channels: {%s: {main: {%s}}}\n", p.channel, settings)})
		project, err := config.Load(config.Sources{File: filepath.Join(dir, config.FileName)}, os.Getenv)
		noError(t, err)
		var got string
		for _, channel := range project.Channels.All() {
			for _, account := range channel.Accounts {
				sender, err := account.Open()
				noError(t, err)
				got = fmt.Sprint(sender.(channels.LiveChecker).Check(t.Context()))
				noError(t, sender.Close())
			}
		}
		if !strings.Contains(got, explanation) || strings.Contains(got, quotedCredential) {
			t.Errorf("%s: got %q, want the explanation without the credential", p.name, got)
		}
	}
}
