package cli

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/api"
	"github.com/notifier/notifier/internal/server/config"
)

// keyPrefix begins every key that is made here, so that people and programs that
// look for secrets know one when they see it.
const keyPrefix = "ntk_"

// madeKey is a new API key as "keys new -json" prints it.
type madeKey struct {
	// Key is the secret. It is kept nowhere.
	Key string `json:"key"`
	// APIKey is the item for api_keys, and Line the same as it is written there.
	APIKey keyItem `json:"api_key"`
	Line   string  `json:"line"`
}

// keyItem is an api.Key by the names that notifier.yaml has for it.
type keyItem struct {
	Name       string      `json:"name"`
	Tenant     string      `json:"tenant"`
	Scopes     []api.Scope `json:"scopes"`
	Types      []string    `json:"types,omitempty"`
	TenantOnly bool        `json:"tenant_only,omitempty"`
	SHA256     string      `json:"sha256"`
}

// keys makes an API key. It prints the line for the configuration and does not
// write it: the file may be under version control, or made by a program.
func (c command) keys(_ context.Context, p *process, args []string) error {
	f := c.flags()
	var item keyItem
	f.StringVar(&item.Name, "name", "", "unique `name` of the API key, usually the calling service, such as orders")
	f.StringVar(&item.Tenant, "tenant", "", "`tenant` that owns the API key; other tenants cannot see its notifications")
	f.Func("scopes", "comma-separated `scopes` to grant: send, read, operate, events, metrics", func(s string) error {
		for _, scope := range words(s) {
			item.Scopes = append(item.Scopes, api.Scope(scope))
		}
		return nil
	})
	f.Func("types", "comma-separated `patterns` of the allowed message types, such as 'order_*' (default: all)", func(s string) error {
		item.Types = append(item.Types, words(s)...)
		return nil
	})
	f.BoolVar(&item.TenantOnly, "tenant-only", false, "confine the operate scope to the tenant's own pauses")
	file := f.String("config", configName, "configuration `FILE` to check for duplicate key names; it is not modified")
	asJSON := f.Bool("json", false, "print the API key and its configuration entry as JSON")
	got, err := c.parse(f, args, "new")
	if err != nil {
		return err
	}
	if got[0] != "new" {
		return wrongUsage(`keys: unknown subcommand %q; use "notifier keys new" to create an API key`, got[0])
	}
	cfg, _, err := config.Read(*file, wasSet(f, "config"), p.getenv)
	if err != nil {
		return err
	}
	secret := keyPrefix + rand.Text()
	sum := sha256.Sum256([]byte(secret))
	item.SHA256 = hex.EncodeToString(sum[:])
	if err := item.check(cfg.APIKeys); err != nil {
		return err
	}
	made := madeKey{Key: secret, APIKey: item, Line: item.line()}
	if *asJSON {
		return printJSON(p.stdout, made)
	}
	fmt.Fprintf(p.stdout, keyText, made.Key, *file, made.Line)
	if len(cfg.APIKeys) == 0 {
		fmt.Fprint(p.stdout, "This is the first API key, so add \"api_keys:\" above the entry. All callers will then need an API key.\n")
	}
	return nil
}

const keyText = `Store this API key securely. It will not be shown again:

  %s

Add this entry under api_keys in %s, then reload the server with SIGHUP:

  %s

Callers send "Authorization: Bearer KEY"; notifier commands read the key from NOTIFIER_API_KEY.
To rotate a key, add a new one under a different name, update the callers, then remove the old entry.
`

// words are what stands between commas.
func words(s string) []string {
	var all []string
	for word := range strings.SplitSeq(s, ",") {
		all = append(all, strings.TrimSpace(word))
	}
	return all
}

// check says what "notifier check" would say of the line, in the words of the flags.
func (k *keyItem) check(others []api.Key) error {
	var wrong []string
	for _, err := range (api.Key{Name: k.Name, Tenant: k.Tenant, Scopes: k.Scopes, Types: k.Types, SHA256: k.SHA256}).Problems() {
		if e, ok := errors.AsType[*notifier.Error](err); ok {
			field, _, _ := strings.Cut(e.Field, "[")
			wrong = append(wrong, "-"+field+": "+e.Message)
		}
	}
	if slices.ContainsFunc(others, func(o api.Key) bool { return o.Name == k.Name && k.Name != "" }) {
		wrong = append(wrong, fmt.Sprintf("-name: an API key named %q already exists; choose another name", k.Name))
	}
	for _, s := range slices.Concat([]string{k.Name, k.Tenant}, k.Types) {
		if config.IsReference(s) {
			wrong = append(wrong, fmt.Sprintf("%q would be expanded as a file or environment variable reference; choose a value without file: or ${…}", s))
		}
	}
	if len(wrong) > 0 {
		return wrongUsage("keys: %s", strings.Join(wrong, "; "))
	}
	return nil
}

// line is the item as it is written into a list.
func (k *keyItem) line() string {
	scopes := make([]string, len(k.Scopes))
	for i, s := range k.Scopes {
		scopes[i] = string(s)
	}
	line := fmt.Sprintf("- {name: %s, tenant: %s, scopes: [%s]", yamlText(k.Name), yamlText(k.Tenant), strings.Join(scopes, ", "))
	if len(k.Types) > 0 {
		types := make([]string, len(k.Types))
		for i, t := range k.Types {
			types[i] = yamlText(t)
		}
		line += ", types: [" + strings.Join(types, ", ") + "]"
	}
	if k.TenantOnly {
		line += ", tenant_only: true"
	}
	return line + fmt.Sprintf(", sha256: %q}", k.SHA256) // a hash without letters would be a number
}

var (
	plainText = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_-]*$`)
	// notText are the plain words that some reader of YAML takes for something else.
	notText = regexp.MustCompile(`^(?i:true|false|yes|no|on|off|y|n|null)$`)
)

// yamlText is a text as it is written in YAML: as it is where that is safe, or else
// in the quotes of JSON, which YAML reads too.
func yamlText(s string) string {
	if plainText.MatchString(s) && !notText.MatchString(s) {
		return s
	}
	quoted, err := json.Marshal(s)
	if err != nil {
		return fmt.Sprintf("%q", s) // a string always has a form in JSON
	}
	return string(quoted)
}
