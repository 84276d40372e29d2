//go:build compat

package upgrade

import (
	"net/http"
	"strings"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
)

// checkDerivedSecrets checks a ledger with webhooks that await a retry, and whose addresses name a derived secret or two
// secrets. Two tenants use the same name. Each retry must have the ID, body and secrets of the release's attempt.
func (o *opened) checkDerivedSecrets() {
	o.compareResponses(o.Responses)

	var reached []string
	for name, body := range o.Requests {
		o.key = o.Tenants[name]
		o.compareJSON("replay of "+name, o.IDs[name], o.sendNotification(http.StatusOK, body))

		filter := map[string]any{"state": "pending", "recipient": body["recipient"]}
		retried := o.postJSON(http.StatusOK, "/v1/redrives", map[string]any{"filter": filter})
		o.compareJSON("retries of "+name, 1.0, retried["redriven"])
		reached = append(reached, o.awaitStoredSent(name)...)

		o.compareJSON("webhook of "+name, o.Webhooks[name][0], o.provider.webhook(o.Addresses[name]))
		o.checkSignatures(name)
	}
	o.stop(o.T)
	o.awaitAddresses(reached)
}

// checkSignatures checks that a webhook was signed with its recorded secrets, and with no other.
func (o *opened) checkSignatures(name string) {
	request := o.provider.latestWebhook(o.Addresses[name])
	secrets := o.Secrets[name]
	if got := len(strings.Fields(request.header.Get("webhook-signature"))); got != len(secrets) {
		o.Errorf("%s: got %d signatures, want %d", name, got, len(secrets))
	}
	for _, secret := range secrets {
		receiver, err := standardwebhooks.NewWebhook(secret)
		must(o.T, err)
		if err := receiver.Verify(request.body, request.header); err != nil {
			o.Errorf("%s: verify with %s: %v", name, secret, err)
		}
	}
}
