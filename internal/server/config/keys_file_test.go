package config

import (
	"os"
	"path/filepath"
	"testing"
)

func TestKeysFile_Errors(t *testing.T) {
	t.Parallel()
	own := apiKeys("a tenant: default, scopes: [send]")
	for name, tt := range map[string]struct{ file, want string }{
		"comments only":      {"# none\n", ""},
		"Windows text":       {"\ufeffapi_keys: []\r\n", ""},
		"unknown scope":      {apiKeys("b tenant: default, scopes: [all]"), `api_keys.yaml:2: api_keys[0].scopes[0]: unknown scope "all"`},
		"empty types":        {apiKeys("b tenant: default, scopes: [send], types: []"), "api_keys.yaml:2: api_keys[0].types: has no entries"},
		"unset variable":     {apiKeys("b tenant: '${UNSET}', scopes: [send]"), "api_keys.yaml:2: api_keys[0].tenant: the environment variable UNSET"},
		"name in both files": {own, "api_keys.yaml:2: api_keys[0]."},
		"other setting":      {"only: [a@example.com]\n", `api_keys.yaml:1: unknown field "only"`},
		"bare list":          {"- {name: b}\n", "api_keys.yaml:1: "},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			wantUnusable(t, loadEmailProject(t, map[string]string{FileName: own + realRelay, KeysFileName: tt.file}), tt.want)
		})
	}
}

func TestKeysFile_ConfinesOperators(t *testing.T) {
	t.Parallel()
	p := loadEmailProject(t, map[string]string{
		FileName:     apiKeys("a tenant: shop, scopes: [operate]", "b tenant: default, scopes: [operate]") + realRelay,
		KeysFileName: apiKeys("c tenant: shop, scopes: [operate], tenant_only: false", "d tenant: shop, scopes: [operate]"),
	})
	for i, want := range []bool{true, false, false, true} {
		if k := p.APIKeys[i]; k.TenantOnly != want {
			t.Errorf("key %s: got tenant_only %t, want %t", k.Name, k.TenantOnly, want)
		}
	}
}

func TestKeysFile_FailedReload(t *testing.T) {
	t.Parallel()
	const a, b, c = "a tenant: default, scopes: [send]", "b tenant: default, scopes: [send]", "c tenant: default, scopes: [send]"
	p := loadEmailProject(t, map[string]string{FileName: apiKeys(a) + realRelay, KeysFileName: apiKeys(b, c)})
	if next, _ := p.WithKeysOf(rewrite(t, p, KeysFileName, "api_keys: [{name: b")); next != nil {
		t.Errorf("a damaged file left the keys %s, want no change", describeKeys(next))
	}
	if err := os.Remove(filepath.Join(p.TemplatesDir, "note/email.yaml")); err != nil {
		t.Fatal(err)
	}
	next, _ := p.WithKeysOf(rewrite(t, p, KeysFileName, apiKeys(c)))
	if want := "a default [send] [], c default [send] []"; next == nil || describeKeys(next) != want {
		t.Errorf("an error elsewhere kept a removed key: got %v, want %s", next, want)
	}
}

func TestKeysFile_IsWatchedWhileMissing(t *testing.T) {
	t.Parallel()
	p := loadEmailProject(t, map[string]string{FileName: realRelay})
	w := NewWatcher(p)
	rewrite(t, p, KeysFileName, apiKeys("a tenant: default, scopes: [send]"))
	if w.Poll(); !w.Poll() {
		t.Error("the watcher missed the new file")
	}
}
