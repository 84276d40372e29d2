package dashboard

import (
	"slices"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/account/alarm"
	"github.com/notifier/notifier/internal/engine/status"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/text/phrase"
)

// accountStatus is a provider account with its problems.
type accountStatus struct {
	alarm.AccountView
	// HasOutage is true if the account is degraded or partly failing, or has a partial outage.
	HasOutage bool
	// PartialOutage is true if the account's state is working, but many of its requests fail.
	PartialOutage bool
	// DeferredRetries is nil unless retries wait.
	DeferredRetries *status.Problem
}

// Works reports whether the account sends normally.
func (a accountStatus) Works() bool { return a.State == alarm.AccountWorking && !a.PartialOutage }

func (a accountStatus) subject() status.Subject {
	return status.Subject{Account: account.Key{Channel: a.Channel, Name: a.Name}}
}

// isOutage reports whether p is an account that fails to send some or all of its messages.
func isOutage(p status.Problem) bool {
	return p.Kind == status.AccountDegraded || p.Kind == status.PartlyFailing
}

// listAccounts returns the accounts that the caller may see.
func (d *Dashboard) listAccounts(v *request, problems []status.Problem) (accounts []accountStatus) {
	index := status.NewIndex(problems)
	for _, view := range d.visibleAccounts(v) {
		a := accountStatus{AccountView: view}
		subject := a.subject()
		a.PartialOutage = a.State == alarm.AccountWorking && index.Has(status.PartialOutage, subject)
		a.HasOutage = a.PartialOutage || index.Has(status.AccountDegraded, subject) || index.Has(status.PartlyFailing, subject)
		a.DeferredRetries = index.Find(status.RetriesDeferred, subject)
		accounts = append(accounts, a)
	}
	return accounts
}

// visibleAccounts omits the accounts of other tenants and the text of providers' responses, unless the caller may read
// the metrics, which cover all tenants.
func (d *Dashboard) visibleAccounts(v *request) []alarm.AccountView {
	if v.who.May(calls.ReadMetrics) {
		return d.cfg.Engine.AccountViews()
	}
	accounts := slices.Clone(d.cfg.Engine.AccountViews())
	for i := range accounts {
		accounts[i].LastResponse = phrase.WithoutText(accounts[i].Channel, accounts[i].LastResponse)
	}
	access := d.cfg.Inspector.Rules().Access
	return slices.DeleteFunc(accounts, func(a alarm.AccountView) bool { return !access[a.Channel].Allows(v.who.Tenant, a.Name) })
}

// accountPage shows the state of one provider account.
type accountPage struct {
	Account     accountStatus
	PendingPath string
}

func accountID(a accountStatus) string { return a.subject().Account.String() }

func accountPath(a accountStatus) string { return link(accountsPath, "id", accountID(a)) }

func (d *Dashboard) showAccount(v *request) (result, error) {
	accounts := d.listAccounts(v, d.awaitProblems(v))
	i := slices.IndexFunc(accounts, func(a accountStatus) bool { return accountID(a) == v.URL.Query().Get("id") })
	if i < 0 {
		return result{}, &notifier.Error{Code: notifier.CodeNotFound, Message: "This node has no such account. The overview lists its accounts."}
	}
	a := accounts[i]
	pending := link(searchPath, "channel", string(a.Channel), "account", a.Name, "state", string(notifier.StatePending))
	return result{page: "account", title: accountID(a), body: &accountPage{Account: a, PendingPath: pending}}, nil
}
