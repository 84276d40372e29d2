package dashboard_test

import (
	"net/url"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest/browser"
	"github.com/notifier/notifier/internal/testkit/uitest"
)

// An operator submits forms whose pages are out of date, because a colleague has acted or more deliveries have failed.
func TestBrowser_OutdatedForms(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	s := startShop(t)
	colleague := s.signIn(t)
	o := &operator{t: t, ctx: browser.Open(t)}
	browse(t, o.ctx, s.url+"/")
	o.submit("#key", apiKey)
	o.waitForText("No problems detected")

	s.loseReply("seen")
	browse(t, o.ctx, s.url+colleague.awaitText(t, "/attention", "Review").link("Review"))
	later := s.loseReply("later")
	o.click("[value=again]", "[name=force]")
	o.submit("[name=why]", "not in the log")
	o.see("outdated-1-group", "1 news delivery redriven.")

	bounced := s.reject("bounced")
	browse(t, o.ctx, s.url+"/notifications/"+bounced.ID.String())
	o.click(".resend summary") // an open form stops the automatic refresh
	colleague.submit(t, colleague.fillDeliveryForm(t, bounced, "redrive", nil))
	o.submit(".resend [name=why]", "ticket 4711")
	o.see("outdated-2-resend", "so nothing more was sent")
	if got, other := s.countCopies(bounced.ID), s.countCopies(later.ID); got != 1 || other != 0 {
		t.Errorf("got %d and %d copies, want 1 of the bounced email and none of the later failure", got, other)
	}

	path := s.hold(colleague, "overdue-a", 5, 2)
	browse(t, o.ctx, s.url+path)
	s.hold(colleague, "overdue-b", 1, 3)
	o.submit("#release [name=why]", "checked")
	o.see("outdated-3-joined", "More deliveries have joined")
	colleague.submitForm(t, path, findFormName(t, colleague.get(t, path), "cancel"), url.Values{"why": {"mistake"}})
	o.click("#release [name=include_new]", "#release button")
	o.see("outdated-4-cancelled", "Already cancelled")

	browse(t, o.ctx, s.url+"/suppressions")
	o.click("#add summary")
	o.submit("#add [name=recipient]", "ann@example.com")
	o.see("outdated-5-recipient", "no notification has used this recipient ID")

	// Another tab signs out and in again, which replaces the cookie.
	evaluate[any](t, o.ctx, `(async () => {
		const post = (form, key) => fetch(form.getAttribute("action"), {method: "POST", body: new URLSearchParams([...new FormData(form)].map(
			([name, value]) => [name, name === "key" ? key : value]))}).then((r) => r.text());
		document.getElementById("auto-refresh").checked = false;
		const signIn = new DOMParser().parseFromString(await post(document.querySelector("footer form")), "text/html");
		window.signedIn = (await post(signIn.querySelector("form"), "`+apiKey+`")).includes("Sign out");
	})(); null`)
	uitest.WaitFor(t, o.ctx, "window.signedIn === true")
	o.click("footer button")
	uitest.WaitFor(t, o.ctx, `!!document.getElementById("key")`)
}

func TestBrowser_PauseAndResumeEndAtTheList(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	s := startShop(t)
	o := &operator{t: t, ctx: browser.Open(t)}
	browser.Do(t, o.ctx, chromedp.EmulateViewport(390, 600))
	browse(t, o.ctx, s.url+"/")
	o.submit("#key", apiKey)
	o.waitForText("No problems detected")
	wantListInView := func(report string) {
		t.Helper()
		o.waitForText(report)
		uitest.WaitFor(t, o.ctx, `(() => {
			const heading = document.querySelector("#pauses h2").getBoundingClientRect();
			return heading.top >= document.querySelector(".note").getBoundingClientRect().bottom && heading.bottom < innerHeight / 2;
		})()`)
	}
	browse(t, o.ctx, s.url+"/pauses?type=news#pause")
	o.submit("#pause [name=why]", "wrong text")
	wantListInView("Paused: type news")
	screenshot(t, o.ctx, "paused-phone")

	browse(t, o.ctx, s.url+"/pauses?type=statement#pause")
	o.click(".action summary", ".action button")
	wantListInView("Resumed: type news")
}
