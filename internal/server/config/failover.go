package config

import (
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/request"
)

// backups maps the name of each account to that of its backup, or to "".
func (c Channel) backups() map[string]string {
	backupOf := make(map[string]string, len(c.Accounts))
	for name, a := range c.Accounts {
		backupOf[name] = a.Common.Failover.To
	}
	return backupOf
}

// access returns the rules for which tenants use which accounts.
func (c Channel) access() request.AccountAccess {
	uses := make(map[string]request.AccountUse, len(c.Accounts))
	for name, a := range c.Accounts {
		uses[name] = request.AccountUse{Backup: a.Common.Failover.To, Tenants: a.Common.Tenants}
	}
	return request.NewAccountAccess(uses)
}

// DefaultAccount returns the shared account that policies use if they name none, or "" if there is no such account.
func (c Channel) DefaultAccount() string { return c.access().Default("") }

// checkFailovers validates the failover setting of every account that has one.
func (c *checker) checkFailovers() {
	for _, ch := range c.Channels.All() {
		for _, name := range ch.AccountNames() {
			path := at("channels", string(ch.Kind.Channel()), name, "failover")
			if !c.doc.Has(path...) {
				continue
			}
			if err := account.CheckBackup(ch.Kind.Channel(), name, ch.backups()); err != nil {
				c.addError(appendPath(path, "to"), "%v", err)
			} else if err := ch.access().CheckBackup(name); err != nil && !c.skipsTenants(ch) {
				c.addError(appendPath(path, "to"), "%v", err)
			}
		}
	}
}

// keepBackups restores the backups of the running accounts, which the engine fixes at startup.
func (c *Channels) keepBackups(running *Channels) {
	for name, a := range c.Email {
		a.Failover = reloadedFailover(running.Email[name].Failover, a.Failover)
		c.Email[name] = a
	}
	for name, a := range c.SMS {
		a.Failover = reloadedFailover(running.SMS[name].Failover, a.Failover)
		c.SMS[name] = a
	}
}

// reloadedFailover applies force only if next names the running backup, so that a reload never
// diverts deliveries to another account than the file names.
func reloadedFailover(running, next channels.FailoverConfig) channels.FailoverConfig {
	return channels.FailoverConfig{To: running.To, Force: next.Force && next.To == running.To}
}
