package dashboard_test

import (
	"net/http"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/notifier/notifier/internal/testkit/servertest/browser"
	"github.com/notifier/notifier/internal/testkit/uitest"
)

// With a support key, an agent finds, unblocks and resends a bounced customer's receipt, as in docs/guides/support.md.
func TestBrowser_Support(t *testing.T) {
	t.Parallel()
	s := startShop(t)
	s.send("receipt", "order-40/receipt", "u_7", emailTo("bob@example.com"))
	s.bounce("order_shipped", "order-41/shipped", "u_42", `{"email": [{"address": "ann@example.com"}], "sms": [{"number": "+15555550100"}]}`)
	receipt := s.send("receipt", "order-42/receipt", "u_42", emailTo("ann@example.com"))
	before := len(s.providers.Effects())

	o := &operator{t: t, ctx: browser.Open(t)}
	see := func(name, text string) {
		t.Helper()
		o.waitForText(text)
		screenshot(t, o.ctx, name)
	}
	browser.Do(t, o.ctx, chromedp.EmulateViewport(1440, 900))
	browse(t, o.ctx, s.url+"/notifications")
	o.submit("#key", supportKey)
	o.waitForText("u_7 b***@example.com")
	o.submit("#q", "u_42")
	uitest.WaitFor(t, o.ctx, `document.querySelectorAll("tbody tr").length === 2`)
	o.waitForText("sent email failed order_shipped")
	see("support-1-search", "suppressed invalid_address receipt u_42")

	o.click(`tbody a[href$="` + receipt.ID.String() + `"]`)
	see("support-2-suppressed", "Not sent: blocked because the address bounced or is invalid")
	if evaluate[bool](t, o.ctx, `!!document.querySelector(".redrive")`) {
		t.Error("a redrive is offered while the suppression is active")
	}
	o.click(".suppression a")
	o.waitForText("a***@example.com u_42 invalid_address email")
	o.click(".action summary")
	uitest.Type(t, o.ctx, ".action [name=why]", "ticket 4711: mailbox restored")
	see("support-3-remove", "Remove suppression")
	o.click(".action button")
	o.waitForText("Suppression removed.")
	o.click(".redrive summary")
	see("support-4-redrive", "No suppression blocks this delivery any more.")
	o.submit(".redrive [name=why]", "ticket 4711")
	o.waitForText("Redriven by sam ticket 4711")
	see("support-5-sent", "Sent once; accepted by the email provider")

	// Submitting the redrive again, as after a lost response, sends nothing more.
	s.callAPI(t, supportKey, http.MethodPost, "/v1/deliveries/"+receipt.Deliveries[0].ID.String()+"/redrive", "{}", nil)
	if n := s.send("receipt", "order-42/receipt", "u_42", emailTo("ann@example.com")); len(n.Deliveries) != 2 {
		t.Errorf("got %d deliveries, want the original and one redrive", len(n.Deliveries))
	}
	if more := s.providers.Effects()[before:]; len(more) != 1 || !more[0].TookEffect || more[0].Address != "ann@example.com" {
		t.Errorf("the provider received %+v, want exactly one more email to ann@example.com", more)
	}

	o.click(`#details a[href*="policies"]`)
	o.waitForText("Idempotency-Key: example-1/receipt")
	o.click("#request .copy")
	uitest.WaitFor(t, o.ctx, `document.getElementById("news").textContent === "Copied"`)
	see("policy", "Variables")
	browser.Do(t, o.ctx, chromedp.EmulateViewport(390, 844))
	if wider := evaluate[int](t, o.ctx, `document.documentElement.scrollWidth - innerWidth`); wider > 0 {
		t.Errorf("the policy page is %d pixels wider than a phone", wider)
	}
	screenshot(t, o.ctx, "policy-phone")
}
