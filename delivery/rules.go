package delivery

import (
	"context"
	"fmt"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/coord"
	"github.com/notifier/notifier/internal/request"
	"github.com/notifier/notifier/policy"
	"github.com/notifier/notifier/templates"
)

// extractRequestRules moves the settings for validating and rendering requests out of cfg. Clearing
// them in cfg ensures that no code reads outdated values after a reload.
func extractRequestRules(cfg *Config) *request.Rules {
	accounts := make(map[notifier.Channel]map[string]channels.Channel, len(cfg.Accounts))
	access := map[notifier.Channel]request.AccountAccess{}
	for ch, byName := range cfg.Accounts {
		accounts[ch] = make(map[string]channels.Channel, len(byName))
		for name, a := range byName {
			accounts[ch][name] = a.Channel
		}
		access[ch] = newAccountAccess(byName)
	}
	rules := &request.Rules{Policies: cfg.Policies, Templates: cfg.Templates, Kinds: cfg.Kinds, Accounts: accounts, Access: access, PublicURL: cfg.PublicURL}
	cfg.Policies, cfg.Templates, cfg.Kinds, cfg.Accounts, cfg.PublicURL = nil, nil, nil, nil, ""
	return rules
}

func newAccountAccess(accounts map[string]Account) request.AccountAccess {
	uses := make(map[string]request.AccountUse, len(accounts))
	for name, a := range accounts {
		uses[name] = request.AccountUse{Backup: a.Failover.To, Tenants: a.Tenants}
	}
	return request.NewAccountAccess(uses)
}

// Policies returns the policies that currently apply to new requests.
func (e *Engine) Policies() *policy.Set { return e.rules.Load().Policies }

// Adopt atomically replaces the policies and templates for new requests. Notifications that
// were already accepted keep their settings and content. If Adopt returns an error, the
// previous policies and templates stay active.
func (e *Engine) Adopt(ctx context.Context, policies *policy.Set, templates *templates.Set) error {
	e.reloadMu.Lock()
	defer e.reloadMu.Unlock()
	rules := *e.rules.Load()
	rules.Policies, rules.Templates = policies, templates
	if window := coord.LongestCapWindow(policies); e.cfg.SoleOwner && window > e.monitor.Retention.CapWindow() {
		// The new policies have a longer frequency cap window than the in-memory counts cover, so
		// load the older sends from the ledger.
		if err := e.monitor.LoadCaps(ctx, window); err != nil {
			return err
		}
	}
	return e.setRules(&rules)
}

// setRules activates the policies and templates in rules, after checking that the accounts and
// unsubscribe link settings they need are configured.
func (e *Engine) setRules(rules *request.Rules) error {
	for ch, byName := range rules.Accounts {
		for name := range byName {
			if key := (account.Key{Channel: ch, Name: name}); e.accounts()[key] == nil {
				return fmt.Errorf("account %s was not configured at startup", key)
			}
		}
	}
	if err := e.suppressions.CheckLinks(rules); err != nil {
		return err
	}
	e.stats.InitSeries(rules)
	e.monitor.Retention.Extend(rules.Policies)
	e.rules.Store(rules)
	return nil
}
