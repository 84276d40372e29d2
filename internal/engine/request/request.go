// Package request validates requests from any API and converts them to what the
// ledger stores.
//
// Validation has two stages. After decoding, the API calls Check, which enforces the
// limits that do not depend on configuration. The engine then calls Rules.Intent,
// which applies the type's policy and renders the content for each channel. Both
// return a *notifier.Error with the field named as in the HTTP API.
//
// The package performs no I/O and takes the current time as an argument.
package request

import (
	"cmp"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/policy"
	"github.com/notifier/notifier/templates"
)

// Rules is the configuration that applies to requests. It is immutable once in use:
// a reload creates a new Rules, and each request uses a single one throughout.
type Rules struct {
	Policies  *policy.Set
	Templates *templates.Set
	Kinds     map[notifier.Channel]channels.Kind
	// Accounts are the channels' accounts by name. Only Intent needs them.
	Accounts map[notifier.Channel]map[string]channels.Channel
	// Access determines the accounts that each tenant uses.
	Access map[notifier.Channel]AccountAccess
	// PublicURL is the base URL of links in emails, without a trailing slash.
	PublicURL string
	// Dictionaries must be replaced along with Policies and Templates. If it is nil, intents have no dictionaries.
	Dictionaries *Dictionaries
}

// Intent validates and renders a request and attaches the policy's terms. ignored
// lists the request fields that have no effect. The caller validates the idempotency
// key with notifier.CheckKey.
//
// now is the ledger's time, used for scheduling and expiry. nodeNow is this node's
// time, used for address timestamps: those are compared with providers' timestamps,
// and neither comes from the ledger's clock.
func (r *Rules) Intent(req *notifier.Request, now, nodeNow time.Time) (in ledger.Intent, ignored []string, err error) {
	p := r.Policies.Policy(req.Type)
	if p == nil {
		return in, nil, NoPolicy(req.Type, r.Policies.Types())
	}
	if strings.TrimSpace(req.Recipient) == "" {
		return in, nil, &notifier.Error{Code: notifier.CodeInvalid, Field: "recipient", Message: "recipient is required and must not be blank; use your application's id for the user"}
	}
	// Programs that embed the engine do not call Check.
	if err := cmp.Or(checkEntity(req), CheckAttachments(p, req.Attachments)); err != nil {
		return in, nil, err
	}
	if req.Cancel {
		return r.cancellationIntent(p, req, now)
	}
	// Devices report zones such as Etc/Unknown. That is an error only if the type needs a time zone.
	unknownZone := checkTimeZone(req.TimeZone)
	if unknownZone != nil && p.QuietHours != nil {
		return in, nil, unknownZone
	}
	if err := cmp.Or(checkData(p, req), checkRequirements(p, req)); err != nil {
		return in, nil, err
	}
	shortened, err := setSchedule(&in, p, req, now)
	if err != nil {
		return in, nil, err
	}
	in.Tenant, in.Key, in.Type, in.Recipient = req.Tenant, req.Key, req.Type, req.Recipient
	_, in.Label = SecretInKey(p, req)
	in.Order, in.PolicyVersion, in.KeepFor = p.Order, p.Version, p.DedupeWindow
	if closes := req.FanoutClosesAt; !closes.IsZero() {
		if !now.Before(closes) {
			return in, nil, &notifier.Error{Code: notifier.CodeStateConflict, Field: "key", Message: "the fan-out has closed"}
		}
		in.KeepFor = max(in.KeepFor, closes.Sub(cmp.Or(in.SendAt, now))) // dedupe_window may have been shortened
	}
	if req.Version > 0 {
		in.Entity, in.Version = entityDigest(p, req), req.Version
	}
	if err = setFingerprint(&in, req); err != nil {
		return in, nil, err
	}
	if in.Deliveries, ignored, err = r.buildDeliveries(p, req, &in, nodeNow); err != nil {
		return in, nil, err
	}
	if unknownZone != nil {
		ignored = append([]string{"time_zone"}, ignored...)
	}
	if shortened {
		ignored = append([]string{"expires_at"}, ignored...)
	}
	return in, ignored, nil
}
