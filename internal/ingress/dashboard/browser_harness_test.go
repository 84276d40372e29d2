package dashboard_test

import (
	"context"
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/notifier/notifier/internal/testkit/servertest/browser"
)

// browse opens a page. It retries if a reload of the previous page aborts the navigation.
func browse(t *testing.T, ctx context.Context, url string) {
	t.Helper()
	for {
		err := chromedp.Do(ctx, chromedp.Navigate(url))
		if err == nil {
			return
		}
		if ctx.Err() != nil || !strings.Contains(err.Error(), "net::ERR_ABORTED") {
			t.Fatal(err)
		}
	}
}

func evaluate[T any](t *testing.T, ctx context.Context, expression string) T {
	t.Helper()
	v, err := chromedp.Run(ctx, chromedp.Evaluate[T](expression))
	if err != nil {
		t.Fatalf("%s: %v", expression, err)
	}
	return v
}

var screenshotDir = flag.String("screenshots", "", "save screenshots of the browser tests in this `directory`")

// screenshot saves the whole page if -screenshots is set.
func screenshot(t *testing.T, ctx context.Context, name string) {
	t.Helper()
	if *screenshotDir == "" {
		return
	}
	// Frames are painted only inside the window, so enlarge it.
	size := evaluate[[3]int64](t, ctx, `[innerWidth, innerHeight, document.documentElement.scrollHeight]`)
	browser.Do(t, ctx, chromedp.EmulateViewport(size[0], size[2]), chromedp.Sleep(time.Second))
	defer browser.Do(t, ctx, chromedp.EmulateViewport(size[0], size[1]))
	image, err := chromedp.Run(ctx, chromedp.CaptureScreenshot())
	if err == nil {
		err = os.WriteFile(filepath.Join(*screenshotDir, name+".png"), image, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}
