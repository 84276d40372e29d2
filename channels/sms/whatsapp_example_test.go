package sms_test

import (
	"net/url"
	"strings"
	"testing"

	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/sms"
)

// whatsAppAccount returns an account with the definition of examples/whatsapp.
func whatsAppAccount(endpoint string) sms.Config {
	c := gatewayAccount("../../examples/whatsapp/twilio-whatsapp.yaml", endpoint)
	c.Vars = &map[string]string{"account_sid": "AC1", "auth_token": gatewaySecret, "content_sid": "HX1"}
	return c
}

func TestWhatsAppDefinition_RequestsCallbackRetries(t *testing.T) {
	t.Parallel()
	endpoint, requests := startGateway(t, 201, `{"sid":"MM1"}`)
	sendAttempt(t, openSigning(t, whatsAppAccount(endpoint)), newDelivery(t, "+15555550123", "{}"), 1)
	form, _ := url.ParseQuery((<-requests).body)
	if got := form.Get("StatusCallback"); !strings.HasSuffix(got, "#rc=5&rp=all") {
		t.Errorf("got the callback URL %q, want Twilio's retry settings in its fragment", got)
	}
}

func TestWhatsAppDefinition_Responses(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		status int
		body   string
		want   channels.Result
	}{
		{400, `{"code":63003}`, wantRejected},
		{422, `{"code":63003}`, wantRejected},
		{422, `{"code":63007}`, wantAccount},
		{400, `{"code":21608}`, wantDestination},
		{422, `{"code":572002}`, wantDestination},
		// Only Twilio's error code proves that nothing was sent.
		{422, `{"code":422}`, wantRejected},
		{422, "<html>", wantRejected},
		{500, `{"code":572002}`, wantUnknown},
	} {
		endpoint, _ := startGateway(t, test.status, test.body)
		got := sendAttempt(t, openSigning(t, whatsAppAccount(endpoint)), newDelivery(t, "+15555550123", "{}"), 1)
		got.ProviderStatus = ""
		if got != test.want {
			t.Errorf("%d %s: got %+v, want %+v", test.status, test.body, got, test.want)
		}
	}
}
