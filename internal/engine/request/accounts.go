package request

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/policy"
)

// DefaultTenant is the tenant that stands for the installation itself.
const DefaultTenant = "default"

// AccountUse holds the settings that determine who sends through an account.
type AccountUse struct {
	// Backup is the name of the account's backup, or "".
	Backup string
	// Tenants lists the tenants that may use the account. It is nil for a shared account.
	Tenants *[]string
}

// AccountAccess determines which of a channel's accounts a tenant may use, and which one is its default. The zero
// value restricts no account and has no default.
type AccountAccess struct {
	accounts map[string]AccountUse
	isBackup map[string]bool
	// shared and own hold the sorted candidates for the default account: the shared ones, and each tenant's.
	shared []string
	own    map[string][]string
}

// NewAccountAccess returns the access rules for a channel's accounts, by name.
//
// A backup is not a default. The exception is a shared account that backs up only restricted ones, if there is no other
// candidate. Otherwise, a tenant's account that fails over to the shared default would leave the other tenants without one.
func NewAccountAccess(accounts map[string]AccountUse) AccountAccess {
	isBackup, backsUpShared := map[string]bool{}, map[string]bool{}
	for name, use := range accounts {
		if use.Backup != name {
			isBackup[use.Backup], backsUpShared[use.Backup] = true, backsUpShared[use.Backup] || use.Tenants == nil
		}
	}
	a := AccountAccess{accounts: accounts, isBackup: isBackup, own: map[string][]string{}}
	var spare []string
	for _, name := range slices.Sorted(maps.Keys(accounts)) {
		switch tenants := accounts[name].Tenants; {
		case tenants == nil && !isBackup[name]:
			a.shared = append(a.shared, name)
		case tenants == nil && !backsUpShared[name]:
			spare = append(spare, name)
		case tenants != nil && !isBackup[name]:
			for _, tenant := range *tenants {
				a.own[tenant] = appendIfMissing(a.own[tenant], name)
			}
		}
	}
	if a.shared == nil {
		a.shared = spare
	}
	return a
}

// Allows reports whether the account's settings permit the tenant to use it.
func (a AccountAccess) Allows(tenant, account string) bool {
	tenants := a.accounts[account].Tenants
	return tenants == nil || slices.Contains(*tenants, tenant)
}

// MayName reports whether the tenant's requests may name the account. A customer with its own accounts may name only
// those, or it could send from the operator's address.
func (a AccountAccess) MayName(tenant, account string) bool {
	if tenant == DefaultTenant || a.own[tenant] == nil {
		return a.Allows(tenant, account)
	}
	tenants := a.accounts[account].Tenants
	return tenants != nil && slices.Contains(*tenants, tenant)
}

// mayNameAccount reports whether a request for p's type may have the address a. It may always repeat an account of p.
func (r *Rules) mayNameAccount(p *policy.Policy, tenant string, a *addressEntry) bool {
	return a.Account == "" || r.Access[a.channel].MayName(tenant, a.Account) || namesAccount(p, a.channel, a.Account)
}

func namesAccount(p *policy.Policy, ch notifier.Channel, account string) bool {
	return slices.ContainsFunc(p.Channels, func(c policy.Channel) bool { return c.Channel == ch && c.Account == account })
}

// BelongsToSite reports whether the account is the installation's own rather than a customer's.
func (a AccountAccess) BelongsToSite(account string) bool { return a.Allows(DefaultTenant, account) }

// Candidates returns the accounts that qualify as a tenant's default: its own or else the shared ones. The tenant ""
// stands for all tenants that have none of their own.
func (a AccountAccess) Candidates(tenant string) []string {
	if own := a.own[tenant]; own != nil {
		return own
	}
	return a.shared
}

// Default returns the account that a tenant uses if nothing names one, or "" unless there is exactly one candidate.
func (a AccountAccess) Default(tenant string) string {
	if names := a.Candidates(tenant); len(names) == 1 {
		return names[0]
	}
	return ""
}

// Owners returns the tenants that have candidates of their own, sorted.
func (a AccountAccess) Owners() []string { return slices.Sorted(maps.Keys(a.own)) }

// Backup returns the name of an account's backup, or "".
func (a AccountAccess) Backup(account string) string { return a.accounts[account].Backup }

// CheckBackup returns an error if a tenant of the account primary may not use its backup.
func (a AccountAccess) CheckBackup(primary string) error {
	use := a.accounts[primary]
	if use.Tenants == nil {
		if a.accounts[use.Backup].Tenants != nil {
			return fmt.Errorf("account %q is restricted to some tenants, but %q is shared: remove its tenants or choose a shared backup", use.Backup, primary)
		}
		return nil
	}
	excluded := slices.DeleteFunc(slices.Clone(*use.Tenants), func(tenant string) bool { return a.Allows(tenant, use.Backup) })
	if len(excluded) > 0 {
		return fmt.Errorf("account %q excludes some tenants of %q: add %s to its tenants", use.Backup, primary, strings.Join(excluded, ", "))
	}
	return nil
}

// HasOwnMessages is false for a backup that is no tenant's default, and that no policy names.
func (r *Rules) HasOwnMessages(ch notifier.Channel, account string) bool {
	if access := r.Access[ch]; !access.isBackup[account] || access.Default("") == account {
		return true
	}
	return slices.ContainsFunc(r.Policies.Types(), func(typ string) bool { return namesAccount(r.Policies.Policy(typ), ch, account) })
}
