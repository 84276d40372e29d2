package api

import (
	"net/http"
	"slices"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/ingress/strictjson"
	"github.com/notifier/notifier/internal/request"
)

// decodeActionField decodes one field of an action, which must be among those allowed.
func decodeActionField(d *strictjson.Decoder, o *calls.ActionParams, home *string, name string, allowed []string) error {
	if !slices.Contains(allowed, name) {
		return d.UnknownField(name, allowed...)
	}
	switch name {
	case "filter":
		o.Filter = &notifier.Filter{}
		return parseFilter(d, o.Filter)
	case "key":
		return d.IDText(&o.Key, notifier.MaxKeyBytes)
	case "address":
		return d.Text(&o.Address, request.MaxAddress)
	case "sent":
		o.Sent = new(bool)
		return d.Bool(o.Sent)
	case "force":
		return d.Bool(&o.Force)
	case "redrive":
		return d.Bool(&o.Redrive)
	case "expires_at":
		return d.Time(&o.ExpiresAt)
	case "include_redrives_before":
		return d.Time(&o.IncludeRedrivesBefore)
	case "why":
		return d.Text(&o.Why, calls.MaxWhy)
	case "home":
		return d.String(home)
	case "cursor":
		return d.Text(&o.Cursor, calls.MaxCursor)
	default: // dry_run
		return d.Bool(&o.DryRun)
	}
}

func parseFilter(d *strictjson.Decoder, f *notifier.Filter) error {
	err := d.Members(func(name string) error {
		switch name {
		case "type":
			return d.Text(&f.Type, request.MaxType)
		case "channel":
			return d.Text((*string)(&f.Channel), request.MaxLabel)
		case "account":
			return d.Text(&f.Account, request.MaxLabel)
		case "state":
			return d.Text((*string)(&f.State), request.MaxLabel)
		case "reason":
			return d.Text((*string)(&f.Reason), calls.MaxReason)
		case "recipient":
			return d.IDText(&f.Recipient, request.MaxRecipient)
		case "address":
			return d.Text(&f.Address, calls.MaxSuppressed)
		case "since":
			return d.Time(&f.Since)
		case "until":
			return d.Time(&f.Until)
		case "fanout":
			if err := d.Text(&f.Fanout, request.MaxLabel); err != nil || f.Fanout != "" {
				return err
			}
			return d.Invalid("must be a fan-out id; omit the field to match all notifications")
		default:
			return d.UnknownField(name, "type", "channel", "account", "state", "reason", "recipient", "address", "since", "until", "fanout")
		}
	})
	if err != nil {
		return err
	}
	return calls.CheckFilter(f)
}

// readAction authorizes an action and decodes its body. If served is false, it returns 404 instead.
func (h *handler) readAction(w *recorder, r *http.Request, served bool, needs calls.Permission, allowed ...string) (who *calls.Caller, o calls.ActionParams, err error) {
	if !served {
		return nil, o, notServedError("this server does not support this action")
	}
	if who, err = h.authorize(r, needs); err != nil {
		return nil, o, err
	}
	var home string
	err = h.decodeBody(w, r, maxBodyBytes, func(d *strictjson.Decoder, name string) error { return decodeActionField(d, &o, &home, name, allowed) })
	return who.WithHome(home), o, err
}

// bulkResponse has the response fields that bulk resolutions and redrives share.
type bulkResponse struct {
	Already    int                `json:"already"`
	Skipped    int                `json:"skipped"`
	Refused    int                `json:"refused"`
	Refusals   []notifier.Refusal `json:"refusals"`
	DryRun     bool               `json:"dry_run,omitzero"`
	NextCursor string             `json:"next_cursor"`
}

func newBulkResponse(a *notifier.Acted, o *calls.ActionParams) bulkResponse {
	return bulkResponse{a.Already, a.Skipped, a.Refused, a.Refusals, o.DryRun, a.Next}
}
