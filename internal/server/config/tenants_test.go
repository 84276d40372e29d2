package config

import (
	"fmt"
	"testing"
)

func TestLoad_AccountTenants(t *testing.T) {
	t.Parallel()
	const acme, toB = "tenants: [acme]", "failover: {to: b}"
	for name, tc := range map[string]struct {
		accounts []string // the settings of the email accounts a, b and so on
		want     string
	}{
		"beside a shared account":    {[]string{"", acme}, ""},
		"no shared account":          {[]string{acme, "tenants: [beta]"}, ""},
		"backed up by the default":   {[]string{acme + ", " + toB, ""}, ""},
		"a backup of its own":        {[]string{acme + ", " + toB, acme, ""}, ""},
		"listed twice":               {[]string{"tenants: [acme, acme]"}, ""},
		"two defaults":               {[]string{acme, "tenants: [beta, acme]", ""}, `note.yaml:3: channels[0]: tenant "acme" has several email accounts: a, b`},
		"two shared accounts":        {[]string{acme, "", ""}, "select one with account: b or c"},
		"a restricted backup":        {[]string{toB, acme}, `notifier.yaml:3: channels.email.a.failover.to: account "b" is restricted to some tenants, but "a" is shared`},
		"a backup for fewer tenants": {[]string{"tenants: [acme, beta], " + toB, acme}, `account "b" excludes some tenants of "a": add beta to its tenants`},
		"an empty list":              {[]string{"tenants: []"}, "notifier.yaml:3: channels.email.a.tenants: has no entries"},
		"no value":                   {[]string{"tenants: "}, "channels.email.a.tenants: has no entries"},
		"an empty name":              {[]string{`tenants: [""]`}, "channels.email.a.tenants[0]: must be the tenant of an API key"},
		"not a list":                 {[]string{"tenants: acme"}, "is not a list"},
	} {
		text := "channels:\n  email:\n"
		for i, settings := range tc.accounts {
			text += fmt.Sprintf("    %c: {smtp: 'smtp://smtp.example.com:587', from: shop@example.com, %s}\n", 'a'+i, settings)
		}
		wantProblem(t, name, text, tc.want)
	}
}
