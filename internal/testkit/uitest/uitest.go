// Package uitest operates a web page in tests as a user would, with real mouse and keyboard events.
// Events that a script dispatches skip hit testing and focus, so they behave differently.
//
// Each function takes a context from browser.Open, and fails the test if what it waits for does
// not appear within 30 seconds.
package uitest

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest/browser"
)

const waitTimeout = 30 * time.Second

// WaitFor waits until the page has loaded and a JavaScript condition is true.
func WaitFor(t *testing.T, ctx context.Context, condition string) {
	t.Helper()
	poll[bool](t, ctx, condition, "("+condition+") ? true : null")
}

// WaitForText waits until the page's main element contains text. Any run of white space in
// the page matches one space.
func WaitForText(t *testing.T, ctx context.Context, text string) {
	t.Helper()
	WaitFor(t, ctx, fmt.Sprintf(`document.querySelector("main")?.innerText.replace(/\s+/g, " ").includes(%q)`, text))
}

// locateScript scrolls to an element and returns its center, or null if it is missing, hidden or covered. It also
// installs a listener that records whether the next click hits a matching element.
const locateScript = `((selector) => {
	const element = document.querySelector(selector);
	if (!element?.checkVisibility()) return null;
	element.scrollIntoView({block: "center", inline: "center", behavior: "instant"});
	const box = element.getClientRects()[0], x = box.left + box.width / 2, y = box.top + box.height / 2;
	if (!element.contains(document.elementFromPoint(x, y))) return null;
	window.clickMissed = true;
	addEventListener("click", (event) => { window.clickMissed = !event.target.closest(selector); }, {capture: true, once: true});
	return [x, y];
})(%q)`

// Click waits for the first element that matches each CSS selector in turn, and clicks it.
func Click(t *testing.T, ctx context.Context, selectors ...string) {
	t.Helper()
	for _, selector := range selectors {
		// A live refresh can move or replace the element after it was located, so a miss is retried.
		if !testkit.Within(waitTimeout, func() bool { return tryClick(t, ctx, selector) }) {
			t.Fatalf("no click reached %s", selector)
		}
	}
}

func tryClick(t *testing.T, ctx context.Context, selector string) bool {
	t.Helper()
	center := poll[[2]float64](t, ctx, selector+" is clickable", fmt.Sprintf(locateScript, selector))
	browser.Do(t, ctx, chromedp.MouseClickXY(center[0], center[1]))
	missed, err := chromedp.Run(ctx, chromedp.Evaluate[bool](`window.clickMissed === true`))
	return err != nil || !missed // evaluation fails if the click started a navigation
}

// Type clicks a text field and types over its content. "\r" presses Enter.
func Type(t *testing.T, ctx context.Context, selector, keys string) {
	t.Helper()
	Click(t, ctx, selector)
	// The shortcut that selects all text depends on the operating system.
	if _, err := chromedp.Run(ctx, chromedp.Evaluate[bool](`document.activeElement.select(), true`)); err != nil {
		t.Fatalf("select the text of %s: %v", selector, err)
	}
	browser.Do(t, ctx, chromedp.KeyEvent(keys))
}

// Select chooses an option of a select element by typing its label.
func Select(t *testing.T, ctx context.Context, selector, label string) {
	t.Helper()
	WaitFor(t, ctx, fmt.Sprintf(`document.querySelector(%q)`, selector))
	// A click would open a popup, which is outside the page and gets none of its events.
	browser.Do(t, ctx, chromedp.Focus(chromedp.CSS(selector)), chromedp.KeyEvent(label))
	WaitFor(t, ctx, fmt.Sprintf(`document.querySelector(%q).selectedOptions[0].label === %q`, selector, label))
}

// poll evaluates an expression in the loaded page until its value is not null.
func poll[T any](t *testing.T, ctx context.Context, what, expression string) T {
	t.Helper()
	var value *T
	var err error
	waitCtx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	if !testkit.Within(waitTimeout, func() bool {
		// Evaluation fails during a navigation, so errors are retried.
		value, err = chromedp.Run(waitCtx, chromedp.Evaluate[*T](`document.readyState === "complete" ? `+expression+` : null`))
		return err == nil && value != nil
	}) {
		textCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
		defer cancel()
		text, _ := chromedp.Run(textCtx, chromedp.Evaluate[string](`location.href + "\n" + document.body.innerText`))
		t.Fatalf("timed out after %s waiting until %s (%v)\n%s", waitTimeout, what, err, text)
	}
	return *value
}
