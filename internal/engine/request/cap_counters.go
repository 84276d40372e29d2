package request

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/country"
	"github.com/notifier/notifier/policy"
)

// CapCounters returns the frequency cap counters that q selects, as parallel slices of descriptions (without counts)
// and caps. Do not read the count of a cap whose description lists Missing variables.
func (r *Rules) CapCounters(q notifier.CapQuery) ([]notifier.CapUsage, []notifier.Cap, error) {
	types := slices.DeleteFunc(r.Policies.Types(), func(typ string) bool { return !MatchType(q.Types, typ) })
	if q.Type != "" && !slices.Contains(types, q.Type) {
		return nil, nil, NoPolicy(q.Type, types)
	}
	if q.Type != "" {
		types = []string{q.Type}
	}
	data := make(map[string]any, len(q.Data))
	for name, value := range q.Data {
		data[name] = value
	}
	usage, caps := []notifier.CapUsage{}, []notifier.Cap(nil)
	index := map[notifier.Cap]int{}
	add := func(p *policy.Policy, ch notifier.Channel, c notifier.Cap) *notifier.CapUsage {
		if _, known := index[c]; !known {
			index[c], caps, usage = len(caps), append(caps, c), append(usage, describeCap(p, c, q.Data))
		}
		u := &usage[index[c]]
		u.Types, u.Channels = appendIfMissing(u.Types, p.Type), appendIfMissing(u.Channels, ch)
		retriesUnknown := p.Order == notifier.OrderSendFirst && p.Unknown != notifier.UnknownStop
		if counter, separate := c.RetryCounter(ch); separate && retriesUnknown {
			u.RetryLimit = counter.Limit
		}
		return u
	}
	for _, typ := range types {
		p := r.Policies.Policy(typ)
		for _, ch := range channelNames(p) {
			if q.Recipient != "" {
				for _, c := range p.CapsFor(q.Tenant, q.Recipient, ch, data) {
					add(p, ch, c)
				}
				continue
			}
			for _, c := range p.Caps {
				switch {
				case !CountsChannel(&c, ch):
				case c.Scope == notifier.ScopeTenant:
					add(p, ch, scopedCap(&c, q.Tenant, typ, ch, ""))
				case c.Scope == notifier.ScopeCountry:
					for _, code := range country.All() {
						add(p, ch, scopedCap(&c, q.Tenant, typ, ch, code)).Country = code
					}
				}
			}
		}
	}
	return usage, caps, checkCapVariables(usage, q.Data)
}

func describeCap(p *policy.Policy, c notifier.Cap, data map[string]string) notifier.CapUsage {
	per := p.Caps[slices.IndexFunc(p.Caps, func(pc policy.Cap) bool { return pc.Name == c.Name })].Per
	u := notifier.CapUsage{Name: c.Name, Per: append([]string{}, per...), Limit: c.Limit, Window: c.Window.String(), Then: c.Then, Scope: c.Scope}
	for _, name := range capVariables(per) {
		if _, ok := data[name]; !ok {
			u.Missing = append(u.Missing, name)
		}
	}
	return u
}

// capVariables returns the template variables in a cap's "per" list.
func capVariables(per []string) []string { return per[min(1, len(per)):] }

// checkCapVariables rejects variables that no selected cap uses.
func checkCapVariables(usage []notifier.CapUsage, data map[string]string) error {
	var used []string
	for _, u := range usage {
		for _, name := range capVariables(u.Per) {
			used = appendIfMissing(used, name)
		}
	}
	fix := "remove it"
	if len(used) > 0 {
		fix = "allowed: " + strings.Join(used, ", ")
	}
	for _, name := range slices.Sorted(maps.Keys(data)) {
		if !slices.Contains(used, name) {
			return invalidField(Truncate("data."+name), fmt.Sprintf("no frequency cap is counted per %q; %s", Truncate(name), fix))
		}
	}
	return nil
}

func appendIfMissing[T comparable](list []T, v T) []T {
	if slices.Contains(list, v) {
		return list
	}
	return append(list, v)
}
