package dashboard_test

import (
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
)

func TestStopAndStart(t *testing.T) {
	t.Parallel()
	const to, path = `{"sms": [{"number": "+15555550100"}]}`, "/v1/receipts/sms.main"
	s := startShop(t)
	site := s.signIn(t)
	s.providers.SetFaults([]simulate.Fault{{Channel: "sms", Kind: simulate.FaultDeadToken, Reason: "21610", Times: 1}})
	page := site.get(t, "/notifications/"+s.send("order_shipped", "stop", "u_1", to).ID.String())
	page.wantText(t, http.StatusOK, "the recipient replied STOP", "the number is valid, so keep it")
	if text := page.text("main"); strings.Contains(text, "address is invalid") || strings.Contains(text, "remove the address") {
		t.Errorf("the page treats a STOP as an invalid number: %s", text)
	}

	form := url.Values{"SmsStatus": {"received"}, "MessageSid": {"SM1"}, "From": {"+15555550100"}, "Body": {"Start"}}
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, s.url+path, strings.NewReader(form.Encode()))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("X-Twilio-Signature", simulate.TwilioSignature(s.providers.Files().TwilioAuthToken, "http://127.0.0.1:8080"+path, form))
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if body, err := io.ReadAll(res.Body); err != nil || string(body) != "<Response/>" || res.Header.Get("Content-Type") != "text/xml" {
		t.Fatalf("got %s %v %s, %v; want empty TwiML", res.Status, res.Header, body, err)
	}
	s.wantSuppressions(supportKey, "")
	s.wantSuppressions(supportKey, "ended=true&recipient=u_1", "stop::u_1")
	s.wantSuppressions(bankKey, "ended=true")
	site.get(t, "/suppressions?ended=true").wantText(t, http.StatusOK, "by provider replied START")
	if n := s.send("order_shipped", "start", "u_1", to); n.State != notifier.StateSent {
		t.Errorf("after START: got %s, want sent", n.State)
	}
}
