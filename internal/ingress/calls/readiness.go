package calls

import (
	"cmp"
	"slices"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/phrase"
)

// RedactReadiness returns degraded components or their faults as a caller may see them. who is nil without a valid API
// key. Unless the caller may read the metrics, it sees only the codes of an account's last response, and "*" for the
// name of another tenant's account.
func (svc *Service) RedactReadiness(who *Caller, entries []string) []string {
	const lastResponse = ": last response: "
	who = cmp.Or(who, &Caller{})
	if who.May(ReadMetrics) {
		return entries
	}
	var visible []string
	for _, entry := range entries {
		// The form is KIND:CHANNEL.ACCOUNT, and an optional detail.
		component, detail, _ := strings.Cut(entry, ": ")
		kind, key, isAccount := strings.Cut(component, ":")
		channel, account, _ := strings.Cut(key, ".")
		switch response, isResponse := strings.CutPrefix(entry, component+lastResponse); {
		case isAccount && !svc.Health.AllowsAccount(who.Tenant, notifier.Channel(channel), account):
			if entry = kind + ":" + channel + ".*"; detail != "" || slices.Contains(visible, entry) {
				continue
			}
		case isResponse:
			entry = component + lastResponse + phrase.WithoutText(notifier.Channel(channel), response)
		}
		visible = append(visible, entry)
	}
	return visible
}
