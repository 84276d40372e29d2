package dashboard_test

import (
	"strings"
	"testing"
	"testing/fstest"

	"github.com/notifier/notifier/policy"
)

func TestPolicyPage_QualifiesAtLeastOnce(t *testing.T) {
	t.Parallel()
	for settings, want := range map[string]bool{
		"order: send_first\nunknown: stop": true,
		"order: send_first":                false,
		"order: claim_first":               false,
	} {
		file := &fstest.MapFile{Data: []byte(settings + "\nexpires_after: 1h\nchannels: [apns]\n")}
		set, problems := policy.Load(fstest.MapFS{"policies/card.yaml": file}, "policies")
		if set.Policy("card") == nil {
			t.Fatal(problems)
		}
		f := newFake(t)
		f.policies = set
		row := newSite(f.config()).get(t, "/policies").text("tbody")
		if strings.Contains(row, "stops after an unknown outcome") != want {
			t.Errorf("%q: got %q, want a qualified guarantee: %v", settings, row, want)
		}
	}
}

// policyPageText returns the text of the page of a type with the given policy.
func policyPageText(t *testing.T, settings string) string {
	t.Helper()
	set, problems := policy.Load(fstest.MapFS{"card.yaml": {Data: []byte(settings)}}, ".")
	if set.Policy("card") == nil {
		t.Fatal(problems)
	}
	f := newFake(t)
	f.policies = set
	return newSite(f.config()).get(t, "/policies?type=card").text("main")
}

func TestPolicyPage_SignInAndRetryLimits(t *testing.T) {
	t.Parallel()
	const head = "sign_in: true\norder: send_first\nexpires_after: 5m\ndata: {code: {code: true}}\n"
	for settings, want := range map[string][]string{
		"channels: [sms, email]": {"sign_in true card.yaml:1", "priority high card.yaml:1", "retry.max_attempts no limit default", "retry.max_unknown no limit default"},
		"route: first\nchannels: [{channel: sms, give_up_after: 30s}, email]": {
			"retry.max_attempts 8 (sms), no limit (email)", "retry.max_unknown 3 (sms), no limit (email)"},
	} {
		got := policyPageText(t, head+settings)
		for _, row := range want {
			if !strings.Contains(got, row) {
				t.Errorf("%q: the page lacks %q:\n%s", settings, row, got)
			}
		}
	}
}

func TestPolicyPage_Requirements(t *testing.T) {
	t.Parallel()
	got := policyPageText(t, "order: claim_first\nchannels: [email]\nrequire_entity: true\nattachments: {max_bytes: 100, required: true}\n"+
		"data: {amount: {required: true, type: number}, status: {one_of: [pending, refunded]}}")
	for _, want := range []string{"amount required, number", "status optional, one of: pending | refunded", "require_entity true card.yaml:3",
		"attachments.required true card.yaml:4", `"amount": 1`, `"entity": "example-1"`} {
		if !strings.Contains(got, want) {
			t.Errorf("the page lacks %q:\n%s", want, got)
		}
	}
}
