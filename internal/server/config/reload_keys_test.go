package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// startWithKeys loads a project with the types note and memo, and then breaks one of its templates.
func startWithKeys(t *testing.T, keys string) *Project {
	t.Helper()
	const policy = "order: claim_first\ndedupe_window: 48h\nchannels: [{channel: webhook}]\n"
	dir := writeFiles(t, map[string]string{FileName: keys + anAccount,
		"policies/note.yaml": policy, "templates/note/webhook.yaml": "body: {}\n",
		"policies/memo.yaml": policy, "templates/memo/webhook.yaml": "body: {}\n"})
	p := loadProject(t, Sources{File: filepath.Join(dir, FileName), Required: true})
	if err := p.Unusable(); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "templates/note/webhook.yaml"), []byte("bodi: {}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return p
}

// failReload reloads p from a configuration that must fail, and returns the result of WithKeysOf.
func failReload(t *testing.T, p *Project, config string) (next *Project, waiting []string) {
	t.Helper()
	if err := os.WriteFile(p.Source, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	failed, _, err := p.Reload(testEnv)
	if err != nil || failed.Unusable() == nil {
		t.Fatalf("got %v, want an unusable project", err)
	}
	return p.WithKeysOf(failed)
}

func describeKeys(p *Project) string {
	var keys []string
	for _, k := range p.APIKeys {
		keys = append(keys, fmt.Sprint(k.Name, " ", k.Tenant, " ", k.Scopes, k.Types))
	}
	return strings.Join(keys, ", ")
}

func TestWithKeysOf(t *testing.T) {
	t.Parallel()
	const a, b = "a tenant: shop, scopes: [send, read]", "b tenant: shop, scopes: [send]"
	for name, tt := range map[string]struct{ before, after, want, waiting string }{
		"key removed":            {apiKeys(a, b), apiKeys(b), "b shop [send] []", ""},
		"key replaced":           {apiKeys(a), apiKeys(b), "b shop [send] []", ""},
		"error in the same file": {apiKeys(a, b), apiKeys(b) + "listn: {}\n", "b shop [send] []", ""},
		"first key":              {"", apiKeys("c tenant: default, scopes: [send]"), "c default [send] []", ""},
		"types narrowed":         {apiKeys(b + ", types: [note, memo, gone]"), apiKeys(b + ", types: [note, gone]"), "b shop [send] [note gone]", ""},
		"type renamed":           {apiKeys(b + ", types: [note]"), apiKeys(b + ", types: [news]"), "b shop [send] [note]", "b"},
		"moved to a new tenant":  {apiKeys(a), apiKeys("a tenant: blog, scopes: [send, operate]"), "a shop [send] []", "a"},
		"new tenant":             {apiKeys(a, b), apiKeys(b, "c tenant: blog, scopes: [send]"), "b shop [send] []", "c"},
		"only a new tenant":      {apiKeys(a), apiKeys("c tenant: blog, scopes: [send]"), "", "c"},
		"retries too late":       {apiKeys(a), apiKeys(a, b+", repeats_within: 72h"), "a shop [send read] []", "b"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			next, waiting := failReload(t, startWithKeys(t, tt.before), tt.after+anAccount)
			if next == nil {
				t.Fatal("the list was not applied")
			}
			if got := describeKeys(next); got != tt.want || strings.Join(waiting, " ") != tt.waiting {
				t.Errorf("got %q with %q waiting, want %q with %q", got, waiting, tt.want, tt.waiting)
			}
		})
	}
}

func TestWithKeysOf_IgnoresADamagedList(t *testing.T) {
	t.Parallel()
	keys := apiKeys("a tenant: shop, scopes: [send], types: [note]", "b tenant: shop, scopes: [send]")
	replace := func(old, with string) string { return strings.Replace(keys, old, with, 1) + anAccount }
	for name, config := range map[string]string{
		"empty file":         "",
		"no list":            anAccount,
		"empty list":         "api_keys: []\n" + anAccount,
		"file cut off":       keys[:strings.Index(keys, "  - {name: b")],
		"misspelled list":    replace("api_keys:", "api_key:"),
		"list twice":         keys + keys + anAccount,
		"misspelled field":   replace("types:", "typs:"),
		"wrong type":         replace("[send]", "send"),
		"types without list": replace("[note]", ""),
		"types emptied":      replace("[note]", "[]"),
		"unknown scope":      replace("[send]", "[sned]"),
		"missing file":       replace(`sha256: "`, `sha256: "file:`),
		"invalid YAML":       replace("{name: a", "{name: [a"),
	} {
		if next, _ := failReload(t, startWithKeys(t, keys), config); next != nil {
			t.Errorf("%s: got the keys %q, want no change", name, describeKeys(next))
		}
	}
}

func TestWithKeysOf_ConfinesAWaitingKey(t *testing.T) {
	t.Parallel()
	p := startWithKeys(t, apiKeys("a tenant: shop, scopes: [operate]"))
	next, waiting := failReload(t, p, apiKeys("a tenant: blog, scopes: [operate], tenant_only: true")+anAccount)
	if next == nil || len(waiting) != 1 || !next.APIKeys[0].TenantOnly {
		t.Errorf("got %+v with %q waiting, want the key to wait, confined", next, waiting)
	}
}

// The server stays open, so the log must not report the list as applied.
func TestWithKeysOf_FirstKeyWaits(t *testing.T) {
	t.Parallel()
	next, waiting := failReload(t, startWithKeys(t, ""), apiKeys("a tenant: shop, scopes: [send]")+anAccount)
	if next != nil || strings.Join(waiting, " ") != "a" {
		t.Errorf("got applied %t with %q waiting, want no change with a waiting", next != nil, waiting)
	}
}

// The error names api_keys, although the list is intact.
func TestWithKeysOf_NewTenantThatNeedsARestart(t *testing.T) {
	t.Parallel()
	const kept = "b tenant: shop, scopes: [send]"
	p := startWithKeys(t, apiKeys("a tenant: shop, scopes: [send]", kept))
	if err := os.WriteFile(filepath.Join(p.TemplatesDir, "note/webhook.yaml"), []byte("body: {}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	next, _ := failReload(t, p, apiKeys(kept, "c tenant: blog, scopes: [send]")+anAccount+"tenants: {blog: {max_per_second: 1}}\n")
	if next == nil || describeKeys(next) != "b shop [send] []" {
		t.Errorf("got %+v, want only the key b", next)
	}
}

func TestWithKeysOf_RestoresATenantsLastKey(t *testing.T) {
	t.Parallel()
	const shop, blog = "a tenant: shop, scopes: [send]", "b tenant: blog, scopes: [send]"
	p, _ := failReload(t, startWithKeys(t, apiKeys(shop, blog)), apiKeys(shop)+anAccount)
	p, _ = failReload(t, p, apiKeys(shop, blog)+anAccount)
	if got, want := describeKeys(p), "a shop [send] [], b blog [send] []"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
