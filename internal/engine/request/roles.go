package request

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/policy"
)

func roleProblem(role notifier.Role) string {
	switch role {
	case "", notifier.RoleTo, notifier.RoleCc, notifier.RoleBcc:
		return ""
	}
	return "must be to, cc or bcc"
}

// addressLists is an email's content with the To and Cc lists added. The zero value means that there are no lists.
type addressLists struct {
	content notifier.Content
	// shared is false if bcc is the only role in use. The other recipients then do not see
	// each other, so adding a bcc address never changes their emails.
	shared bool
}

// shownTo reports whether an address's email shows the lists.
func (l addressLists) shownTo(a *addressEntry) bool {
	return l.content != nil && (l.shared || a.Role == notifier.RoleBcc)
}

// buildAddressLists builds the To and Cc lists for p.Channels[channel], omitting invalid addresses. It returns the zero
// value if no address has a role.
func (r *Rules) buildAddressLists(p *policy.Policy, channel int, addresses []addressEntry, content notifier.Content) (l addressLists, err error) {
	if p.Channels[channel].Channel != notifier.ChannelEmail || !slices.ContainsFunc(addresses, func(a addressEntry) bool { return a.Role != "" }) {
		return l, nil
	}
	canFallBack := p.Route == policy.RouteFirst && channel < len(p.Channels)-1
	lists := map[notifier.Role][]notifier.Address{}
	for _, a := range addresses {
		if problem := roleProblem(a.Role); problem != "" {
			return l, invalidField(a.fieldPath()+".role", problem)
		}
		if canFallBack && isCcOrBcc(a.Address) {
			return l, invalidField(a.fieldPath()+".role", "cc and bcc are not allowed when the type falls back from email, because a sent copy would prevent the fallback; send the copy as a separate notification")
		}
		if a.Role == notifier.RoleBcc || r.Kinds[a.channel].CheckAddress(a.Address) != nil {
			continue
		}
		list := notifier.RoleTo
		if a.Role != "" {
			list, l.shared = a.Role, true
		}
		lists[list] = append(lists[list], notifier.Address{Value: a.Value, Name: a.Name})
	}
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(content, &fields); err != nil {
		return l, fmt.Errorf("add the address lists: %w", err)
	}
	for role, list := range lists {
		fields[string(role)], _ = json.Marshal(list) // strings always encode
	}
	l.content, err = json.Marshal(fields)
	return l, err
}

func isCcOrBcc(a notifier.Address) bool {
	return a.Role == notifier.RoleCc || a.Role == notifier.RoleBcc
}

// hasMainAddress reports whether the request lists an address, valid or not, that is not a cc
// or bcc on one of the policy's channels.
func hasMainAddress(p *policy.Policy, req *notifier.Request) bool {
	for i := range p.Channels {
		if slices.ContainsFunc(req.To[p.Channels[i].Channel], func(a notifier.Address) bool { return !isCcOrBcc(a) }) {
			return true
		}
	}
	return false
}
