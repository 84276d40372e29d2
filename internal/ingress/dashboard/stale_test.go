package dashboard_test

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/notifier/notifier/internal/ingress/dashboard"
	"github.com/notifier/notifier/internal/testkit/servertest/browser"
	"github.com/notifier/notifier/internal/testkit/uitest"
)

// A page that cannot refresh shows a warning.
func TestBrowser_Stale(t *testing.T) {
	t.Parallel()
	var broken atomic.Bool
	pages := dashboard.New(newFake(t).config())
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if broken.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		pages.ServeHTTP(w, r)
	}))
	t.Cleanup(s.Close)
	ctx := browser.Open(t)
	browse(t, ctx, s.URL)
	broken.Store(true)
	// Advance the clock, so that the next failure exceeds the grace period.
	evaluate[any](t, ctx, `(() => { const now = Date.now; Date.now = () => now() + 60000; })()`)
	uitest.WaitFor(t, ctx, `!document.getElementById("stale").hidden`)
	const want = "The server returned status 503. This page was last updated at "
	if got := evaluate[string](t, ctx, `document.getElementById("stale").textContent`); len(got) < len(want) || got[:len(want)] != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
