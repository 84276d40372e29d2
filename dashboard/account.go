package dashboard

import (
	"fmt"
	"slices"

	"github.com/notifier/notifier"
)

// accountExamples is the number of pending notifications on an account's page.
const accountExamples = 10

// accountPage shows the state of one provider account, and the notifications that wait for it.
type accountPage struct {
	notifier.AccountView
	Pending     []notificationRow
	PendingPath string
	// Error explains why the notifications are not shown.
	Error string
}

func accountID(a notifier.AccountView) string { return string(a.Channel) + "." + a.Name }

func accountPath(a notifier.AccountView) string { return link(accountsPath, "id", accountID(a)) }

func (d *Dashboard) showAccount(v *request) (result, error) {
	accounts := d.visibleAccounts(v)
	i := slices.IndexFunc(accounts, func(a notifier.AccountView) bool { return accountID(a) == v.URL.Query().Get("id") })
	if i < 0 {
		return result{}, &notifier.Error{Code: notifier.CodeNotFound, Message: "This node has no such account. The overview lists its accounts."}
	}
	a := accounts[i]
	filter := notifier.Filter{Channel: a.Channel, Account: a.Name, State: notifier.StatePending}
	found, err := d.searchNotifications(v, filter, "")
	body := &accountPage{
		AccountView: a,
		Pending:     d.notificationRows(v, found.Notifications[:min(len(found.Notifications), accountExamples)], &filter),
		PendingPath: link(searchPath, "channel", string(a.Channel), "account", a.Name, "state", string(filter.State)),
		Error:       d.sectionError(v, err),
	}
	return result{page: "account", title: accountID(a), body: body}, nil
}

// describeWaiting states how many deliveries wait on a's channel, or returns "" if none are known to. The queue is not
// counted by account, so the text says so if the channel has several.
func describeWaiting(a notifier.AccountView, accounts []notifier.AccountView, q *queueView) string {
	n := q.waiting(a.Channel)
	if n == 0 {
		return ""
	}
	text := fmt.Sprintf("%s %s waiting", formatDeliveryCount(n, ""), plural(n, "is", "are"))
	if slices.ContainsFunc(accounts, func(b notifier.AccountView) bool { return b.Channel == a.Channel && b.Name != a.Name }) {
		text += fmt.Sprintf(" across all %s accounts", a.Channel)
	}
	return text
}
