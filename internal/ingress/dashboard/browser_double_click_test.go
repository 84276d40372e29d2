package dashboard_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"github.com/notifier/notifier/internal/ingress/dashboard"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest/browser"
	"github.com/notifier/notifier/internal/testkit/uitest"
)

// startSlowProxy returns the URL of a proxy that delays the response to each form.
func startSlowProxy(t *testing.T, target string) string {
	t.Helper()
	to, err := url.Parse(target)
	if err != nil {
		t.Fatal(err)
	}
	proxy := httputil.NewSingleHostReverseProxy(to)
	proxy.ModifyResponse = func(r *http.Response) error {
		if r.Request.Method == http.MethodPost {
			time.Sleep(500 * time.Millisecond)
		}
		return nil
	}
	s := httptest.NewServer(proxy)
	t.Cleanup(s.Close)
	return s.URL
}

// doubleClick clicks an element twice, the second time while the first response is outstanding.
func (o *operator) doubleClick(selector string) {
	o.t.Helper()
	at := evaluate[[2]float64](o.t, o.ctx, fmt.Sprintf(`{
		const element = document.querySelector(%q);
		element.scrollIntoView({block: "center", behavior: "instant"});
		const box = element.getBoundingClientRect();
		[box.left + box.width / 2, box.top + box.height / 2];
	}`, selector))
	browser.Do(o.t, o.ctx, chromedp.MouseClickXY(at[0], at[1]), chromedp.Sleep(200*time.Millisecond), chromedp.MouseClickXY(at[0], at[1]))
}

func TestBrowser_DoubleClick(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	for name, scriptsOff := range map[string]bool{"script": false, "noscript": true} {
		t.Run(name, func(t *testing.T) {
			s := startShop(t)
			s.loseReplies("lost")
			base := startSlowProxy(t, s.url)
			o := &operator{t: t, ctx: browser.Open(t)}
			browse(t, o.ctx, base+"/attention")
			o.submit("#key", apiKey)
			o.click(`#groups a.button`, "[value=again]", "[name=force]")
			uitest.Type(t, o.ctx, "[name=why]", "not in their log")
			if scriptsOff {
				if _, err := chromedp.Call(o.ctx, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: true}); err != nil {
					t.Fatal(err)
				}
			}
			o.doubleClick("main form button")
			uitest.WaitFor(t, o.ctx, `/^(3 news deliveries redriven|Already done: an earlier request handled 3 )/.test(document.querySelector(".note")?.innerText)`)
			t.Log(evaluate[string](t, o.ctx, `document.querySelector(".note").innerText`))
			o.see("double-click-"+name, "No deliveries need attention.")
			eventually(t, func() bool { return s.countEmailsTo("lost") == 3 }, func() string { return "each email has arrived once" })

			browse(t, o.ctx, base+"/pauses?type=news")
			uitest.Select(t, o.ctx, "[name=until]", "1 hour")
			o.doubleClick("#pause button")
			uitest.WaitFor(t, o.ctx, `/^(Paused:|Already done: on-call has paused) type news/.test(document.querySelector(".note")?.innerText)`)
			if got := s.listPauses(); len(got) != 1 {
				t.Errorf("got %+v, want one pause", got)
			}
		})
	}
}

// An agent signs in and resends from two tabs, and then sees an outage on a phone.
func TestBrowser_TwoTabsAndOutage(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	s := startShop(t)
	page := s.url + "/notifications/" + s.send("statement", "may", "u_1", emailTo("ann@example.com")).ID.String()
	first := &operator{t: t, ctx: browser.Open(t)}
	secondTab, closeTab := chromedp.NewContext(first.ctx)
	defer closeTab()
	second := &operator{t: t, ctx: secondTab}
	for _, step := range []func(*operator){
		func(o *operator) { browse(t, o.ctx, page) },
		func(o *operator) {
			o.submit("#key", supportKey)
			o.waitForText("have them check the spam folder, or resend it")
			o.click(".resend summary")
			screenshot(t, o.ctx, "sent-advice")
		},
		func(o *operator) {
			o.submit(".resend [name=why]", "ticket 4711")
			uitest.WaitFor(t, o.ctx, `document.querySelector("main > :is(.note, .problem):not([hidden])")`)
		},
	} {
		step(first)
		step(second)
	}
	second.see("second-tab", "so nothing more was sent")
	eventually(t, func() bool { return s.countEmailsTo("ann") == 2 }, func() string { return "one copy has arrived" })

	_ = s.providers.Close()
	for i := range 12 {
		for _, typ := range []string{"news", "receipt", "statement"} {
			s.enqueue(apiKey, typ, fmt.Sprint(typ, i))
		}
	}
	browse(t, second.ctx, s.url+"/")
	second.waitForText("Affects news (12 waiting), receipt (12 waiting) and statement (12 waiting)")
	second.click(".effects summary")
	second.see("outage", "12 receipt deliveries are waiting")

	browser.Do(t, second.ctx, chromedp.EmulateViewport(390, 800))
	const small = `[...document.querySelectorAll("nav a")].filter((a) => Math.min(a.offsetWidth, a.offsetHeight) < 44).map((a) => a.innerText)`
	if links := evaluate[[]string](t, second.ctx, small); len(links) > 0 {
		t.Errorf("these links are too small to tap: %q", links)
	}
}

func TestBrowser_CancellingFanout(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	f := newIncidentFake(t, time.Now())
	s := httptest.NewServer(dashboard.New(f.config()))
	t.Cleanup(s.Close)
	o := &operator{t: t, ctx: browser.Open(t)}
	browse(t, o.ctx, s.URL+"/fanouts?id="+f.fanouts[0].ID)
	o.click(".cancel summary", ".cancel button")
	o.see("fanout-cancelling", "truck-7 cancelling")
	o.followSidebarLink("/fanouts", "400 cancelling")
	o.see("fanouts-cancelling", "truck-7 cancelling")
}
