package dashboard_test

import (
	"slices"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier/internal/testkit/uitest"
	"github.com/notifier/notifier/servertest/browser"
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
	evaluate[any](t, o.ctx, `fetch("./`+original.ID.String()+`", {method: "POST", body: new URLSearchParams("`+form+`")}).then((r) => location.assign(r.url)); null`)
	o.waitForText("This form was already submitted, so nothing more was sent.")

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
