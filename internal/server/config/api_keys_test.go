package config

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// apiKeys returns an api_keys list. Each entry is a name, which is also the secret, followed by the other fields.
func apiKeys(entries ...string) string {
	text := "api_keys:\n"
	for _, entry := range entries {
		name, fields, _ := strings.Cut(entry, " ")
		text += fmt.Sprintf("  - {name: %s, %s, sha256: \"%x\"}\n", name, fields, sha256.Sum256([]byte(name)))
	}
	return text
}

func TestTenantOnly_Default(t *testing.T) {
	t.Parallel()
	const owner, customer = "tenant: default, scopes: [operate]", "tenant: acme, scopes: [operate]"
	for name, tt := range map[string]struct {
		first, second string
		confined      bool
	}{
		"customer beside an owner":     {owner, customer, true},
		"owner of all types":           {owner + ", types: ['*']", customer, true},
		"set to false":                 {owner, customer + ", tenant_only: false", false},
		"second operator of default":   {owner, owner, false},
		"default only sends":           {"tenant: default, scopes: [send]", customer, false},
		"owner is restricted by types": {owner + ", types: [note]", customer, false},
		"owner is confined":            {owner + ", tenant_only: true", customer, false},
		"only named tenants":           {"tenant: shop, scopes: [operate]", customer, false},
	} {
		dir := writeFiles(t, map[string]string{FileName: apiKeys("a "+tt.first, "b "+tt.second)})
		c, problems, err := Read(filepath.Join(dir, FileName), true, testEnv)
		if err != nil || len(problems) > 0 {
			t.Fatalf("%s: %v, %v", name, problems, err)
		}
		if got := c.APIKeys[1].TenantOnly; got != tt.confined {
			t.Errorf("%s: got tenant_only %t, want %t", name, got, tt.confined)
		}
	}
}
