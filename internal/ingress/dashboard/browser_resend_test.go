package dashboard_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest/browser"
	"github.com/notifier/notifier/internal/testkit/uitest"
)

// see waits for a text, and checks the page on a phone and on a laptop.
func (o *operator) see(name, text string) {
	o.t.Helper()
	o.waitForText(text)
	for _, window := range []struct {
		name  string
		width int64
	}{{"phone", 390}, {"laptop", 1280}} {
		browser.Do(o.t, o.ctx, chromedp.EmulateViewport(window.width, 800))
		const clipped = `[...document.querySelectorAll(".scroll:has(.figures, .notifications), .tiles dd, .figures td")]
			.filter((e) => e.scrollWidth > e.clientWidth + 1).map((e) => e.innerText)`
		if texts := evaluate[[]string](o.t, o.ctx, clipped); len(texts) > 0 {
			o.t.Errorf("%s on a %s: clipped %q", name, window.name, texts)
		}
		screenshot(o.t, o.ctx, name+"-"+window.name)
	}
}

// An agent goes from the overview to a sent email, and resends it to the same and to a corrected address.
func TestBrowser_Resend(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	s := startShop(t)
	original := s.send("statement", "may/statement", "u_42", emailTo("ann@example.com"))
	s.send("news", "may/news", "u_7", emailTo("bob@example.com"))

	o := &operator{t: t, ctx: browser.Open(t)}
	browse(t, o.ctx, s.url+"/")
	o.submit("#key", supportKey)
	o.see("resend-1-overview", "Accepted 2 notifications Sent 2")
	o.click("#totals a")
	o.waitForText("u_42 a***@example.com")
	o.see("resend-2-list", "Your statement")
	o.click(`tbody a[href$="` + original.ID.String() + `"]`)
	o.click(".resend summary")
	o.see("resend-3-form", "This sends the same content to a***@example.com again")
	form := evaluate[string](t, o.ctx, `new URLSearchParams(new FormData(document.querySelector(".resend form"))).toString()`)
	o.submit(".resend [name=why]", "ticket 4712")
	o.waitForText("Resend accepted as this new notification.")
	o.see("resend-4-sent", "Resend of "+original.Deliveries[0].ID.String())

	// Submit the same form again, as after a lost response.
	evaluate[any](t, o.ctx, `fetch("./`+original.ID.String()+`", {method: "POST", body: new URLSearchParams("`+form+`")})
		.then((r) => r.text()).then((text) => { window.secondResponse = text; }); null`)
	uitest.WaitFor(t, o.ctx, `window.secondResponse?.includes("in the meantime, so nothing more was sent")`)

	browse(t, o.ctx, s.url+"/notifications/"+original.ID.String())
	o.click(".resend summary")
	o.submit(".resend [name=address]", "not an address")
	uitest.WaitFor(t, o.ctx, `!!document.querySelector("main > .problem:not([hidden])") && document.querySelector(".resend[open] [name=address]").value === "not an address"`)
	o.submit(".resend [name=address]", "anna@example.org")
	o.waitForText("a***@example.org")

	var got []string
	eventually(t, func() bool { return len(s.providers.Effects()) >= 4 }, func() string { return "the resends arrive" })
	for _, e := range s.providers.Effects() {
		got = append(got, e.Address)
	}
	slices.Sort(got)
	if diff := cmp.Diff([]string{"ann@example.com", "ann@example.com", "anna@example.org", "bob@example.com"}, got); diff != "" {
		t.Errorf("the provider's log (-want +got):\n%s", diff)
	}
}

// An agent follows a bounce from the overview, resends it to a corrected address, and leaves nothing for a colleague.
func TestBrowser_ResendAfterBounce(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	s := startShop(t)
	original := s.bounce("statement", "may/statement", "u_42", emailTo("typo@example.com"))

	o := &operator{t: t, ctx: browser.Open(t)}
	browse(t, o.ctx, s.url+"/")
	o.submit("#key", supportKey)
	o.waitForText("1 delivery needs attention.")
	if got := evaluate[string](t, o.ctx, `document.querySelector(".tenant").innerText`); got != "Tenant default" {
		t.Errorf("got %q, want the tenant's name", got)
	}
	o.click(`#totals a[href*="rejected"]`)
	o.see("bounce-1-list", "Your statement")

	const visibleFields = `[...document.querySelectorAll(".filters .field")].filter((f) => f.checkVisibility()).length`
	uitest.WaitFor(t, o.ctx, visibleFields+" === 8") // the link has set a filter
	browser.Do(t, o.ctx, chromedp.EmulateViewport(390, 800))
	browse(t, o.ctx, evaluate[string](t, o.ctx, "location.href"))
	uitest.WaitFor(t, o.ctx, visibleFields+" === 1") // a phone folds the filters
	o.waitForText("state: rejected, expired, dead")
	o.click("#filters summary")
	uitest.WaitFor(t, o.ctx, visibleFields+` === 8 && !document.querySelector(".folded-filters").checkVisibility()`)

	o.click(`tbody a[href$="` + original.ID.String() + `"]`)
	o.see("bounce-2-original", "Further messages to this address are blocked.")
	if text := evaluate[string](t, o.ctx, `document.body.innerText`); strings.Contains(text, "STOP") || strings.Count(text, "the address is invalid") != 1 {
		t.Errorf("want the reason once, and no advice about STOP:\n%s", text)
	}
	o.click(".resend summary")
	evaluate[string](t, o.ctx, `document.querySelector(".resend [name=why]").value = "ticket 4712"`)
	o.submit(".resend [name=address]", "ann@example.com")
	o.waitForText("Queued by sam")
	o.waitForText("Sent once")
	o.click(".history a")
	o.waitForText("ticket 4712 as dlv_")
	o.see("bounce-3-resent", "sam resent this message")

	browse(t, o.ctx, s.url+"/attention")
	o.waitForText("No deliveries need attention.")
	browse(t, o.ctx, s.url+"/")
	o.see("bounce-4-overview", "No finished delivery needs attention.")

	sameAddress := s.bounce("order_shipped", "order-7", "u_7", emailTo("gone@example.com"))
	browse(t, o.ctx, s.url+"/notifications/"+sameAddress.ID.String())
	o.click(".unavailable summary")
	o.waitForText("Resend is unavailable: the address is blocked")
}
