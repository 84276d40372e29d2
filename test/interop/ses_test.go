//go:build interop

package interop

import (
	"encoding/xml"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/email"
	"github.com/notifier/notifier/internal/testkit"
)

// callMoto makes an unsigned call to one of moto's form-based APIs and returns the response.
func callMoto(t *testing.T, endpoint, service string, form url.Values) []byte {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, endpoint, strings.NewReader(form.Encode()))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	// moto selects the service by the credential's scope.
	req.Header.Set("Authorization", "AWS4-HMAC-SHA256 Credential=setup/20260101/eu-west-1/"+service+"/aws4_request, SignedHeaders=host, Signature=0")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("%s: got %s, %s, %v", form.Get("Action"), resp.Status, body, err)
	}
	return body
}

// moto verifies our signature and parses our email. It rejects a wrong secret and an unverified sender.
func TestMail_SESWithMoto(t *testing.T) {
	t.Parallel()
	addr := testkit.FreeAddress(t)
	host, port, _ := net.SplitHostPort(addr)
	endpoint := "http://" + addr
	// moto checks signatures after the four calls below.
	startProgram(t, t.TempDir(), "env", "INITIAL_NO_AUTH_ACTION_COUNT=4", "AWS_EC2_METADATA_DISABLED=true", installedPath(t, "moto_server"), "-H", host, "-p", port)
	testkit.Eventually(t, "moto responds", func() bool {
		return requestJSON(t, http.MethodGet, endpoint+"/moto-api/", "", "", nil) == http.StatusOK
	})
	callMoto(t, endpoint, "ses", url.Values{"Action": {"VerifyDomainIdentity"}, "Domain": {"example.com"}})
	callMoto(t, endpoint, "iam", url.Values{"Action": {"CreateUser"}, "UserName": {"notifier"}})
	callMoto(t, endpoint, "iam", url.Values{"Action": {"PutUserPolicy"}, "UserName": {"notifier"}, "PolicyName": {"send"}, "PolicyDocument": {
		`{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": ["ses:SendEmail", "ses:SendRawEmail"], "Resource": "*"}]}`}})
	var key struct {
		ID     string `xml:"CreateAccessKeyResult>AccessKey>AccessKeyId"`
		Secret string `xml:"CreateAccessKeyResult>AccessKey>SecretAccessKey"`
	}
	if err := xml.Unmarshal(callMoto(t, endpoint, "iam", url.Values{"Action": {"CreateAccessKey"}, "UserName": {"notifier"}}), &key); err != nil {
		t.Fatal(err)
	}

	s := startService(t, "email", fmt.Sprintf(`{provider: ses, region: eu-west-1, aws: {access_key_id: %q, secret_access_key: %q}, `+
		`from: "Shop <no-reply@example.com>", endpoint: %q, allow_private: true}`, key.ID, key.Secret, endpoint),
		"subject: \"For {{.name}}\"\ntext: \"Dear {{.name}}\"\nhtml: \"<p>Dear {{.name}}</p>\"\n")
	if d := s.sendHello("ses", `{"email": [{"address": "ann@example.com", "name": "Ann Ö"}]}`); d.State != notifier.StateSent || len(d.Attempts) != 1 || d.Attempts[0].ProviderID == "" {
		t.Errorf("got %+v, want sent with a message ID at the first attempt", d)
	}

	for _, tc := range []struct{ secret, from, status string }{{"wrong", "a@example.com", "403"}, {key.Secret, "a@other.example", "400"}} {
		cfg := email.Config{Provider: "ses", Region: "eu-west-1", From: tc.from, AWS: &email.AWSConfig{AccessKeyID: key.ID, SecretAccessKey: tc.secret}}
		cfg.Endpoint, cfg.AllowPrivate, cfg.TrustEndpoint = endpoint, true, true
		sender, err := email.New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer sender.Close()
		d := &notifier.Delivery{Address: notifier.Address{Value: "ann@example.com"}, Content: []byte(`{"subject": "s", "text": "t"}`), EffectKey: "key"}
		got := sender.Send(t.Context(), &channels.Call{Delivery: d, Guard: &channels.Guard{}})
		if got.Outcome != notifier.OutcomeNotSent && got.Outcome != notifier.OutcomeRejected || !strings.HasPrefix(got.ProviderStatus, tc.status) {
			t.Errorf("from %s: got %+v, want status %s", tc.from, got, tc.status)
		}
	}
}
