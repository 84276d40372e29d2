package dashboard_test

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/dashboard"
	"github.com/notifier/notifier/servertest/browser"
)

// A person on call signs in, sees a notification appear, finds it, and does all that a
// bad day asks for, on a real server.
func TestBrowser_OnCall(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	ctx := browser.Open(t)

	browse(t, ctx, s.url+"/find")
	browser.Do(t, ctx, chromedp.SendKeys(chromedp.CSS("#key"), apiKey), chromedp.Submit(chromedp.CSS("#key")))
	waitForText(t, ctx, "There is nothing like that")
	s.send(t, "note", "first", "/fine")
	waitForText(t, ctx, "note to u_1") // the page renews itself

	browser.Do(t, ctx, chromedp.SendKeys(chromedp.CSS("#q"), "first"), chromedp.Submit(chromedp.CSS("#q")))
	waitForText(t, ctx, "Sent once; the receiver took it")
	waitForText(t, ctx, "Accepted")

	// A reply is lost. The person has seen that it arrived.
	s.providers.SetFaults([]simulate.Fault{{Channel: "webhook", Kind: simulate.FaultDropReply}})
	s.open(t, ctx, "note", "lost")
	waitForText(t, ctx, "May or may not have arrived: the connection broke before the answer came")
	browser.Do(t, ctx, chromedp.Click(chromedp.CSS("details.act summary")), chromedp.Click(chromedp.CSS("input[value=sent]")),
		chromedp.Click(chromedp.CSS("input[name=force]")), chromedp.SendKeys(chromedp.CSS("details[open] input[name=why]"), "in their log"),
		chromedp.Click(chromedp.CSS("details[open] button")))
	waitForText(t, ctx, "It is kept as sent.")
	waitForText(t, ctx, "on-call found that it arrived")

	// One that was given up is sent again.
	s.open(t, ctx, "alert", "dead")
	waitForText(t, ctx, "is not tried again: all of its attempts are used up")
	s.providers.SetFaults(nil)
	browser.Do(t, ctx, chromedp.Click(chromedp.CSS("details.act summary")), chromedp.Click(chromedp.CSS("details[open] button")))
	waitForText(t, ctx, "It is sent again, as a delivery of its own.")
	waitForText(t, ctx, "Sent, and may have arrived up to 2 times; the receiver took it")

	// All accounts work.
	browse(t, ctx, s.url)
	waitForText(t, ctx, "apns.shop works fcm.shop works webpush.site works email.main works sms.main works webhook.out works")

	// A type is paused, and resumed.
	browse(t, ctx, s.url+"/stopped")
	browser.Do(t, ctx, chromedp.SetValue(chromedp.CSS("#type"), "note"), chromedp.Submit(chromedp.CSS("#why")))
	waitForText(t, ctx, "Paused: type note")
	s.open(t, ctx, "note", "held")
	waitForText(t, ctx, "Not sent yet: a pause holds it")
	browse(t, ctx, s.url+"/stopped")
	browser.Do(t, ctx, chromedp.Click(chromedp.CSS("form.line button")))
	waitForText(t, ctx, "Nothing is stopped.")
	browse(t, ctx, s.url+"/find?q=held")
	waitForText(t, ctx, "Sent once; the receiver took it")

	// A link on another site leads to the page, and not to the form to sign in.
	chat := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `<!doctype html><main><a href="`+s.url+`/find?q=first">an alert</a></main>`)
	}))
	defer chat.Close()
	browse(t, ctx, strings.Replace(chat.URL, "127.0.0.1", "localhost", 1))
	browser.Do(t, ctx, chromedp.Click(chromedp.CSS("a")))
	waitForText(t, ctx, "Sent once; the receiver took it")
}

// sees waits until the page says something.
func waitForText(t *testing.T, ctx context.Context, text string) {
	t.Helper()
	quoted, err := json.Marshal(text)
	if err != nil {
		t.Fatal(err)
	}
	expression := `document.querySelector("main")?.innerText.replace(/\s+/g, " ").includes(` + string(quoted) + `)`
	for ctx.Err() == nil {
		// An error says that the page was left meanwhile.
		if ok, err := chromedp.Run(ctx, chromedp.Poll[bool](expression)); ok && err == nil {
			return
		}
	}
	now, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
	defer cancel()
	t.Fatalf("the page does not say %q: %s", text, evaluate[string](t, now, `document.body.innerText`))
}

// No page is wider than its window, and none has a serious fault for those who use a
// keyboard or a screen reader, by day and by night.
func TestBrowser_Accessible(t *testing.T) {
	t.Parallel()
	f := incident(t, time.Now())
	s := httptest.NewServer(dashboard.New(f.config()))
	t.Cleanup(s.Close)
	axe, err := os.ReadFile("testdata/axe-core-4.14.1/axe.min.js")
	if err != nil {
		t.Fatal(err)
	}
	ctx := browser.Open(t)
	few := f.notifications
	f.notifications = []*notifier.Notification{few[0], few[1], few[5]}
	for _, path := range append(pathsOf(f), "/nothing") {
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
				found.violations.filter((v) => ["serious", "critical"].includes(v.impact)).map((v) => v.help + ": " + v.nodes.map((n) => n.html).join(" ")))`, chromedp.EvalAwaitPromise))
			if err != nil {
				t.Fatal(err)
			}
			if len(faults) > 0 {
				t.Errorf("%s, %s: %s", path, window.scheme, strings.Join(faults, "\n"))
			}
		}
	}
}
