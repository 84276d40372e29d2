package dashboard

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account"
)

var pauseDurations = []period{{"1h", "1 hour", time.Hour}, {"4h", "4 hours", 4 * time.Hour}, {"24h", "24 hours", 24 * time.Hour}}

// pauseForm holds the options of the form that creates a pause.
type pauseForm struct {
	// Tenants has only the caller's tenant if its API key is confined to that tenant.
	Tenants []string
	Types   []string
	// Accounts have the form CHANNEL.NAME, because channels can share an account name.
	Accounts  []string
	Durations []period
	// Type is preselected.
	Type string
}

func (d *Dashboard) newPauseForm(v *request) pauseForm {
	form := pauseForm{Tenants: []string{v.who.Tenant}, Types: d.allowedTypes(v.who), Durations: pauseDurations}
	if !v.who.TenantOnly {
		form.Tenants = d.calls.Ring.Tenants()
	}
	if typ := v.URL.Query().Get("type"); slices.Contains(form.Types, typ) {
		form.Type = typ
	}
	for _, a := range d.visibleAccounts(v) {
		form.Accounts = append(form.Accounts, account.Key{Channel: a.Channel, Name: a.Name}.String())
	}
	return form
}

// parsePause returns the pause that a submitted form describes.
func parsePause(form url.Values, now time.Time) (notifier.Pause, error) {
	p := notifier.Pause{Tenant: form.Get("tenant"), Type: form.Get("type"), Channel: notifier.Channel(form.Get("channel")), Why: form.Get("why")}
	if id := form.Get("account"); id != "" {
		channel, name, _ := strings.Cut(id, ".")
		if channel == "" || name == "" {
			return p, invalidFieldError("account", "must include its channel, as in email.main")
		}
		if p.Channel != "" && string(p.Channel) != channel {
			return p, invalidFieldError("account", fmt.Sprintf("%s is not on the channel %s; choose only one of the two", id, p.Channel))
		}
		p.Channel = notifier.Channel(channel)
		p.Account = name
	}
	if !p.Selects() {
		return p, invalidFieldError("", "Choose a tenant, a type, a channel or an account to pause.")
	}
	if form.Get("until") != "" {
		duration, err := parsePeriod("until", form.Get("until"), pauseDurations)
		if err != nil {
			return p, err
		}
		// Rounding up gives both requests of a double click the same pause, which the ledger stores once.
		p.Until = now.Add(duration.length).Truncate(time.Minute).Add(time.Minute).UTC()
	}
	return p, nil
}
