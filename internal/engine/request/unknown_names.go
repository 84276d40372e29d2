package request

import (
	"fmt"
	"slices"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/nearest"
)

const maxListedNames = 10

// DescribeUnknownName returns a warning with a correction, or "" if typed is empty or known. kind is a noun such as "type".
func DescribeUnknownName(kind, typed string, known []string) string {
	if typed == "" || slices.Contains(known, typed) {
		return ""
	}
	typed = Truncate(typed)
	problem := fmt.Sprintf("unknown %s %q", kind, typed)
	if hint := nearest.Hint(typed, known); hint != "" || len(known) == 0 {
		return problem + hint
	}
	known = slices.Compact(slices.Sorted(slices.Values(known)))
	return problem + "; closest matches: " + strings.Join(nearest.First(typed, known, maxListedNames), ", ")
}

// IsUnknownNameWarning reports whether a warning is a result of DescribeUnknownName or DescribeUnknownAccount.
func IsUnknownNameWarning(warning string) bool { return strings.HasPrefix(warning, "unknown ") }

// DescribeUnknownAccount is DescribeUnknownName for the accounts that a tenant may use. An empty channel stands for all.
func (r *Rules) DescribeUnknownAccount(tenant string, channel notifier.Channel, typed string) string {
	kind := strings.TrimSpace(string(channel) + " account")
	warning := DescribeUnknownName(kind, typed, r.accountNames(tenant, channel))
	// Logs and the dashboard write an account as email.main.
	prefix, name, _ := strings.Cut(typed, ".")
	isQualified := prefix != "" && slices.Contains(r.accountNames(tenant, notifier.Channel(prefix)), name)
	if warning != "" && isQualified {
		return fmt.Sprintf("unknown %s %q; did you mean the channel %q and the account %q?", kind, typed, prefix, name)
	}
	return warning
}

// accountNames returns the sorted names of the accounts that a tenant may use on a channel, or on any if it is empty.
func (r *Rules) accountNames(tenant string, channel notifier.Channel) (names []string) {
	for ch, access := range r.Access {
		if channel != "" && ch != channel {
			continue
		}
		for name := range access.accounts {
			if access.Allows(tenant, name) {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return names
}
