package dashboard

import (
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// wishOf reads what all forms about deliveries have.
func wishOf(form url.Values, now time.Time) (calls.Wish, error) {
	w := calls.Wish{Why: form.Get("why"), Force: form.Get("force") != ""}
	if err := calls.CheckWhy(w.Why); err != nil {
		return w, err
	}
	switch form.Get("expires") {
	case "":
	case "1h":
		w.ExpiresAt = now.Add(time.Hour)
	case "24h":
		w.ExpiresAt = now.Add(24 * time.Hour)
	default:
		return w, &notifier.Error{Code: notifier.CodeInvalid, Field: "expires", Message: "is one of those in the list"}
	}
	return w, nil
}

// actOnNotification cancels a notification, or settles or sends again one of its deliveries.
func (d *Dashboard) actOnNotification(v *request, form url.Values) (result, error) {
	w, err := wishOf(form, v.now)
	if err != nil {
		return result{}, err
	}
	out := result{to: notificationPath + v.rest}
	act, id, _ := strings.Cut(form.Get("form"), " ")
	switch act {
	case "cancel":
		w.ExpiresAt = time.Time{}
		out.note, err = d.cancel(v, &w)
	case "resolve":
		out.note, err = d.resolve(v, id, form.Get("found"), &w)
	case "redrive":
		if _, _, err = d.desk.Redrive(v.Context(), v.who, id, &w); err == nil {
			out.note = "It is sent again, as a delivery of its own."
		}
	default:
		err = &notifier.Error{Code: notifier.CodeInvalid, Message: "This form says nothing that could be done."}
	}
	return out, err
}

func (d *Dashboard) cancel(v *request, w *calls.Wish) (note string, err error) {
	n, err := d.desk.Cancel(v.Context(), v.who, v.rest, w)
	if err != nil {
		return "", err
	}
	c := calls.CancellationOf(n, false)
	if c.Cancelled == 0 {
		return "It was too late to cancel it.", nil
	}
	return fmt.Sprintf("Cancelled: %d of %d.", c.Cancelled, len(c.Deliveries)), nil
}

// resolve keeps what a person has found out about a delivery.
func (d *Dashboard) resolve(v *request, id, found string, w *calls.Wish) (note string, err error) {
	for _, a := range groupActs {
		if a.Value == found && a.found != nil {
			_, err := d.desk.Resolve(v.Context(), v.who, id, a.found.resolution(*w))
			return sentence("It is " + a.done), err
		}
	}
	return "", &notifier.Error{Code: notifier.CodeInvalid, Message: "Choose what you found: whether it arrived."}
}
