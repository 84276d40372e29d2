package config

import (
	"slices"
	"strings"

	"github.com/notifier/notifier/internal/text/strictyaml"
)

// ConfinedTenants returns a note for each shared account that some tenants' requests cannot name. That is usually
// intended, so it is not a warning.
func (p *Project) ConfinedTenants() (notes []strictyaml.Problem) {
	for _, ch := range p.Channels.All() {
		access := ch.access()
		for _, name := range ch.AccountNames() {
			if ch.Accounts[name].Common.Tenants != nil || p.skipsTenants(ch) {
				continue
			}
			confined := slices.DeleteFunc(access.Owners(), func(tenant string) bool { return access.MayName(tenant, name) })
			if len(confined) == 0 {
				continue
			}
			path := at("channels", string(ch.Kind.Channel()), name)
			notes = append(notes, p.doc.Warning(path, "%s: these tenants have their own accounts, so their requests cannot name this one: %s",
				strictyaml.Path(path...), strings.Join(confined, ", ")))
		}
	}
	return notes
}
