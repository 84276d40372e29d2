package cli

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/text/phrase"
)

// listedKey is an element of the output of "keys list -json".
type listedKey struct {
	Name   string        `json:"name"`
	Tenant string        `json:"tenant"`
	Scopes []calls.Scope `json:"scopes"`
	Types  []string      `json:"types,omitempty"`
	// Active reports whether the server has the key, and is nil if no server responded.
	Active   *bool     `json:"active,omitempty"`
	LastUsed time.Time `json:"last_used_at,omitzero"`
}

func (k *listedKey) describeUse() string {
	switch {
	case k.Active == nil:
		return "unknown"
	case !*k.Active:
		return "not on the server"
	case k.LastUsed.IsZero():
		return "never"
	}
	return k.LastUsed.UTC().Format("2006-01-02T15:04Z")
}

// listKeys prints this host's API keys and, if a server responds, their last use.
func listKeys(ctx context.Context, p *process, configFile, server string, asJSON bool) error {
	cfg, err := config.ReadKeys(configFile, p.getenv)
	if err != nil {
		return err
	}
	uses, err := readKeyUses(ctx, p, server)
	if err != nil {
		fmt.Fprintf(p.stderr, "warning: the last use is unknown: %s\n", errorLine(err))
	}
	keys := []listedKey{}
	for _, k := range cfg.APIKeys {
		listed := listedKey{Name: k.Name, Tenant: k.Tenant, Scopes: k.Scopes, Types: k.Types}
		i := slices.IndexFunc(uses, func(u calls.KeyUse) bool { return u.Name == k.Name })
		if err == nil {
			listed.Active = new(i >= 0)
		}
		if i >= 0 {
			listed.LastUsed = uses[i].LastUsed
			uses = slices.Delete(uses, i, i+1)
		}
		keys = append(keys, listed)
	}
	for _, u := range uses {
		fmt.Fprintf(p.stderr, "warning: the server also accepts the API key %q, which this host's files do not list\n", u.Name)
	}
	if asJSON {
		return printJSON(p.stdout, keys)
	}
	w := tabwriter.NewWriter(p.stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "NAME\tTENANT\tSCOPES\tTYPES\tLAST USED")
	for _, k := range keys {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", phrase.Printable(k.Name), phrase.Printable(k.Tenant),
			strings.Join(phrase.Strings(k.Scopes), ","), cmp.Or(strings.Join(k.Types, ","), "*"), k.describeUse())
	}
	return w.Flush()
}

func readKeyUses(ctx context.Context, p *process, server string) ([]calls.KeyUse, error) {
	cl, err := newClient(server, p)
	if err != nil {
		return nil, err
	}
	a, err := cl.call(ctx, http.MethodGet, "/v1/keys", nil, nil, 0)
	if err != nil {
		return nil, err
	}
	var page struct {
		Keys []calls.KeyUse `json:"keys"`
	}
	if err := json.Unmarshal(a.Body, &page); err != nil {
		return nil, fmt.Errorf("the response is not a list of API keys: %w", err)
	}
	return page.Keys, nil
}
