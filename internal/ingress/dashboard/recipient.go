package dashboard

import (
	"net/url"

	"github.com/notifier/notifier"
)

// A recipient ID can be an address, which must not appear unmasked in a link. Such links name one of the recipient's
// notifications in the parameter recipientOf instead.
const recipientOf = "recipient_of"

// recipientView is a masked recipient ID with links to the recipient's notifications and suppressions.
type recipientView struct {
	// Name is empty if the recipient was erased.
	Name string
	// The paths are empty if there is no way to link to the recipient.
	NotificationsPath, SuppressionsPath string
}

// newRecipientView returns the view of a recipient. of is one of the recipient's notifications, or zero.
func newRecipientView(recipient string, of notifier.ID) recipientView {
	v := recipientView{Name: maskAddresses(recipient)}
	switch {
	case recipient == "":
	case v.Name == recipient:
		v.NotificationsPath, v.SuppressionsPath = link(searchPath, "q", recipient, "within", anyTime), link(suppressionsPath, "recipient", recipient)
	case !of.IsZero():
		v.NotificationsPath, v.SuppressionsPath = link(searchPath, recipientOf, of.String(), "within", anyTime), link(suppressionsPath, recipientOf, of.String())
	}
	return v
}

// searchedRecipient returns the recipient in the query's field, or else the one that recipientOf refers to.
func (d *Dashboard) searchedRecipient(v *request, q url.Values, field string) (string, error) {
	if q.Get(field) != "" || q.Get(recipientOf) == "" {
		q.Del(recipientOf)
		return q.Get(field), nil
	}
	n, err := d.calls.Notification(v.Context(), v.who, q.Get(recipientOf))
	if err != nil {
		return "", err
	}
	if isErased(n) {
		return "", &notifier.Error{Code: notifier.CodeNotFound, Message: "The recipient's data was erased."}
	}
	return n.Recipient, nil
}
