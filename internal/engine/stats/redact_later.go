package stats

import (
	"sync"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/provider/providertext"
)

// RedactLater returns a response about d for its account's status. Erasure does not reach that status, so it omits quotes of
// d's content as well as what RedactResponse removes. The work waits until the response is displayed, which most never are.
func RedactLater(response string, d *notifier.Delivery) func() string {
	of := notifier.Delivery{Lane: d.Lane, Address: d.Address, Terms: notifier.Terms{Secret: d.Terms.Secret}}
	if !hidesResponseText(d) {
		of.Content = d.Content
	}
	return sync.OnceValue(func() string { return providertext.RemoveQuotedContent(RedactResponse(response, &of), of.Content) })
}
