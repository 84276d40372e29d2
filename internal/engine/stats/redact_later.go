package stats

import "github.com/notifier/notifier"

// RedactLater defers RedactResponse until the response is displayed, which most never are. The result does not keep
// d's content in memory.
func RedactLater(response string, d *notifier.Delivery) func() string {
	of := notifier.Delivery{Lane: d.Lane, Address: d.Address, Terms: notifier.Terms{Secret: d.Terms.Secret}}
	return func() string { return RedactResponse(response, &of) }
}
