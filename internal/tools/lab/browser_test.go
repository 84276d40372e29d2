package lab

import (
	"context"
	"os"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/uitest"
	"github.com/notifier/notifier/servertest/browser"
)

// Runs three scenarios and then all of them in a browser, and checks the accessibility of each
// result.
func TestBrowser_ThreeFailures(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	l := openLab(t)
	ctx := browser.Open(t)
	browser.Do(t, ctx, chromedp.EmulateViewport(1100, 844), chromedp.Navigate(l.URL))
	for _, tc := range []struct{ hop, scenario, want string }{
		{"worker", "not-arrived", "claim_first: lost, send_first: once"},
		{"balancer", "no-ledger", "claim_first: twice, send_first: twice"},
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
	uitest.WaitFor(t, ctx, `document.querySelectorAll("#all ~ table td.dim").length === 0`)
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
