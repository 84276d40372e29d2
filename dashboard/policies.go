package dashboard

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/notifier/notifier"
	requests "github.com/notifier/notifier/internal/request"
	"github.com/notifier/notifier/policy"
)

// guaranteeOf names the delivery guarantee of an order.
func guaranteeOf(order notifier.Order) string {
	if order == notifier.OrderClaimFirst {
		return "at most once"
	}
	return "at least once"
}

type policiesPage struct {
	Rows []policyRow
	// Selected is the policy whose settings are listed, if any.
	Selected *policyRow
	Example  *policyExample
}

type policyRow struct {
	*policy.Policy
	Settings []setting
}

// setting is a policy value and the file and line that set it.
type setting struct{ Name, Value, Source string }

// Value returns the named setting.
func (r policyRow) Value(name string) string {
	return r.Settings[slices.IndexFunc(r.Settings, func(s setting) bool { return s.Name == name })].Value
}

// CapDescriptions describes each frequency cap in full.
func (r policyRow) CapDescriptions() []string { return describeCaps(r.Policy) }

func (d *Dashboard) showPolicies(v *request) (result, error) {
	body, q := &policiesPage{}, v.URL.Query()
	for _, name := range d.allowedTypes(v.who) {
		p := d.policy(name)
		if p == nil {
			continue // removed by a concurrent reload
		}
		row := policyRow{p, settingsOf(p)}
		if body.Rows = append(body.Rows, row); name == q.Get("type") {
			body.Selected = &row
		}
	}
	if body.Selected != nil {
		var rules *requests.Rules
		if d.cfg.Inspector != nil {
			rules = d.cfg.Inspector.Rules()
		}
		_, anonymousErr := d.desk.Ring.Authenticate(nil, v.Host)
		var err error
		if body.Example, err = newPolicyExample(body.Selected.Policy, rules, q.Get("locale"), anonymousErr != nil); err != nil {
			return result{}, err
		}
	}
	if q.Has("frame") {
		return body.Example.emailFrame(q.Get("frame"))
	}
	return result{page: "policies", title: "Policies", body: body}, nil
}

func settingsOf(p *policy.Policy) []setting {
	var channels []string
	for _, c := range p.Channels {
		name := string(c.Channel)
		if c.Account != "" {
			name += "." + c.Account
		}
		if c.GiveUpAfter > 0 && !c.SameHop {
			name += " (for up to " + formatDuration(c.GiveUpAfter) + ")"
		}
		if c.SameHop {
			name = "together with " + name
		} else if p.Route == policy.RouteFirst && len(channels) > 0 {
			name = "then " + name
		}
		channels = append(channels, name)
	}
	quiet := "none"
	if q := p.QuietHours; q != nil {
		quiet = fmt.Sprintf("%s to %s, %s unless the request sets time_zone", q.From, q.To, q.Zone)
	}
	expires := "never"
	if p.ExpiresAfter > 0 {
		expires = formatDuration(p.ExpiresAfter)
	}
	r := p.Retry
	unknowns := fmt.Sprint(r.MaxUnknown)
	if r.MaxUnknown == 0 && len(p.Channels) > 0 {
		unknowns = ""
		for i, c := range p.Channels {
			if i > 0 {
				unknowns += ", "
			}
			unknowns += fmt.Sprintf("%d (%s)", p.RetryFor(c.Channel).MaxUnknown, c.Channel)
		}
	}
	return []setting{
		{"order", string(p.Order), p.Source("order")},
		{"channels", strings.Join(channels, ", "), p.Source("channels")},
		{"route", string(p.Route), p.Source("route")},
		{"sequence", cmp.Or(p.Sequence, p.Type), p.Source("sequence")},
		{"quiet_hours", quiet, p.Source("quiet_hours")},
		{"dedupe_window", formatDuration(p.DedupeWindow), p.Source("dedupe_window")},
		{"expires_after", expires, p.Source("expires_after")},
		{"unknown", string(p.Unknown), p.Source("unknown")},
		{"redis_down", string(p.RedisDown), p.Source("redis_down")},
		{"retry", fmt.Sprintf("initial %s, factor %g, max %s", formatDuration(r.Initial), r.Factor, formatDuration(r.Max)), p.Source("retry")},
		{"retry.max_attempts", fmt.Sprint(r.MaxAttempts), p.Source("retry", "max_attempts")},
		{"retry.max_unknown", unknowns, p.Source("retry", "max_unknown")},
		{"lease", formatDuration(p.Lease), p.Source("lease")},
		{"tombstone", formatDuration(p.Tombstone), p.Source("tombstone")},
		{"priority", string(p.Priority), p.Source("priority")},
		{"unsubscribe", fmt.Sprint(p.Unsubscribe), p.Source("unsubscribe")},
		{"ignore_complaints", fmt.Sprint(p.IgnoreComplaints), p.Source("ignore_complaints")},
		{"attachments.max_bytes", fmt.Sprint(p.Attachments.MaxBytes), p.Source("attachments", "max_bytes")},
	}
}

func describeCaps(p *policy.Policy) (all []string) {
	for _, c := range p.Caps {
		on := "each channel"
		if len(c.On) > 0 {
			names := make([]string, len(c.On))
			for i, ch := range c.On {
				names[i] = string(ch)
			}
			on = strings.Join(names, " and ") + " together"
		}
		all = append(all, fmt.Sprintf("%s: %d per %s for each %s, on %s; then %s", c.Name, c.Limit, formatDuration(c.Window), strings.Join(c.Per, " and "), on, c.Then))
	}
	return all
}
