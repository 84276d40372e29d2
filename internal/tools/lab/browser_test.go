package lab

import (
	"context"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest/browser"
	"github.com/notifier/notifier/internal/testkit/uitest"
)

// Watches the table fill, runs several scenarios and then all of them in a browser, and checks the
// accessibility of each result.
func TestBrowser_Scenarios(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	l := openLab(t)
	ctx := browser.Open(t)
	l.SetDashboardURL(l.URL)
	l.runLock <- struct{}{} // delays the filling
	resume := sync.OnceFunc(func() { <-l.runLock })
	defer resume()
	browser.Do(t, ctx, chromedp.EmulateViewport(1280, 844), chromedp.Navigate(l.URL))
	checkAccessibility(t, ctx)
	uitest.Click(t, ctx, `input[value="arrived"]`)
	resume()
	uitest.WaitFor(t, ctx, `document.getElementById("announcement").textContent === "All scenarios finished"`)
	uitest.WaitFor(t, ctx, `document.querySelectorAll(".differs").length === 4 && document.querySelector('[data-outcome="claim_first: lost"]')`)
	// New results must not reset the form.
	uitest.WaitFor(t, ctx, `document.activeElement.matches('input[value="arrived"]:checked')`)
	for _, tc := range []struct{ hop, scenario, want string }{
		{"worker", "not-arrived", "claim_first: lost, send_first: once"},
		{"balancer", "no-ledger", "claim_first: twice, send_first: twice"},
		{"provider", "outage", "claim_first: 2 of 3 kept, send_first: 3 of 3 kept"},
		{"device", "collapse", "claim_first: once, send_first: once"},
	} {
		uitest.Click(t, ctx, `.hops a[href="/?hop=`+tc.hop+`"]`)
		uitest.WaitFor(t, ctx, `location.search === "?hop=`+tc.hop+`"`)
		uitest.Click(t, ctx, `input[value="`+tc.scenario+`"]`)
		uitest.Click(t, ctx, "form button")
		// The live region announces the result to screen readers.
		uitest.WaitFor(t, ctx, `document.getElementById("announcement").textContent === "`+tc.want+`" && location.search.endsWith("play=`+tc.scenario+`")`)
		checkAccessibility(t, ctx)
	}
	uitest.Click(t, ctx, ".run-all button")
	uitest.WaitFor(t, ctx, `document.getElementById("announcement").textContent === "All scenarios finished"`)
	checkAccessibility(t, ctx)
}

// checkAccessibility fails on horizontal overflow and on any axe violation.
func checkAccessibility(t *testing.T, ctx context.Context) {
	t.Helper()
	axe, err := os.ReadFile("../../../internal/ingress/dashboard/testdata/axe-core-4.14.1/axe.min.js")
	if err != nil {
		t.Fatal(err)
	}
	for _, window := range []struct {
		width  int64
		scheme string
	}{{390, "light"}, {1280, "dark"}} {
		media := emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: window.scheme}}}
		if _, err := chromedp.Call(ctx, emulation.SetEmulatedMedia, media); err != nil {
			t.Fatal(err)
		}
		browser.Do(t, ctx, chromedp.EmulateViewport(window.width, 844))
		overflow, err := chromedp.Run(ctx, chromedp.Evaluate[int](`document.documentElement.scrollWidth - innerWidth`))
		if err != nil || overflow > 0 {
			t.Errorf("the page is %d pixels wider than a window of %d: %v", overflow, window.width, err)
		}
		violations, err := chromedp.Run(ctx, chromedp.Evaluate[[]string](string(axe)+`; axe.run(document, {resultTypes: ["violations"]}).then((found) =>
			found.violations.map((v) => v.help + ": " + v.nodes.map((n) => n.html).join(" ")))`, chromedp.EvalAwaitPromise))
		if err != nil {
			t.Fatal(err)
		}
		if len(violations) > 0 {
			t.Errorf("%d wide, %s: %s", window.width, window.scheme, strings.Join(violations, "\n"))
		}
	}
}
