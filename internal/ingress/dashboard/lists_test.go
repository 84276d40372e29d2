package dashboard_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/storage/fanout"
)

// A list shows each subject and masked address, but no secret and no complete address.
func TestList_ShowsSubjects(t *testing.T) {
	t.Parallel()
	s := startShop(t)
	s.send("receipt", "order-42/receipt", "u_1", `{"email": [{"address": "accounts@example.org", "role": "cc"}, {"address": "ann@example.com"}]}`)
	s.send("order_shipped", "order-42/shipped", "u_2", `{"email": [{"address": "bob@example.com"}], "sms": [{"number": "+15555550100"}]}`)
	s.send("pin", "pin-1", "u_3", emailTo("cy@example.com"))
	site := s.signIn(t)
	list := site.awaitText(t, "/notifications", "u_1 a***@example.com", "Your receipt for order 1042", "u_2 b***@example.com", "u_3 c***@example.com", "pin-1")
	for _, hidden := range []string{"Your PIN", "ann@", "order-42/receipt"} {
		if strings.Contains(list.text("main"), hidden) {
			t.Errorf("the list shows %q", hidden)
		}
	}
	site.awaitText(t, "/notifications?channel=sms", "u_2 ***0100")
}

func TestFanout_ShowsWhyItWaits(t *testing.T) {
	t.Parallel()
	s := startShop(t)
	site, sendAt := s.signIn(t), time.Now().Add(48*time.Hour).UTC()
	s.callAPI(t, apiKey, http.MethodPost, "/v1/pauses", `{"type": "statement"}`, nil)
	for key, fields := range map[string]string{
		"later":  `"type": "news", "send_at": "` + sendAt.Format(time.RFC3339) + `"`,
		"held":   `"type": "statement"`,
		"secret": `"type": "pin", "data": {"pin": "4711"}`,
	} {
		body := `{"key": "` + key + `", ` + fields + `, "recipients": [{"recipient": "u_1", "to": ` + emailTo("ann@example.com") + `}]}`
		if status := s.callAPI(t, apiKey, http.MethodPost, "/v1/fanouts", body, nil); status >= http.StatusMultipleChoices {
			t.Fatalf("%s: got status %d", key, status)
		}
	}
	page := func(key string) response { return site.get(t, "/fanouts?id="+fanout.ID("default", key)) }
	site.awaitText(t, "/fanouts", "later scheduled next send "+sendAt.Format("2 Jan"), "held paused")
	page("later").wantText(t, http.StatusOK, "Next send "+sendAt.Format("2 Jan"), "News")
	page("held").wantText(t, http.StatusOK, "held paused", "Your statement")
	page("secret").wantText(t, http.StatusOK, "The content is hidden because it contains secrets (pin).")
}

// The form appears only if the server would accept it.
func TestResend_OfferedOnlyIfAllowed(t *testing.T) {
	t.Parallel()
	s := startShop(t)
	site := s.signIn(t)
	for typ, want := range map[string]string{"statement": "Or to another address", "receipt": "Resend message", "news": "Resend is unavailable", "pin": "Resend is unavailable"} {
		page := site.get(t, "/notifications/"+s.send(typ, typ, "u_1", emailTo("ann@example.com")).ID.String())
		page.wantText(t, http.StatusOK, want)
		if text := page.text("main"); typ != "statement" && strings.Contains(text, "another address,") || strings.Contains(want, "unavailable") && strings.Contains(text, "Resend message") {
			t.Errorf("%s: the page offers too much: %s", typ, text)
		}
	}
	// A suppressed address needs a replacement, which only some types allow.
	for typ, want := range map[string]bool{"statement": true, "receipt": false} {
		text := site.get(t, "/notifications/"+s.bounce(typ, typ+"/bounced", "u_2", emailTo(typ+"@example.com")).ID.String()).text("main")
		if strings.Contains(text, "To another address") != want || strings.Contains(text, "Resend message") != want {
			t.Errorf("%s after a bounce: got %s, want a form: %t", typ, text, want)
		}
	}
}
