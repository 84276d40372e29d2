package config

import (
	"slices"
	"strings"

	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/text/strictyaml"
)

// confineOperators applies the default of tenant_only, which is true outside the tenant default. It changes nothing
// unless that tenant has an unrestricted operator, because nobody else could then end the pause after a restore.
func (c *Settings) confineOperators() {
	isOwner := func(k calls.Key) bool { return k.Tenant == calls.DefaultTenant && k.CanEndAnyPause() }
	if !slices.ContainsFunc(c.APIKeys, isOwner) {
		return
	}
	for i, k := range c.APIKeys {
		isOtherOperator := k.Tenant != calls.DefaultTenant && slices.Contains(k.Scopes, calls.ScopeOperate)
		if isOtherOperator && !c.doc.Has("api_keys", i, "tenant_only") {
			c.APIKeys[i].TenantOnly = true
		}
	}
}

// isAPIKeyError reports whether a problem of the configuration file is an error in api_keys. A message starts with the
// path of its field, unless the list itself appears twice.
func isAPIKeyError(p strictyaml.Problem) bool {
	isAboutKeys := strings.HasPrefix(p.Message, "api_keys") || strings.HasPrefix(p.Message, `duplicate field "api_keys"`)
	return isAboutKeys && !p.Warning
}
