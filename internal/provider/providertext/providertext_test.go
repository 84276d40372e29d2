package providertext

import (
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

func TestAppend_Formats(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]string{
		`{"code": 1, "message": "No\ncredit"}`:                  "400 denied: No credit",
		`{"error": {"code": 403, "message": "No credit"}}`:      "400 denied: No credit",
		`{"error": "denied", "error_description": "No credit"}`: "400 denied: No credit",
		`{"errors": [{"title": "No", "detail": "No credit"}]}`:  "400 denied: No credit",
		`{"messages": [{}, {"error-text": "No credit"}]}`:       "400 denied: No credit",
		`<Error><Message>No&#32;credit</Message></Error>`:       "400 denied: No credit",
		"\ufeffNo credit\n":                   "400 denied: No credit",
		`{"error": "denied"}`:                 "400 denied",
		`{"message": 1, "api_key": "abc"}`:    "400 denied",
		`{"message": "No cr`:                  "400 denied",
		`<html><title>Sign in</title></html>`: "400 denied",
		``:                                    "400 denied",
	} {
		if got := (Redactor{}).Append("400 denied", []byte(body)); got != want {
			t.Errorf("%s: got %q, want %q", body, got, want)
		}
	}
}

func TestRedact(t *testing.T) {
	t.Parallel()
	r := Redactor{Delivery: &notifier.Delivery{Address: notifier.Address{Value: "ann@example.com", Name: "Lee"}}, Credentials: []string{"p&ss/word", ""}}
	const diagnostics = "AADSTS7000215: 203.0.113.10 lacks iam.serviceAccounts.getAccessToken (MailFromDomainNotVerifiedException)"
	for text, want := range map[string]string{
		"p&ss/word, p%26ss%2Fword or cCZzcy93b3Jk":                "…, … or …",
		"Lee <ANN@example.com>, ann or bob@example.org":           "… <a…m>, … or …",
		"call +1 (555) 555-0100 or see https://example.com/a?b=c": "call … or see …",
		"bad token eyJhbGciOiJub25lIn0.e30.c2ln":                  "bad token …",
		"bad token " + strings.Repeat("Ab1/Cd2+", 6):              "bad token …",
		strings.Repeat("x", maxExamined-8) + " ann@example.com":   "…",
		diagnostics: diagnostics,
	} {
		if got := r.Redact(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
	padding := strings.Repeat("no ", 63)
	if got, want := r.Append("400", []byte(padding+"p&ss/word")), "400: "+padding+"…"; got != want {
		t.Errorf("a credential at the length limit: got %q, want %q", got, want)
	}
}

func TestRedact_SecretContent(t *testing.T) {
	t.Parallel()
	content := notifier.Content(`{"text": "Enter\n481516 or\nfox swordfish gr\u00fcn", "html": "#000000"}`)
	r := Redactor{Delivery: &notifier.Delivery{Content: content, Terms: notifier.Terms{Secret: true}}}
	for text, want := range map[string]string{
		"The SMS 'Enter 481516' isn't allowed.":     "The SMS … isn't allowed.",
		"spam: FOX Swordfish, grün swordf":          "spam: …",
		"spam: 481-516 NDgxNTE2 =?utf-8?q?fox?= to": "spam: … to",
	} {
		if got := r.Redact(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
	if got, want := r.RemoveSecretContent("250 2.0.0 Ok 0100abc-000000 (pin=481516)"), "250 2.0.0 Ok 0100abc-000000 (pin=…)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestExplain_OmitsSuccessAndSuppressionEvidence(t *testing.T) {
	t.Parallel()
	for _, outcome := range []notifier.Outcome{notifier.OutcomeSent, notifier.OutcomeInvalidAddress} {
		want := channels.Result{Outcome: outcome, ProviderStatus: "410"}
		if got := (Redactor{}).Explain(want, []byte("Ann has left")); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}
