package sms_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"testing"

	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/sms"
)

// wantVerdict checks a live check's result, which is "ok", "error: …" or "not verified: …".
func wantVerdict(t *testing.T, c sms.Config, want string) {
	t.Helper()
	var verifier channels.LiveVerifier = openWithConfig(t, c)
	notes, err := verifier.Verify(t.Context())
	got := "ok"
	if err != nil {
		got = "error: " + err.Error()
	} else if len(notes) > 0 {
		got = "not verified: " + strings.Join(notes, "; ")
	}
	if !strings.HasPrefix(got, want) || strings.Contains(got, gatewaySecret) {
		t.Errorf("%s from %s: got %q, want %q", c.Provider, c.From, got, want)
	}
}

func TestVerify_Simulated(t *testing.T) {
	t.Parallel()
	s := startProvider(t)
	const owned, foreign = "+15005550006", "+15005550007"
	for _, test := range [][3]string{
		{"twilio", owned, "ok"},
		{"twilio", foreign, "error: the Twilio account does not own the number " + foreign},
		{"twilio", "12345", "error: the Twilio account does not own the short code"},
		{"twilio", "MG0123456789abcdef0123456789abcdef", "ok"},
		{"twilio", "Shop", "not verified: the sender, because each destination country"},
		{"vonage", owned, "ok"},
		{"vonage", foreign, "not verified: the sender, because the account does not own"},
		{"vonage", "Shop", "not verified: the sender, because only phone numbers"},
		{"telnyx", owned, "ok"},
		{"telnyx", foreign, "error: the account does not own " + foreign},
		{"testdata/acme.yaml", owned, "not verified: the sender, because the definition has no sender_check"},
	} {
		c := simulatedAccount(s)
		if test[0] != "twilio" {
			c = gatewayAccount(test[0], s.HTTPURL())
		}
		c.From = test[1]
		wantVerdict(t, c, test[2])
		if c.Vars != nil {
			for name := range *c.Vars {
				(*c.Vars)[name] = "invalid"
			}
			wantVerdict(t, c, "error: bad_credentials: 401")
		}
	}
	if all := s.Effects(); len(all) != 0 {
		t.Errorf("the checks sent %+v", all)
	}
}

// serveResources serves JSON bodies by the last element of the path, and 404 for the others.
func serveResources(t *testing.T, bodies map[string]string) string {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, ok := bodies[path.Base(r.URL.Path)]
		if !ok || r.Method != http.MethodGet {
			http.NotFound(w, r)
			return
		}
		_, _ = io.WriteString(w, body)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestVerify_TwilioSenders(t *testing.T) {
	t.Parallel()
	const account, service, number = "AC00000000000000000000000000000001", "MG0123456789abcdef0123456789abcdef", "+15005550006"
	type bodies = map[string]string
	const numbers, empty = "IncomingPhoneNumbers.json", `{"meta":{},"list":[]}`
	for _, test := range []struct {
		from   string
		bodies bodies
		want   string
	}{
		{number, bodies{numbers: `{"incoming_phone_numbers":[{"phone_number":"+15005550006","capabilities":{"sms":false}}]}`}, "error: the number +15005550006 cannot send SMS"},
		{number, bodies{numbers: `{"incoming_phone_numbers":[{"phone_number":"+150055500061"}]}`}, "error: the Twilio account does not own"},
		{number, bodies{numbers: `{"incoming_phone_numbers":[]}`, account + ".json": `{"status":"active","type":"Trial"}`}, "not verified: the sender, because a trial"},
		{number, bodies{numbers: `{"incoming_phone_numbers":[{"phone_number":"` + number + `"}]}`, account + ".json": `{"status":"active","type":"Trial"}`},
			"not verified: the recipients, because a trial account can send only to verified numbers; the text, because a trial account may allow only Twilio's sample texts until you upgrade it"},
		{number, bodies{}, "not verified: the sender, because the phone numbers could not be listed"},
		{"12345", bodies{"ShortCodes.json": `{"short_codes":[{"short_code":"12345"}]}`}, "ok"},
		{service, bodies{"Services": empty}, "error: the Twilio account has no messaging service"},
		{service, bodies{}, "not verified: the sender, because the messaging services could not be listed"},
		{service, bodies{service: "{}", "PhoneNumbers": empty, "ShortCodes": `{"short_codes":[{}]}`}, "ok"},
		{service, bodies{service: "{}", "PhoneNumbers": empty, "ShortCodes": empty, "AlphaSenders": empty, "DestinationAlphaSenders": empty, "ChannelSenders": empty},
			"error: the messaging service " + service + " has no senders"},
	} {
		if test.bodies[account+".json"] == "" {
			test.bodies[account+".json"] = `{"status":"active","type":"Full"}`
		}
		wantVerdict(t, sms.Config{AccountConfig: channels.AccountConfig{Endpoint: serveResources(t, test.bodies), AllowPrivate: true},
			Provider: "twilio", AccountSID: account, AuthToken: gatewaySecret, From: test.from}, test.want)
	}
}

func TestVerify_GatewayResponses(t *testing.T) {
	t.Parallel()
	type bodies = map[string]string
	unchecked, _, _ := strings.Cut(readText(t, "testdata/acme.yaml"), "check:")
	for _, test := range []struct {
		gateway string
		bodies  bodies
		want    string
	}{
		{"telnyx", bodies{}, "error: the credential check returned 404"},
		{"telnyx", bodies{"balance": "{}"}, "not verified: the sender, because its lookup returned 404"},
		{"telnyx", bodies{"balance": "{}", "+15005550006": `{"data":{"messaging_profile_id":null}}`}, "error: the account does not own"},
		{"telnyx", bodies{"balance": "{}", "+15005550006": `{"data":{"messaging_profile_id":false}}`}, "error: the account does not own"},
		{"vonage", bodies{"get-balance": `{"messages":[{"status":"4"}]}`}, "error: bad_credentials: 200 4"},
		{writeDefinition(t, unchecked), bodies{}, "not verified: the credentials, because the definition has no check; the sender"},
	} {
		wantVerdict(t, gatewayAccount(test.gateway, serveResources(t, test.bodies)), test.want)
	}
}
