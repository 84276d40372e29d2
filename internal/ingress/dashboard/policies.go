package dashboard

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier"
	requests "github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/text/phrase"
	"github.com/notifier/notifier/internal/text/strictyaml"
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
		_, anonymousErr := d.calls.Ring.Authenticate(nil, v.Host)
		var err error
		if body.Example, err = newPolicyExample(body.Selected.Policy, d.cfg.Inspector.Rules(), q.Get("locale"), d.apiURL(v), anonymousErr != nil); err != nil {
			return result{}, err
		}
	}
	if q.Has("frame") {
		return body.Example.emailFrame(q.Get("frame"))
	}
	return result{page: "policies", title: "Policies", body: body}, nil
}

// sampleRequestPath returns the path of a sample request, or "" if the caller has no types.
func (d *Dashboard) sampleRequestPath(v *request) string {
	types := d.allowedTypes(v.who)
	if len(types) == 0 {
		return ""
	}
	return link(policiesPath, "type", types[0]) + "#request"
}

func settingsOf(p *policy.Policy) (all []setting) {
	add := func(value string, path ...any) {
		all = append(all, setting{strictyaml.Path(path...), value, p.Source(path...)})
	}
	for _, s := range requests.Settings(p) {
		switch v := s.Value.(type) {
		case map[string]policy.Datum, []policy.Cap: // the page lists these separately
		case []policy.Channel:
			add(describeChannels(p), s.Path...)
		case []string:
			if len(v) > 0 {
				add(strings.Join(v, ", "), s.Path...)
			}
		case notifier.Retry:
			add(fmt.Sprintf("initial %s, factor %g, max %s", formatDuration(v.Initial), v.Factor, formatDuration(v.Max)), "retry")
			add(describeRetryLimit(p, func(r notifier.Retry) int { return r.MaxAttempts }), "retry", "max_attempts")
			add(describeRetryLimit(p, func(r notifier.Retry) int { return r.MaxUnknown }), "retry", "max_unknown")
		case *policy.QuietHours:
			text := "none"
			if v != nil {
				text = fmt.Sprintf("%s to %s, %s unless the request sets time_zone", v.From, v.To, v.Zone)
			}
			add(text, s.Path...)
		case time.Duration:
			text := formatDuration(v)
			if v == 0 && s.Path[0] == "expires_after" {
				text = "never"
			}
			add(text, s.Path...)
		default:
			if s.Path[0] != "description" { // it is in the heading
				add(fmt.Sprint(v), s.Path...)
			}
		}
	}
	return all
}

func describeChannels(p *policy.Policy) string {
	var channels []string
	for _, c := range p.Channels {
		name := string(c.Channel)
		if c.Account != "" {
			name += "." + c.Account
		}
		if c.GiveUpAfter > 0 && !c.SameHop {
			name += " (for up to " + formatDuration(c.GiveUpAfter) + ")"
		}
		if c.AwaitReceipt {
			name += " with a receipt"
		}
		if c.SameHop {
			name = "together with " + name
		} else if p.Route == policy.RouteFirst && len(channels) > 0 {
			name = "then " + name
		}
		channels = append(channels, name)
	}
	return strings.Join(channels, ", ")
}

// describeRetryLimit describes one of the retry limits, for each channel if they differ.
func describeRetryLimit(p *policy.Policy, limitOf func(notifier.Retry) int) string {
	var limits, byChannel []string
	for _, c := range requests.ChannelRetries(p) {
		text := "no limit"
		if limit := limitOf(c.Retry); limit > 0 {
			text = fmt.Sprint(limit)
		}
		limits = append(limits, text)
		byChannel = append(byChannel, fmt.Sprintf("%s (%s)", text, c.Name))
	}
	if limits = slices.Compact(limits); len(limits) == 1 {
		return limits[0]
	}
	return strings.Join(byChannel, ", ")
}

func describeCaps(p *policy.Policy) (all []string) {
	for _, c := range p.Caps {
		on := "each channel"
		if len(c.On) > 0 {
			on = strings.Join(phrase.Strings(c.On), " and ") + " together"
		}
		each := cmp.Or(string(c.Scope), strings.Join(c.Per, " and "))
		if len(c.Except) > 0 {
			each += " (except " + phrase.List(c.Except) + ")"
		}
		all = append(all, fmt.Sprintf("%s: %d per %s for each %s, on %s; then %s", c.Name, c.Limit, formatDuration(c.Window), each, on, c.Then))
	}
	return all
}
