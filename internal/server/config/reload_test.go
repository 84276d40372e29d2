package config

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

const (
	aKey = "api_keys:\n  - {name: a, tenant: shop, scopes: [send], sha256: " +
		"2c26b46b68ffc68ff99b453c1d30413413422d706483bfa0f98a5e886266e7ae}\n"
	anAccount = "channels:\n  webhook:\n    out: {secrets: {default: [whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSwTESTTESTTEST]}}\n"
	aSecond   = "    second: {secrets: {default: [whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSwTESTTESTTEST]}}\n"
)

// New policies are validated against the settings that stay active, and not only against the new
// file.
func TestReload(t *testing.T) {
	t.Parallel()
	const open, note = "listen: {http: \"0.0.0.0:8080\"}\n", "order: claim_first\nchannels: [{channel: webhook}]\n"
	for name, row := range map[string]struct {
		// config and policy are the files' contents at the reload.
		config, policy string
		waiting        []string
		keys           int
		problem        string
	}{
		"nothing has changed":            {open + aKey + anAccount, note, nil, 1, ""},
		"a key":                          {open + strings.Replace(aKey, "name: a", "name: b", 1) + anAccount, note, nil, 1, ""},
		"a setting that needs a restart": {open + aKey + anAccount + "log: {level: debug}\n", note, []string{"log.level"}, 1, ""},
		"a secret":                       {open + aKey + strings.Replace(anAccount, "TESTTEST", "testtest", 1) + "  apns: {}\n", note, nil, 1, ""},
		"an account limit":               {open + aKey + strings.Replace(anAccount, "out: {", "out: {max_in_flight: 5, ", 1), note, []string{"channels.webhook.out.max_in_flight"}, 1, ""},
		"an event feed":                  {open + aKey + anAccount + "tenants: {shop: {events: {}}}\n", note, []string{"tenants.shop"}, 1, ""},
		"last key removed":               {open + anAccount, note, nil, 0, ""},
		"last key and address removed":   {anAccount, note, []string{"listen.http"}, 0, ""},
		"a new account":                  {open + aKey + anAccount + aSecond, "order: claim_first\nchannels: [{channel: webhook, account: second}]\n", nil, 1, ""},
		"a renamed account":              {open + aKey + strings.Replace(anAccount, "out:", "second:", 1), "order: claim_first\nchannels: [{channel: webhook, account: second}]\n", []string{"channels.webhook.out", "channels.webhook.second"}, 1, `unknown account "second"`},
		"a new public URL":               {open + aKey + "public_url: https://notify.example.com\n" + anAccount, note, []string{"public_url"}, 1, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := writeFiles(t, map[string]string{FileName: open + aKey + anAccount, "policies/note.yaml": note, "templates/note/webhook.yaml": "body: {}\n"})
			file := filepath.Join(dir, FileName)
			started := loadProject(t, Sources{File: file, Required: true})
			if err := started.Unusable(); err != nil {
				t.Fatal(err)
			}
			for name, text := range map[string]string{file: row.config, filepath.Join(dir, "policies", "note.yaml"): row.policy} {
				if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			next, waiting, err := started.Reload(testEnv)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(row.waiting, waiting); diff != "" || len(next.APIKeys) != row.keys || next.Listen != started.Listen {
				t.Errorf("got %d keys, and waiting (-want +got):\n%s", len(next.APIKeys), diff)
			}
			wrong := next.Unusable()
			switch {
			case row.problem == "" && wrong != nil:
				t.Errorf("got %v, want it usable", wrong)
			case row.problem != "" && (wrong == nil || !strings.Contains(wrong.Error(), row.problem) || !strings.Contains(wrong.Error(), "a restart is required")):
				t.Errorf("got %v, want %q, and that a restart helps", wrong, row.problem)
			}
		})
	}
}

func TestReload_RejectsAnEmptiedRestriction(t *testing.T) {
	t.Parallel()
	withTypes := func(types string) string { return strings.Replace(aKey, "scopes", types+"scopes", 1) }
	const only = "only: [ann@example.com]\n"
	for config, wantError := range map[string]string{
		withTypes("types: [b], ") + only:           "",
		withTypes("") + only:                       "",
		withTypes("types: [], ") + only:            "types: has no entries",
		withTypes("types: [a], ") + "only: []\n":   "only: has no entries",
		withTypes("types: [a], ") + "only: \"\"\n": "only: ",
	} {
		file := filepath.Join(writeFiles(t, map[string]string{FileName: withTypes("types: [a], ") + only}), FileName)
		started := loadProject(t, Sources{File: file})
		if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
			t.Fatal(err)
		}
		next, waiting, err := started.Reload(testEnv)
		if err != nil {
			t.Fatal(err)
		}
		if wantError != "" {
			if err := next.Unusable(); err == nil || !strings.Contains(err.Error(), wantError) {
				t.Errorf("%q: got %v, want %q", config, err, wantError)
			}
		} else if got := next.APIKeys[0].Types; next.Errors() > 0 || len(waiting) > 0 || !cmp.Equal(got, loadProject(t, Sources{File: file}).APIKeys[0].Types) {
			t.Errorf("%q: got the types %q, the problems %v, and %q need a restart; want the file's types", config, got, next.Problems, waiting)
		}
	}
}

// A reload never admits a tenant with other accounts or settings than the file gives it.
func TestReload_NewTenant(t *testing.T) {
	t.Parallel()
	newKey := func(tenant string) string {
		return aKey + "  - {name: b, tenant: " + tenant + ", scopes: [send], sha256: " + strings.Repeat("a", 64) + "}\n"
	}
	const main = "channels:\n  email:\n    main: {smtp: 'smtp://127.0.0.1:25', from: a@example.com}\n"
	account := func(name, more string) string {
		return "    " + name + ": {smtp: 'smtp://127.0.0.1:25', from: a@example.com, " + more + "}\n"
	}
	backedUp := "channels:\n  email:\n" + account("main", "failover: {to: spare}") + account("spare", "")
	for name, row := range map[string]struct{ before, after, pending string }{
		"only a key":                     {main, newKey("acme") + main, ""},
		"an account":                     {main, newKey("acme") + main + account("own", "tenants: [acme]"), ""},
		"a place in an account":          {main + account("own", "tenants: [shop]"), newKey("acme") + main + account("own", "tenants: [shop, acme]"), ""},
		"an account beside a removal":    {main + account("old", "tenants: [shop]"), newKey("acme") + main + account("own", "tenants: [acme]"), ""},
		"a removed account's successor":  {main + account("old", "tenants: [acme]"), newKey("acme") + main + account("own", "tenants: [acme]"), "channels.email.old, channels.email.own"},
		"an account beside a new backup": {main, newKey("acme") + backedUp + account("own", "tenants: [acme]"), "channels.email.main.failover.to, channels.email.own, channels.email.spare"},
		"a backup that keeps its backup": {backedUp, newKey("acme") + main + account("own", "tenants: [acme], failover: {to: main}"), "channels.email.main.failover.to, channels.email.own, channels.email.spare"},
		"a rate limit":                   {main, newKey("acme") + main + "tenants: {acme: {max_per_second: 5}}\n", "tenants.acme"},
		"an event feed":                  {main + "tenants: {acme: {max_per_second: 5}}\n", newKey("acme") + main + "tenants: {acme: {max_per_second: 5, events: {}}}\n", "tenants.acme.events"},
		"another tenant's settings":      {main, newKey("acme") + main + "tenants: {acme2: {max_per_second: 5}}\n", ""},
		"another tenant's removal":       {main + account("own", "tenants: [shop]"), newKey("acme") + main, ""},
		"a known tenant's key rotation":  {main, newKey("shop") + main + "tenants: {shop: {max_per_second: 5}}\n", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			file := filepath.Join(writeFiles(t, map[string]string{FileName: aKey + row.before,
				"policies/note.yaml": "order: claim_first\nchannels: [{channel: email}]\n", "templates/note/email.yaml": "subject: Hi\ntext: Hi\n"}), FileName)
			started := loadProject(t, Sources{File: file})
			if err := errors.Join(started.Unusable(), os.WriteFile(file, []byte(row.after), 0o600)); err != nil {
				t.Fatal(err)
			}
			next, _, err := started.Reload(testEnv)
			if err != nil {
				t.Fatal(err)
			}
			switch err := next.Unusable(); {
			case row.pending == "" && err != nil:
				t.Errorf("got %v, want it usable", err)
			case row.pending != "" && (err == nil || !strings.Contains(err.Error(), FileName+":3") || !strings.HasSuffix(err.Error(), "require a restart: "+row.pending)):
				t.Errorf("got %v, want an error at the key that names %s", err, row.pending)
			}
		})
	}
}
