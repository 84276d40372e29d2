package api

import (
	"net/http"
	"slices"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/ingress/strictjson"
)

// actionBody is the request body of an action.
type actionBody struct {
	calls.ActionParams
	home string
}

// decodeField decodes one field, which must be among those allowed.
func (b *actionBody) decodeField(d *strictjson.Decoder, name string, allowed []string) error {
	if !slices.Contains(allowed, name) {
		return d.UnknownField(name, allowed...)
	}
	switch name {
	case "filter":
		return b.decodeFilter(d)
	case "everyone":
		return d.Bool(&b.Everyone)
	case "key":
		return d.IDText(&b.Key, notifier.MaxKeyBytes)
	case "address":
		return d.Text(&b.Address, request.MaxAddress)
	case "sent":
		b.Sent = new(bool)
		return d.Bool(b.Sent)
	case "force":
		return d.Bool(&b.Force)
	case "redrive":
		return d.Bool(&b.Redrive)
	case "expires_at":
		return d.Time(&b.ExpiresAt)
	case "include_redrives_before":
		return d.Time(&b.IncludeRedrivesBefore)
	case "why":
		return d.Text(&b.Why, calls.MaxWhy)
	case "home":
		return d.String(&b.home)
	case "cursor":
		return d.Text(&b.Cursor, calls.MaxCursor)
	default: // dry_run
		return d.Bool(&b.DryRun)
	}
}

func (b *actionBody) decodeFilter(d *strictjson.Decoder) error {
	f := &notifier.Filter{}
	b.Filter = f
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
			if err := d.IDText(&f.Recipient, request.MaxRecipient); err != nil || f.Recipient != "" {
				return err
			}
			return d.Invalid(calls.MustNotBeEmpty)
		case "address":
			if err := d.Text(&f.Address, calls.MaxSuppressed); err != nil || f.Address != "" {
				return err
			}
			return d.Invalid(calls.MustNotBeEmpty)
		case "since":
			return d.Time(&f.Since)
		case "until":
			return d.Time(&f.Until)
		case "fanout":
			if err := d.Text(&f.Fanout, request.MaxLabel); err != nil || f.Fanout != "" {
				return err
			}
			return d.Invalid(calls.MustNameFanout)
		default:
			return d.UnknownField(name, "type", "channel", "account", "state", "reason", "recipient", "address", "since", "until", "fanout")
		}
	})
	if err != nil {
		return err
	}
	return calls.CheckFilter(f)
}

// readAction authorizes an action and decodes its body.
func (h *handler) readAction(w *recorder, r *http.Request, needs calls.Permission, allowed ...string) (who *calls.Caller, o calls.ActionParams, err error) {
	if who, err = h.authorize(r, needs); err != nil {
		return nil, o, err
	}
	var body actionBody
	err = h.decodeBody(w, r, maxBodyBytes, func(d *strictjson.Decoder, name string) error { return body.decodeField(d, name, allowed) })
	if err != nil {
		return nil, o, err
	}
	return who.WithHome(body.home), body.ActionParams, nil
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
