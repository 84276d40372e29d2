package dashboard_test

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/ingress/dashboard"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest/browser"
	"github.com/notifier/notifier/internal/testkit/uitest"
)

// An operator uses every page and action of a real server, behind a proxy with a sub-path.
func TestBrowser_OnCall(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	s := startServer(t)
	target, err := url.Parse(s.url)
	if err != nil {
		t.Fatal(err)
	}
	proxy := httptest.NewServer(http.StripPrefix(proxyPrefix, httputil.NewSingleHostReverseProxy(target)))
	t.Cleanup(proxy.Close)
	s.url = proxy.URL + proxyPrefix
	o := &operator{t, browser.Open(t), s}

	browse(t, o.ctx, s.url+"/notifications")
	o.submit("#key", apiKey)
	o.waitForText("No notifications found")
	s.send(t, "note", "first", "/fine")
	o.waitForText("note u_1") // after an automatic refresh
	o.submit("#q", "first")
	o.waitForText("Sent once; accepted by the receiver")
	o.click(".trace summary", ".copy")
	// The copy button shows "Copied" only briefly, but the ARIA live region keeps the text.
	uitest.WaitFor(t, o.ctx, `document.getElementById("news").textContent === "Copied"`)

	o.resolveAndRedriveFailures()
	o.pauseAndCancel()
	o.addAndRemoveSuppression()
	o.keepRowsInPlace()

	o.followSidebarLink("/policies", "note at most once")
	o.click("tbody a")
	o.waitForText("retry.max_attempts 1")
	o.followSidebarLink("/", "webhook.out working")
	o.click(`.segments a[href$="7d"]`)
	o.waitForText("per 2 h")
	o.waitForText("Median") // the legend of a chart

	// A link from another site opens the page without a second sign-in.
	chat := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `<!doctype html><main><a href="`+s.url+`/notifications?q=first#details">an alert</a></main>`)
	}))
	defer chat.Close()
	browse(t, o.ctx, strings.Replace(chat.URL, "127.0.0.1", "localhost", 1))
	o.click("a")
	o.waitForText("Sent once; accepted by the receiver")
	uitest.WaitFor(t, o.ctx, `location.hash === "#details"`)
	o.click("footer button")
	o.waitForText("Sign in")
	o.signInDuringAction()
}

type operator struct {
	t   *testing.T
	ctx context.Context
	s   *server
}

func (o *operator) resolveAndRedriveFailures() {
	o.s.providers.SetFaults([]simulate.Fault{{Channel: "webhook", Kind: simulate.FaultDropReply}})
	o.sendAndWait("note", "unknown", "unknown-group")
	o.sendAndWait("alert", "dead", "dead-group")
	o.s.providers.SetFaults(nil)

	o.openNotification("unknown", "Outcome unknown: the connection closed")
	o.click(".resolve summary", "[value=sent]", "[name=force]")
	o.submit(".resolve [name=why]", "in their log")
	o.waitForText("Resolved as sent by on-call in their log")

	o.openNotification("dead", "will not be retried: the retry limit is reached")
	o.click(".redrive summary", ".redrive button")
	o.waitForText("Delivery redriven.")
	o.waitUntilFinished("dead")
	o.openNotification("dead", "Sent, and may have arrived up to 2 times")

	o.followSidebarLink("/attention", "note unknown 1")
	o.click(`#groups a[href*="unknown"]`)
	o.waitForText("1 note delivery has an unknown outcome")
	o.click("[value=again]", "[name=force]")
	o.submit("[name=why]", "not in their log")
	o.waitForText("1 note delivery redriven.")
	o.click("tbody a")
	o.waitForText("1 alert delivery ran out of attempts")
	o.click("[value=dismiss]")
	o.submit("[name=why]", "obsolete")
	o.waitForText("1 alert delivery dismissed.")
	o.waitForText("No deliveries need attention.")
}

func (o *operator) pauseAndCancel() {
	o.followSidebarLink("/pauses", "Feed lag")
	uitest.Select(o.t, o.ctx, "[name=type]", "note")
	o.submit("#pause [name=why]", "wrong text")
	o.waitForText("Paused: type note")
	o.s.send(o.t, "note", "held", "/held")
	o.s.send(o.t, "note", "unwanted", "/unwanted")
	o.openNotification("unwanted", "Pending: sending is paused")
	o.click(".cancel summary", ".cancel button")
	o.waitForText("Cancelled 1 of 1 delivery.")

	o.callAPI(http.MethodPost, "/v1/fanouts", `{"key": "launch", "type": "note", "data": {"text": "hello"},
		"recipients": [{"recipient": "u_2", "to": {"webhook": [{"url": "`+o.s.providers.HTTPURL()+`/launch"}]}}]}`, &struct{}{})
	o.followSidebarLink("/fanouts", "launch paused")
	o.click("tbody a")
	o.waitForText("0 of 1 recipients finished")
	o.click(".cancel summary", ".cancel button")
	o.waitForText("Cancelled the fan-out. Its pending deliveries will not be sent")
	o.click("#progress h2 a")
	o.waitForText("cancelled operator note u_2")

	o.followSidebarLink("/pauses", "wrong text")
	o.click(".action summary", ".action button")
	o.waitForText("No active pauses.")
	o.waitUntilFinished("held")
	o.openNotification("held", "Sent once")
}

func (o *operator) addAndRemoveSuppression() {
	o.followSidebarLink("/suppressions", "No suppressions found.")
	o.click("#add summary")
	o.submit("#add [name=address]", "ann@example.com")
	o.waitForText("a***@example.com – operator")
	o.submit("[role=search] [name=address]", "bob@example.com")
	o.waitForText("No suppressions found.")
	o.submit("[role=search] [name=address]", "ann@example.com")
	o.waitForText("a***@example.com – operator")
	o.click(".action summary", ".action button")
	o.waitForText("Suppression removed.")
	o.waitForText("No suppressions found.")
	uitest.Select(o.t, o.ctx, "[name=ended]", "Removed")
	o.click("main [role=search] button")
	o.waitForText("by on-call")
	screenshot(o.t, o.ctx, "suppressions-removed")
}

func (o *operator) callAPI(method, path, body string, out any) {
	(&running{url: o.s.url}).callAPI(o.t, apiKey, method, path, body, out)
}

func (o *operator) sendAndWait(typ string, keys ...string) {
	for _, key := range keys {
		o.s.send(o.t, typ, key, "/"+key)
		o.waitUntilFinished(key)
	}
}

func (o *operator) waitUntilFinished(key string) {
	eventually(o.t, func() bool {
		var list struct{ Notifications []notifier.Notification }
		o.callAPI(http.MethodGet, "/v1/notifications?key="+key, "", &list)
		return list.Notifications[0].State.Finished()
	}, func() string { return key + " has finished" })
}

// openNotification opens a notification by its key and waits for a text.
func (o *operator) openNotification(key, text string) {
	o.t.Helper()
	browse(o.t, o.ctx, o.s.url+"/notifications?q="+key)
	o.waitForText(text)
}

// followSidebarLink follows a link of the sidebar and waits for a text.
func (o *operator) followSidebarLink(path, text string) {
	o.t.Helper()
	o.click(`header nav a[href$=".` + path + `"]`)
	o.waitForText(text)
}

func (o *operator) click(selectors ...string) {
	o.t.Helper()
	uitest.Click(o.t, o.ctx, selectors...)
}

// submit types a value into a field and presses Enter.
func (o *operator) submit(selector, value string) {
	o.t.Helper()
	uitest.Type(o.t, o.ctx, selector, value+"\r")
}

func (o *operator) waitForText(text string) {
	o.t.Helper()
	uitest.WaitForText(o.t, o.ctx, text)
}

// checkVisibleRowCount checks that a laptop's window shows at least 18 notifications.
func checkVisibleRowCount(t *testing.T, ctx context.Context) {
	f := newIncidentFake(t, time.Now())
	f.notifications = slices.Repeat(f.notifications, 5)
	s := httptest.NewServer(dashboard.New(f.config()))
	defer s.Close()
	browser.Do(t, ctx, chromedp.EmulateViewport(1440, 900), chromedp.Navigate(s.URL+"/notifications"))
	if n := evaluate[int](t, ctx, `[...document.querySelectorAll("tbody tr")].filter((r) => r.getBoundingClientRect().bottom <= innerHeight).length`); n < 18 {
		t.Errorf("got %d visible rows, want at least 18", n)
	}
	screenshot(t, ctx, "notifications")
	browse(t, ctx, s.URL)
	uitest.WaitForText(t, ctx, "limited to 3 of 16 requests at once")
	screenshot(t, ctx, "overview-lowered-limit")
}

// No page overflows its window or has an accessibility violation, in either color scheme.
func TestBrowser_Accessible(t *testing.T) {
	t.Parallel()
	f := newIncidentFake(t, time.Now())
	s := httptest.NewServer(dashboard.New(f.config()))
	t.Cleanup(s.Close)
	axe, err := os.ReadFile("testdata/axe-core-4.14.1/axe.min.js")
	if err != nil {
		t.Fatal(err)
	}
	ctx := browser.Open(t)
	browseFromLosAngeles(t, ctx, s.URL+"/pauses")
	checkVisibleRowCount(t, ctx)
	checkLongValues(t, ctx)
	few := f.notifications
	f.notifications = []*notifier.Notification{few[0], few[1], few[5]}
	paths := append(pagePathsOf(f), newSite(f.config()).get(t, "/attention").link("Review"), "/accounts?id=sms.main", "/nothing")
	for _, path := range testkit.Size([]string{"/"}, paths) {
		browser.Do(t, ctx, chromedp.EmulateViewport(390, 844), chromedp.Navigate(s.URL+path))
		evaluate[any](t, ctx, `document.querySelectorAll("details").forEach((d) => d.open = true)`)
		evaluate[any](t, ctx, string(axe)+"; null")
		for _, window := range []struct {
			width         int64
			scheme, rules string
		}{{390, "light", ""}, {1100, "dark", `runOnly: ["color-contrast"], `}} {
			media := emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: window.scheme}}}
			if _, err := chromedp.Call(ctx, emulation.SetEmulatedMedia, media); err != nil {
				t.Fatal(err)
			}
			browser.Do(t, ctx, chromedp.EmulateViewport(window.width, 844))
			if wider := evaluate[int](t, ctx, `document.documentElement.scrollWidth - innerWidth`); wider > 0 {
				t.Errorf("%s is %d pixels wider than a window of %d", path, wider, window.width)
			}
			faults, err := chromedp.Run(ctx, chromedp.Evaluate[[]string](`axe.run(document, {`+window.rules+`resultTypes: ["violations"], iframes: false}).then((found) =>
				found.violations.map((v) => v.help + ": " + v.nodes.map((n) => n.html).join(" ")))`, chromedp.EvalAwaitPromise))
			if err != nil {
				t.Fatal(err)
			}
			if len(faults) > 0 {
				t.Errorf("%s, %s: %s", path, window.scheme, strings.Join(faults, "\n"))
			}
		}
	}
}
