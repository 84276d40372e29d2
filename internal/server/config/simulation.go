package config

import (
	"maps"
	"slices"

	"github.com/notifier/notifier/channels/simulate"
)

// Simulation is what "notifier dev" gives a project instead of its own providers, stores and ports.
type Simulation struct {
	Providers *simulate.Server
	// Address is the loopback host and port of the server.
	Address string
	// LedgerFile is the absolute path of a SQLite file.
	LedgerFile string
}

// simulate replaces the decoded file before its references are resolved. It starts from the defaults and copies only the
// settings that cannot lead off this machine, so a new setting has no effect here until it is listed.
func (c *Settings) simulate(e *expander) {
	own, s := c.File, c.simulation
	c.File = defaultFile()
	c.Listen.HTTP = s.Address
	c.PublicURL = "http://" + s.Address
	c.Ledger = "sqlite:" + s.LedgerFile
	c.Watch = true
	c.PoliciesDir = own.PoliciesDir
	c.TemplatesDir = own.TemplatesDir
	c.APIKeys = own.APIKeys
	c.Channels = own.Channels.simulated(s.Providers)
	c.Tenants = map[string]Tenant{}
	for name, t := range own.Tenants {
		c.Tenants[name] = Tenant{MaxPerSecond: t.MaxPerSecond, Events: e.localEvents(t.Events, at("tenants", name, "events"))}
	}
}

// localEvents keeps an event feed, and its webhook only if that is on loopback. The secret of such a webhook is the only
// one that a simulation reads, because the application verifies events with it.
func (e *expander) localEvents(own *Events, path []any) *Events {
	switch {
	case own == nil:
		return nil
	case !own.hasWebhook() || !isLoopbackURL(e.expandString(own.URL, appendPath(path, "url"))):
		return &Events{}
	case e.expandString(own.Secret, appendPath(path, "secret")) == placeholder:
		return &Events{}
	}
	return &Events{URL: own.URL, Secret: own.Secret, AllowPrivate: true}
}

// checkSimulation validates the settings that simulate has kept or created.
func (c *checker) checkSimulation() {
	c.checkPublicURL()
	c.checkStores()
	c.checkAccounts()
	c.checkFailovers()
	c.checkAPIKeys()
	c.checkTenants()
	for _, name := range slices.Sorted(maps.Keys(c.Tenants)) {
		if path := at("tenants", name, "events"); c.doc.Has(appendPath(path, "url")...) && !c.Tenants[name].Events.hasWebhook() {
			c.addWarning(path, "events are not posted, because that needs a loopback url and its secret; GET /v1/events lists them")
		}
	}
}
