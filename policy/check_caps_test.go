package policy_test

import (
	"strings"
	"testing"
	"testing/fstest"

	"github.com/notifier/notifier/policy"
)

func TestLoad_SharedCapCountries(t *testing.T) {
	t.Parallel()
	withExceptions := func(countries string) *fstest.MapFile {
		return &fstest.MapFile{Data: []byte("order: claim_first\nchannels: [sms]\n" +
			"caps: [{name: abroad, scope: country, limit: 5, window: 1h, except: [" + countries + "]}]\n")}
	}
	for countries, wantConflict := range map[string]bool{"US, CA": false, "ca, us": false, "US, GB": true, "US": true, "": true} {
		_, problems := policy.Load(fstest.MapFS{"policies/a.yaml": withExceptions("US, CA"), "policies/b.yaml": withExceptions(countries)}, "policies")
		var errs []string
		for _, p := range problems {
			if !p.Warning {
				errs = append(errs, p.Message)
			}
		}
		isConflict := len(errs) == 1 && strings.Contains(errs[0], "a different value for except")
		if isConflict != wantConflict || !wantConflict && len(errs) > 0 {
			t.Errorf("[%s] beside [US, CA]: got %q, want a conflict: %t", countries, errs, wantConflict)
		}
	}
}
