package lab

import (
	"context"
	"os"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"github.com/notifier/notifier/servertest/browser"
)

// waitFor waits until a JavaScript condition is true in the page.
func waitFor(t *testing.T, ctx context.Context, condition string) {
	t.Helper()
	for ctx.Err() == nil {
		// Polling fails if the page navigates, so retry.
		if ok, err := chromedp.Run(ctx, chromedp.Poll[bool](condition)); ok && err == nil {
			return
		}
	}
	t.Fatalf("timed out waiting for: %s", condition)
}

// Runs three scenarios and then all of them in a browser, and checks the accessibility of each
// result.
func TestBrowser_ThreeFailures(t *testing.T) {
	t.Parallel()
	l := openLab(t)
	ctx := browser.Open(t)
	browser.Do(t, ctx, chromedp.EmulateViewport(1100, 844), chromedp.Navigate(l.URL))
	for _, tc := range []struct{ hop, scenario, want string }{
		{"worker", "not-arrived", "claim_first: lost, send_first: once"},
		{"balancer", "no-ledger", "claim_first: twice, send_first: twice"},
		{"device", "collapse", "claim_first: once, send_first: once"},
	} {
		browser.Do(t, ctx, chromedp.Click(chromedp.CSS(`.hops a[href="/?hop=`+tc.hop+`"]`)))
		waitFor(t, ctx, `document.readyState === "complete" && location.search === "?hop=`+tc.hop+`"`)
		browser.Do(t, ctx, chromedp.Click(chromedp.CSS(`input[value="`+tc.scenario+`"]`)), chromedp.Click(chromedp.CSS("form button")))
		// The live region announces the result to screen readers.
		waitFor(t, ctx, `document.getElementById("announcement").textContent === "`+tc.want+`" && location.search.endsWith("play=`+tc.scenario+`")`)
		checkAccessibility(t, ctx)
	}
	browser.Do(t, ctx, chromedp.Click(chromedp.CSS(".run-all button")))
	waitFor(t, ctx, `document.querySelectorAll("#all ~ table td.dim").length === 0`)
	checkAccessibility(t, ctx)
}

// checkAccessibility fails on horizontal overflow and on serious axe violations.
func checkAccessibility(t *testing.T, ctx context.Context) {
	t.Helper()
	axe, err := os.ReadFile("../../../dashboard/testdata/axe-core-4.14.1/axe.min.js")
	if err != nil {
		t.Fatal(err)
	}
	for _, window := range []struct {
		width  int64
		scheme string
	}{{390, "light"}, {1100, "dark"}} {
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
			found.violations.filter((v) => ["serious", "critical"].includes(v.impact)).map((v) => v.help + ": " + v.nodes.map((n) => n.html).join(" ")))`, chromedp.EvalAwaitPromise))
		if err != nil {
			t.Fatal(err)
		}
		if len(violations) > 0 {
			t.Errorf("%d wide, %s: %s", window.width, window.scheme, strings.Join(violations, "\n"))
		}
	}
}
