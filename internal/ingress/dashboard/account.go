package dashboard

import (
	"slices"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account/alarm"
)

// accountPage shows the state of one provider account.
type accountPage struct {
	alarm.AccountView
	PendingPath string
}

func accountID(a alarm.AccountView) string { return string(a.Channel) + "." + a.Name }

func accountPath(a alarm.AccountView) string { return link(accountsPath, "id", accountID(a)) }

func (d *Dashboard) showAccount(v *request) (result, error) {
	problems, _ := d.statusProblems(v) // the overview reports the error
	accounts := markPartlyDown(d.visibleAccounts(v), problems)
	i := slices.IndexFunc(accounts, func(a alarm.AccountView) bool { return accountID(a) == v.URL.Query().Get("id") })
	if i < 0 {
		return result{}, &notifier.Error{Code: notifier.CodeNotFound, Message: "This node has no such account. The overview lists its accounts."}
	}
	a := accounts[i]
	pending := link(searchPath, "channel", string(a.Channel), "account", a.Name, "state", string(notifier.StatePending))
	body := &accountPage{AccountView: a, PendingPath: pending}
	return result{page: "account", title: accountID(a), body: body}, nil
}
