package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const (
	localRelay = "channels: {email: {main: {smtp: 'smtp://127.0.0.1:2525', tls: none, from: a@example.com}}}\n"
	realRelay  = "channels: {email: {main: {smtp: 'smtp://mail.example.com', from: a@example.com}}}\n"
)

// loadEmailProject loads a project with one email type and the given files.
func loadEmailProject(t *testing.T, files map[string]string) *Project {
	t.Helper()
	files["policies/note.yaml"] = "order: claim_first\nchannels: [email]\n"
	files["templates/note/email.yaml"] = "subject: Note\ntext: Hello\n"
	return loadProject(t, Sources{File: filepath.Join(writeFiles(t, files), FileName), Required: true})
}

// rewrite replaces one of p's files, and reloads p.
func rewrite(t *testing.T, p *Project, name, text string) *Project {
	t.Helper()
	if err := os.WriteFile(filepath.Join(filepath.Dir(p.Source), name), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	next, _, err := p.Reload(testEnv)
	if err != nil {
		t.Fatal(err)
	}
	return next
}

// wantUnusable checks that p is unusable with an error that contains want, or usable if want is empty.
func wantUnusable(t *testing.T, p *Project, want string) {
	t.Helper()
	err := p.Unusable()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

func TestRequireAPIKey(t *testing.T) {
	t.Parallel()
	const (
		missing = `needs an API key; run "notifier keys new`
		webhook = "  webhook: {out: {secrets: {default: [whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSwTESTTESTTEST]}, allow_private: true%s}}\n"
	)
	withWebhook := func(settings string) string {
		return "channels:\n  email: {main: {smtp: 'smtp://localhost', tls: none, from: a@example.com}}\n" + strings.Replace(webhook, "%s", settings, 1)
	}
	key := apiKeys("a tenant: default, scopes: [send]")
	for name, tt := range map[string]struct {
		config, keysFile, variable string
		simulated                  bool
		want                       string
	}{
		"no key":                     {config: realRelay, want: missing},
		"local relay":                {config: localRelay, want: missing},
		"empty list in the file":     {config: realRelay, keysFile: "api_keys: []\n", want: KeysFileName + "; or"},
		"key in the configuration":   {config: key + realRelay},
		"key in the file":            {config: realRelay, keysFile: key},
		"variable":                   {config: realRelay, variable: "1\r"},
		"variable set to 0":          {config: realRelay, variable: "0", want: missing},
		"variable beyond loopback":   {config: "listen: {http: ':8080'}\n" + realRelay, variable: "1", want: "not a loopback address"},
		"simulated":                  {config: withWebhook(", endpoint: 'http://[::1]:2080'"), simulated: true},
		"simulated with real email":  {config: realRelay, simulated: true, want: missing},
		"simulated with real URLs":   {config: withWebhook(""), simulated: true, want: missing},
		"simulated with a far proxy": {config: withWebhook(", endpoint: 'https://127.0.0.1.example.com'"), simulated: true, want: missing},
		"simulated beyond loopback":  {config: "listen: {http: ':8080'}\n" + localRelay, simulated: true, want: "not a loopback address"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			files := map[string]string{FileName: tt.config}
			if tt.keysFile != "" {
				files[KeysFileName] = tt.keysFile
			}
			if tt.simulated {
				files["simulate.json"] = "{}"
			}
			p := loadEmailProject(t, files)
			p.RequireAPIKey(func(string) string { return tt.variable })
			wantUnusable(t, p, tt.want)
		})
	}
}

// A reload must not connect an open server to a real provider, but can always revoke the last key.
func TestReload_SimulatedProjectGetsRealAccount(t *testing.T) {
	t.Parallel()
	p := loadEmailProject(t, map[string]string{FileName: localRelay, "simulate.json": "{}"})
	p.RequireAPIKey(testEnv)
	p = rewrite(t, p, FileName, localRelay)
	wantUnusable(t, p, "")
	wantUnusable(t, rewrite(t, p, FileName, realRelay), "needs an API key")

	p = rewrite(t, p, KeysFileName, apiKeys("a tenant: default, scopes: [send]"))
	wantUnusable(t, p, "")
	p = rewrite(t, p, KeysFileName, "api_keys: []\n")
	wantUnusable(t, p, "")
	if len(p.APIKeys) > 0 {
		t.Errorf("got the keys %s, want none", describeKeys(p))
	}
}

// A first key that a failed reload applied ends the exemption, so a later reload can revoke that key.
func TestWithKeysOf_EndsKeylessMode(t *testing.T) {
	t.Parallel()
	p := loadEmailProject(t, map[string]string{FileName: localRelay, "simulate.json": "{}"})
	p.RequireAPIKey(testEnv)
	p, _ = p.WithKeysOf(rewrite(t, p, FileName, apiKeys("a tenant: default, scopes: [send]")+localRelay+"unknown: 1\n"))
	if p == nil {
		t.Fatal("the failed reload did not apply the first key")
	}
	wantUnusable(t, rewrite(t, p, FileName, realRelay), "")
}
