package policy

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"github.com/notifier/notifier"
)

// perRecipient is the default scope, and is always in the "per" list of a cap with that scope.
const perRecipient = "recipient"

// newCap applies defaults and sorts the lists, so that equivalent caps in different
// files share a counter.
func newCap(c fileCap) Cap {
	made := Cap{Name: c.Name, Limit: c.Limit, Window: c.Window, Then: cmp.Or(c.Then, notifier.CapSuppress), On: slices.Sorted(slices.Values(c.On))}
	if c.Scope != "" && c.Scope != perRecipient {
		for _, code := range c.Except {
			made.Except = append(made.Except, strings.ToUpper(code))
		}
		slices.Sort(made.Except)
		made.Scope = c.Scope
		return made
	}
	made.Per = []string{perRecipient}
	for _, name := range slices.Sorted(slices.Values(c.Per)) {
		if name != perRecipient {
			made.Per = append(made.Per, name)
		}
	}
	return made
}

// CapsFor returns the per-recipient frequency caps that apply to a delivery on ch. A cap has a
// separate counter for each tenant, recipient and combination of the template variables
// in its "per" list. Each channel is also counted separately, unless the cap's "on" list
// names channels to count together.
func (p *Policy) CapsFor(tenant, recipient string, ch notifier.Channel, data map[string]any) []notifier.Cap {
	if len(p.Caps) == 0 {
		return nil
	}
	var caps []notifier.Cap
	// slot is the sharding key that keeps a recipient's counters on one Redis node. Eight
	// hash characters spread recipients evenly and keep the stored rows small.
	slot := notifier.Child(tenant, recipient)[:8]
	for _, c := range p.Caps {
		if c.Scope != notifier.ScopeRecipient || len(c.On) > 0 && !slices.Contains(c.On, ch) {
			continue
		}
		parts := append(make([]string, 0, 8), tenant, recipient, c.Name)
		for _, name := range c.Per[1:] {
			parts = append(parts, formatCapKeyValue(data[name]))
		}
		if len(c.On) == 0 {
			parts = append(parts, string(ch))
		}
		caps = append(caps, notifier.Cap{Name: c.Name, Key: notifier.Child(parts...), Slot: slot, Limit: c.Limit, Window: c.Window, Then: c.Then})
	}
	return caps
}

// formatCapKeyValue formats a variable's value for a counter key. The string "42" and the
// number 42 give the same result, so a client that mixes them cannot bypass a cap.
func formatCapKeyValue(v any) string {
	if s, ok := v.(string); ok {
		return s
	}
	b, err := json.Marshal(v)
	if err != nil {
		return ""
	}
	return string(b)
}
