package request

import "testing"

func TestAccountAccess_Default(t *testing.T) {
	t.Parallel()
	acme, both := &[]string{"acme"}, &[]string{"acme", "beta"}
	for name, tc := range map[string]struct {
		accounts   map[string]AccountUse
		acme, beta string
	}{
		"shared":                   {map[string]AccountUse{"main": {Backup: "spare"}, "spare": {}}, "main", "main"},
		"its own":                  {map[string]AccountUse{"main": {}, "own": {Tenants: acme}}, "own", "main"},
		"no shared account":        {map[string]AccountUse{"own": {Tenants: acme}}, "own", ""},
		"several shared accounts":  {map[string]AccountUse{"a": {}, "b": {}, "own": {Tenants: acme}}, "own", ""},
		"several of its own":       {map[string]AccountUse{"main": {}, "a": {Tenants: acme}, "b": {Tenants: both}}, "", "b"},
		"backed up by the default": {map[string]AccountUse{"main": {}, "own": {Tenants: acme, Backup: "main"}}, "own", "main"},
		"a shared backup":          {map[string]AccountUse{"main": {}, "spare": {}, "own": {Tenants: acme, Backup: "spare"}}, "own", "main"},
		"a restricted backup":      {map[string]AccountUse{"main": {}, "spare": {Tenants: both}, "own": {Tenants: acme, Backup: "spare"}}, "own", "main"},
	} {
		access := NewAccountAccess(tc.accounts)
		if got, want := [2]string{access.Default("acme"), access.Default("beta")}, [2]string{tc.acme, tc.beta}; got != want {
			t.Errorf("%s: got the defaults %q, want %q", name, got, want)
		}
	}
}
