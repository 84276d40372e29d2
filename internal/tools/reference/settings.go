package main

import (
	"io/fs"
	"slices"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/expo"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/storage/postgres"
)

func settingsPage(fs.FS) (*page, error) {
	fields, err := fileFields("config")
	if err != nil {
		return nil, err
	}
	defaults, err := serverDefaults()
	if err != nil {
		return nil, err
	}
	if err := fields.setDefaults(defaults); err != nil {
		return nil, err
	}
	keysDoc, keys := fields.cut("api_keys")
	tenantsDoc, tenants := fields.cut("tenants")
	_, accounts := fields.cut("channels")

	p := newPage("settings.md", "Settings", "internal/tools/schema/config.go")
	p.text("These are the fields of `notifier.yaml`. [Configuration](configuration.md) shows how to write and reload it. " +
		"A field is a string unless its type is shown, and a boolean is `false` unless you set it. " +
		"`notifier init -schemas DIR` writes the fields of all files as JSON Schemas for your editor.")
	p.fieldSection(2, "Server", "A change needs a restart, unless its description says otherwise.", fields.withoutGroups())
	p.fieldSection(2, "API keys", keysDoc, keys)
	p.fieldSection(2, "Tenants", tenantsDoc, tenants)
	return p, p.accountSections(accounts)
}

// accountSections adds the fields that the accounts of all channels have, and then those of each channel.
func (p *page) accountSections(fields fieldList) error {
	all := notifier.AllChannels()
	byChannel := map[notifier.Channel]fieldList{}
	for _, channel := range all {
		group := "channels." + string(channel)
		_, own := fields.cut(group)
		byChannel[channel] = own.trimmed(group + ".NAME.")
	}
	shared := byChannel[all[0]]
	for _, channel := range all {
		shared, _ = shared.splitShared(byChannel[channel])
	}
	if err := shared.setDefaults(accountDefaults()); err != nil {
		return err
	}
	p.fieldSection(2, "Accounts", "An account is defined under `channels.CHANNEL.NAME`, with these fields and those of its channel. "+
		"A reload adds and changes accounts, but removing one needs a restart.", shared)
	for _, channel := range all {
		_, own := byChannel[channel].splitShared(shared)
		p.fieldSection(3, code(string(channel)), "", own)
	}
	return nil
}

func serverDefaults() (map[string]string, error) {
	// No file has an empty name, so Read returns the defaults.
	c, _, err := config.Read("", false, func(string) string { return "" })
	if err != nil {
		return nil, err
	}
	return map[string]string{
		"listen.http":       code(c.Listen.HTTP),
		"ledger":            code(c.Ledger),
		"claims":            code(c.Claims),
		"policies":          code(c.PoliciesDir),
		"templates":         code(c.TemplatesDir),
		"log.level":         code(c.Log.Level),
		"log.format":        code(c.Log.Format),
		"retention.records": defaultValue(postgres.DefaultRetention) + " with Postgres, " + limitValue(c.RecordsKept) + " with SQLite",
	}, nil
}

func accountDefaults() map[string]string {
	var unset channels.AccountConfig
	after, probe := unset.Breaker.Terms()
	all := (&config.Channels{Expo: map[string]expo.Config{"main": {}}}).All()
	expoAccount := all[slices.IndexFunc(all, func(c config.Channel) bool { return len(c.Accounts) > 0 })].Accounts["main"]
	return map[string]string{
		"max_in_flight":  defaultValue(delivery.DefaultMaxInFlight),
		"max_per_second": limitValue(expoAccount.Common.PerSecond()) + " for `expo`, otherwise " + limitValue(unset.PerSecond()),
		"retry_budget":   defaultValue(unset.Budget()),
		"breaker.after":  defaultValue(after),
		"breaker.probe":  defaultValue(probe),
	}
}
