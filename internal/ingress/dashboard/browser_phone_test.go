package dashboard_test

import (
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/notifier/notifier/internal/ingress/dashboard"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest/browser"
)

func TestBrowser_AccountLinksAreLargeEnoughToTap(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	s := httptest.NewServer(dashboard.New(newIncidentFake(t, time.Now()).config()))
	defer s.Close()
	ctx := browser.Open(t)
	browser.Do(t, ctx, chromedp.EmulateViewport(390, 844))
	browseFromLosAngeles(t, ctx, s.URL)
	sides := evaluate[[]int](t, ctx, `[...document.querySelectorAll(".accounts a")].flatMap((a) => [a.offsetWidth, a.offsetHeight])`)
	if len(sides) == 0 || slices.Min(sides) < 44 {
		t.Errorf("got the widths and heights %v, want at least 44 pixels", sides)
	}
}
