package cli

import (
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
)

// serveWithKeys starts a server, and returns a function that selects one of its API keys by name.
func serveWithKeys(t *testing.T) (as func(key string) *cli) {
	t.Helper()
	dir, _ := newSimulatedProject(t)
	s := newCLI(t, nil).serve(copyConfig(t, dir, "channels:", `api_keys:
  - {name: shop, tenant: shop, scopes: [send, read, operate], sha256: `+testkit.HashKey("shop")+`}
  - {name: operator, tenant: shop, scopes: [operate], sha256: `+testkit.HashKey("operator")+`}
  - {name: weekly, tenant: shop, scopes: [send, read], types: ["weekly*"], sha256: `+testkit.HashKey("weekly")+`}
  - {name: blog, tenant: blog, scopes: [read], sha256: `+testkit.HashKey("blog")+`}
channels:`))
	return func(key string) *cli {
		return newCLI(t, map[string]string{"NOTIFIER_SERVER": s.url, "NOTIFIER_API_KEY": key})
	}
}

func TestSuppressions_ReportsBlockedRecipient(t *testing.T) {
	t.Parallel()
	as := serveWithKeys(t)
	shop := as("shop")
	shop.mustRun("suppress", "-recipient", "u_42")
	shop.mustRun("suppress", "-recipient", "u_42", "-channel", "sms", "-cause", "stop")
	removed := strings.Fields(shop.mustRun("suppress", "-recipient", "u_42", "-cause", "unsubscribe"))[0]
	shop.mustRun("unsuppress", removed)
	shop.mustRun("suppress", "-address", "old@example.com")
	for _, address := range []string{"ann@example.com", "old@example.com"} {
		shop.mustRun(sendArgs("", map[string]string{"-wait": "", "-key": address, "-to": "email=" + address})...)
	}
	const blocked = "is suppressed by ID (operator); for details, run: notifier suppressions -recipient u_42\n"
	for _, c := range []struct{ name, key, flags, want string }{
		{"text", "shop", "", blocked},
		{"JSON", "shop", "-json", blocked},
		{"removed", "shop", "-ended", "was suppressed by ID (unsubscribe)"},
		{"other cause", "shop", "-cause complaint", ""},
		{"other tenant", "blog", "", "may still block"},
		{"other types", "weekly", "", "may still block"},
		{"no read scope", "operator", "", "could not check"},
	} {
		stdout, stderr, code := as(c.key).run(strings.Fields("suppressions -address ann@example.com " + c.flags)...)
		if code != 0 || !isOnlyWarning(stderr, c.want) {
			t.Errorf("%s: got %d, %q; want 0, %q", c.name, code, stderr, c.want)
		}
		if strings.Contains(stdout+stderr, notifier.SuppressionPrefix) {
			t.Errorf("%s: got an ID that a script could remove: %s%s", c.name, stdout, stderr)
		}
	}
}

// isOnlyWarning reports whether stderr is one line that contains want, or whether both are empty.
func isOnlyWarning(stderr, want string) bool {
	if want == "" {
		return stderr == ""
	}
	return strings.Count(stderr, "\n") == 1 && strings.Contains(stderr, want)
}
