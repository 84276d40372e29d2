//go:build compat

package upgrade

import "net/http"

// checkHeldRetryAndDueRoutes checks a ledger with a last retry that is held, and one that was sent after a hold. Each check
// of a held retry takes a fence, so their attempt numbers have a gap. The ledger also has two routes that are due, because
// the server was killed after their first hop had ended.
func (o *opened) checkHeldRetryAndDueRoutes() {
	o.compareResponses(o.Responses)
	o.compareEvents("", o.Events)
	o.compareSearches()
	for name, body := range o.Requests {
		o.compareJSON("replay of "+name, o.IDs[name], o.sendNotification(http.StatusOK, body))
	}

	o.awaitDeliveries(o.IDs["hop_failed"], "rejected/invalid_address", sent)
	o.awaitDeliveries(o.IDs["hop_sent"], sent, "suppressed/gave_up")

	// A send through the account releases the held retry.
	o.sendToStoredAddress("releasing", "fx_held", sent)
	o.awaitStoredSent("held")
	o.checkAttemptsAfterHold("held")
	o.stop(o.T)
	o.awaitAddresses([]string{o.Addresses["hop_failed"], o.Addresses["releasing"], o.Addresses["held"]})
}

// checkAttemptsAfterHold checks that a delivery kept its recorded attempts, and has made only one more.
func (o *opened) checkAttemptsAfterHold(name string) {
	attemptsOf := func(notification map[string]any) []any {
		return notification["deliveries"].([]any)[0].(map[string]any)["attempts"].([]any)
	}
	recorded, got := attemptsOf(o.Notifications[name]), attemptsOf(o.getNotification(o.IDs[name]))
	if len(got) != len(recorded)+1 {
		o.Fatalf("%s: got attempts %v, want the %d recorded ones and the last retry", name, got, len(recorded))
	}
	o.compareJSON("attempts of "+name, recorded, got[:len(recorded)])
}
