package dashboard

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/policy"
)

// orderWords are what an order means, in a few words and in a sentence.
type orderWords struct{ short, long string }

var orders = map[notifier.Order]orderWords{
	notifier.OrderClaimFirst: {"never comes twice, may be lost", "It is recorded, then sent: it never comes twice, and may be lost when something breaks in between."},
	notifier.OrderSendFirst:  {"never lost, may come twice", "It is sent, then recorded: it is never lost, and may come twice when something breaks in between."},
}

// policyRow is a type with its rules.
type policyRow struct {
	*policy.Policy
	Short, Order, Window string
	Values               []policyValue
	Limits               []string
}

// policyValue is a value and where it was written.
type policyValue struct{ Name, Value, Source string }

type policiesPage struct{ Rows []policyRow }

// showPolicies shows the rules of each type.
func (d *Dashboard) showPolicies(v *request) (result, error) {
	body := &policiesPage{}
	for _, name := range d.types(v.who) {
		p := d.policy(name)
		body.Rows = append(body.Rows, policyRow{Policy: p, Short: orders[p.Order].short, Order: orders[p.Order].long, Window: window(p),
			Values: valuesOf(p), Limits: limitsOf(p)})
	}
	return result{page: "policies", title: "Policies", body: body}, nil
}

// window says how long a key is remembered, and a message worth sending.
func window(p *policy.Policy) string {
	text := fmt.Sprintf("For %s the same key is the same message, and sends nothing new.", formatDuration(p.DedupeWindow))
	if p.ExpiresAfter > 0 {
		return text + fmt.Sprintf(" What could not be sent within %s is not sent any more.", formatDuration(p.ExpiresAfter))
	}
	return text + " It does not expire."
}

// valuesOf are the values that hold for a type.
func valuesOf(p *policy.Policy) []policyValue {
	var channels []string
	for _, c := range p.Channels {
		name := string(c.Channel)
		if c.Account != "" {
			name += "." + c.Account
		}
		if c.GiveUpAfter > 0 {
			name += " (for up to " + formatDuration(c.GiveUpAfter) + ")"
		}
		if p.Route == policy.RouteFirst && len(channels) > 0 {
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
	return []policyValue{
		{"order", string(p.Order), p.Source("order")},
		{"channels", strings.Join(channels, ", "), p.Source("channels")},
		{"route", string(p.Route), p.Source("route")},
		{"sequence", cmp.Or(p.Sequence, p.Type), p.Source("sequence")},
		{"quiet_hours", quiet, p.Source("quiet_hours")},
		{"dedupe_window", formatDuration(p.DedupeWindow), p.Source("dedupe_window")},
		{"expires_after", expires, p.Source("expires_after")},
		{"unknown", string(p.Unknown), p.Source("unknown")},
		{"redis_down", string(p.RedisDown), p.Source("redis_down")},
		{"retry", fmt.Sprintf("after %s, then %g times as long, at most %s", formatDuration(r.Initial), r.Factor, formatDuration(r.Max)), p.Source("retry")},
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

// limitsOf are the caps of a type in words.
func limitsOf(p *policy.Policy) (all []string) {
	for _, c := range p.Caps {
		on := "each channel"
		if len(c.On) > 0 {
			names := make([]string, len(c.On))
			for i, ch := range c.On {
				names[i] = string(ch)
			}
			on = strings.Join(names, " and ") + " together"
		}
		then := "the rest is not sent"
		if c.Then == notifier.CapDefer {
			then = "the rest waits"
		}
		all = append(all, fmt.Sprintf("%s: %d within %s for each %s, on %s; %s", c.Name, c.Limit, formatDuration(c.Window), strings.Join(c.Per, " and "), on, then))
	}
	return all
}
