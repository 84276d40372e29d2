package dashboard_test

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"github.com/notifier/notifier/internal/ingress/dashboard"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest/browser"
	"github.com/notifier/notifier/internal/testkit/uitest"
)

// browseFromLosAngeles opens a dashboard's first page, and waits until it has reloaded in the browser's time zone.
func browseFromLosAngeles(t *testing.T, ctx context.Context, url string) {
	t.Helper()
	if _, err := chromedp.Call(ctx, emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: "America/Los_Angeles"}); err != nil {
		t.Fatal(err)
	}
	browse(t, ctx, url)
	uitest.WaitFor(t, ctx, `/ P[SD]T$/.test(document.getElementById("updated").textContent)`)
}

// checkLongValues checks that long values push no cell out of view, on a phone or a laptop.
func checkLongValues(t *testing.T, ctx context.Context) {
	long := strings.Repeat("long", 16)
	f := newIncidentFake(t, time.Now())
	f.pauses[0].Type = long
	f.pauses[0].By = long
	f.pauses[0].Why = long + long + ". Do not resume."
	f.suppressions[0].Recipient = long
	f.suppressions[0].Type = long
	f.suppressions[0].Evidence = long + long
	f.unresolved[0].Type = long
	f.unresolved[0].Account = long
	f.fanouts[0].Key = long
	f.notifications[0].Type = long
	s := httptest.NewServer(dashboard.New(f.config()))
	defer s.Close()
	const hiddenCells = `[...document.querySelectorAll("tbody tr > :not(:empty)")].filter((cell) => {
		const outside = cell.getBoundingClientRect().right > cell.closest(".panel").getBoundingClientRect().right;
		const cut = !cell.checkVisibility() || cell.scrollWidth > cell.clientWidth;
		return outside || cut && !cell.closest(".notifications");
	}).map((cell) => cell.textContent)`
	paths := []string{"/pauses", "/suppressions", "/attention", "/fanouts", "/policies?type=receipt", "/notifications"}
	for _, path := range testkit.Size([]string{"/pauses", "/notifications"}, paths) {
		browse(t, ctx, s.URL+path)
		for _, width := range []int64{390, 1280} {
			browser.Do(t, ctx, chromedp.EmulateViewport(width, 844))
			evaluate[any](t, ctx, `document.querySelectorAll("details").forEach((d) => d.open = true)`)
			if hidden := evaluate[[]string](t, ctx, hiddenCells); len(hidden) > 0 {
				t.Errorf("%s hides %q at %d pixels", path, hidden, width)
			}
		}
	}
	uitest.Click(t, ctx, "tbody .badge") // any part of a row opens its notification
	uitest.WaitForText(t, ctx, "Timeline")
}

// keepRowsInPlace checks that a new suppression appears only when the pointer and the focus have left the row below it.
func (o *operator) keepRowsInPlace() {
	suppress := func(recipient string) {
		o.callAPI("POST", "/v1/suppressions", `{"recipient": "`+recipient+`"}`, &struct{}{})
	}
	wantAfterRefresh := func(condition string) {
		o.t.Helper()
		ok, err := chromedp.Run(o.ctx, chromedp.Evaluate[bool](`refresh().then(() => `+condition+`)`, chromedp.EvalAwaitPromise))
		if err != nil || !ok {
			o.t.Fatalf("after a refresh, %s is false: %v", condition, err)
		}
	}
	const deferred = `document.querySelector("tbody tr").innerText.includes("u_old") && !document.getElementById("deferred").hidden`
	suppress("u_old")
	o.followSidebarLink("/suppressions", "u_old")
	browser.Do(o.t, o.ctx, chromedp.Focus(chromedp.CSS("tbody summary")))
	suppress("u_new")
	wantAfterRefresh(deferred + ` && document.activeElement.matches("tbody summary")`)
	o.click("tbody .badge") // leaves only the pointer in the row
	wantAfterRefresh(deferred)
	wantAfterRefresh(deferred)
	o.click("h1")
	wantAfterRefresh(`document.querySelector("tbody tr").innerText.includes("u_new")`)
}

// signInDuringAction checks that a form whose session has ended leads back to its page and anchor.
func (o *operator) signInDuringAction() {
	const page = "/pauses?type=note#pause"
	browse(o.t, o.ctx, o.s.url+page)
	o.submit("#key", apiKey)
	o.waitForText("Pause sending")
	const signOut = `document.getElementById("auto-refresh").checked = false;
		fetch("sign-out", {method: "POST", body: new URLSearchParams(new FormData(document.querySelector("footer form")))}).then((r) => r.ok)`
	if _, err := chromedp.Run(o.ctx, chromedp.Evaluate[bool](signOut, chromedp.EvalAwaitPromise)); err != nil {
		o.t.Fatal(err)
	}
	o.click("#pause button")
	o.waitForText("Your session has ended")
	o.submit("#key", apiKey)
	o.waitForText("Pause sending")
	if got := evaluate[string](o.t, o.ctx, "location.href"); got != o.s.url+page {
		o.t.Errorf("got %s, want %s", got, page)
	}
}
