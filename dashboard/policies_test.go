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
