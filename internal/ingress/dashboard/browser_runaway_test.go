package dashboard_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest/browser"
	"github.com/notifier/notifier/internal/testkit/uitest"
)

// An operator cancels one runaway and releases the next, as in docs/guides/recipes.md.
func TestBrowser_Runaway(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	s := startShop(t)
	upload := func(key string, from, to int) int {
		var recipients []string
		for i := from; i < to; i++ {
			recipients = append(recipients, fmt.Sprintf(`{"recipient": "u_%d", "to": %s}`, i, emailTo(fmt.Sprintf("u%d@example.com", i))))
		}
		return s.callAPI(t, apiKey, http.MethodPost, "/v1/fanouts", `{"type": "overdue", "key": "`+key+`", "recipients": [`+strings.Join(recipients, ",")+`]}`, nil)
	}
	awaitStates := func(sent, paused int) {
		t.Helper()
		eventually(t, func() bool {
			var list struct{ Notifications []notifier.Notification }
			s.callAPI(t, apiKey, http.MethodGet, "/v1/notifications?type=overdue&reason=paused&limit=100", "", &list)
			return len(s.providers.Effects()) == sent && len(list.Notifications) == paused
		}, func() string {
			return fmt.Sprintf("%d emails are sent and %d paused; sent: %d", sent, paused, len(s.providers.Effects()))
		})
	}
	if status := upload("wrong-query", 0, 30); status >= http.StatusMultipleChoices {
		t.Fatalf("got status %d", status)
	}
	awaitStates(3, 27)

	o := &operator{t: t, ctx: browser.Open(t)}
	see := func(name, text string) {
		t.Helper()
		o.waitForText(text)
		screenshot(t, o.ctx, name)
	}
	browser.Do(t, o.ctx, chromedp.EmulateViewport(1440, 900))
	browse(t, o.ctx, s.url+"/")
	o.submit("#key", apiKey)
	see("runaway-1-overview", "overdue is paused for tenant default: the frequency cap overdue has reached its limit of 3 messages in 24h")
	o.click(".alert.first a")
	o.waitForText("Sent 3 of 3 that overdue allows on email")
	o.waitForText("Waiting 27 deliveries")
	o.see("runaway-2-review", "Overdue")
	o.click(".origin a")
	o.see("runaway-2-fanout", "wrong-query paused")
	o.waitForText("Overdue Please pay")
	browse(t, o.ctx, s.url+"/pauses")
	o.click(`#pauses a.button`)
	uitest.WaitFor(t, o.ctx, `document.querySelectorAll("tbody tr").length === 5`)
	o.submit("#cancel [name=why]", "the query lacked a filter")
	o.waitForText("27 overdue deliveries cancelled. The pause has ended.")
	see("runaway-3-cancelled", "overdue tenant overdue email full 3 3")
	if status := upload("wrong-query", 30, 31); status != http.StatusConflict {
		t.Errorf("an upload to the cancelled fan-out got status %d, want 409", status)
	}
	awaitStates(3, 0)

	upload("right-query", 0, 5)
	awaitStates(3, 5)
	browse(t, o.ctx, s.url+"/pauses")
	o.click(`#pauses a.button`)
	o.submit("#release [name=why]", "checked")
	o.waitForText("5 overdue deliveries released. Resumed: type overdue, tenant default.")
	awaitStates(8, 0)
}
