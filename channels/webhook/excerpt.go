package webhook

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/provider/providertext"
	"github.com/notifier/notifier/internal/text/spelling"
)

// showsResponse reports whether an attempt's status may include the start of the response body, which can quote the
// request. It may not if the content is secret, or if the status is copied to a record that erasure does not reach:
// a suppression, or the state of an event webhook.
func showsResponse(d *notifier.Delivery, outcome notifier.Outcome) bool {
	return outcome != notifier.OutcomeSent && outcome != notifier.OutcomeInvalidAddress && !d.Terms.Secret && d.ID != notifier.DeliveryID{}
}

// excerpt returns a response body on one line, without the credentials of the request to address: the account's
// headers, the signatures, and the URL's path and query, which authenticate most chat webhooks.
func (s *Sender) excerpt(body []byte, address string, req *http.Request) string {
	secrets := strings.Fields(req.Header.Get(channels.HeaderWebhookSignature))
	if u, err := url.Parse(spelling.URL(address)); err == nil {
		secrets = append(secrets, u.RequestURI(), u.Path)
		for _, values := range u.Query() {
			secrets = append(secrets, values...)
		}
		for _, values := range s.headers[originOf(u)] {
			_, token, _ := strings.Cut(values[0], " ") // as in "Bearer TOKEN"
			secrets = append(secrets, values[0], token)
		}
	}
	if user, password, ok := req.BasicAuth(); ok {
		secrets = append(secrets, user, password)
	}
	return providertext.Redactor{Credentials: secrets}.RemoveQuotes(string(body))
}
