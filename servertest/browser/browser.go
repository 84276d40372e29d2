// Package browser starts Chromium or Chrome for tests.
package browser

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/notifier/notifier/servertest"
)

// sessionTimeout limits the browser's startup, and then its whole session. It only detects hangs.
const sessionTimeout = 5 * time.Minute

// Open starts a browser with an empty profile, and closes it when the test ends.
func Open(t *testing.T) context.Context {
	t.Helper()
	options := []chromedp.ExecAllocatorOption{
		chromedp.ExecPath(servertest.Chromium(t)), chromedp.UserDataDir(t.TempDir()), chromedp.Headless, chromedp.DisableGPU, chromedp.NoFirstRun, chromedp.StartTimeout(sessionTimeout),
		chromedp.Flag("disable-quic", true), chromedp.Flag("disable-background-networking", true),
		chromedp.Flag("disable-component-update", true), chromedp.Flag("disable-sync", true),
		// Despite those flags, Chromium contacts Google, for example for the time. A proxy would bypass the rules.
		chromedp.Flag("host-resolver-rules", "MAP *.google.com ~NOTFOUND, MAP *.googleapis.com ~NOTFOUND, MAP *.gstatic.com ~NOTFOUND"),
		chromedp.Flag("no-proxy-server", true),
		// Without these, Chrome asks for access to the user's keychain.
		chromedp.Flag("use-mock-keychain", true), chromedp.Flag("password-store", "basic"),
	}
	if os.Geteuid() == 0 {
		options = append(options, chromedp.NoSandbox) // the sandbox does not start as root
	}
	ctx, cancel := chromedp.NewExecAllocator(context.Background(), options...)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewContext(ctx)
	t.Cleanup(cancel)
	Do(t, ctx) // the first call starts the browser, which lives as long as that call's context
	ctx, cancel = context.WithTimeout(ctx, sessionTimeout)
	t.Cleanup(cancel)
	return ctx
}

// Do runs steps in order, and fails the test on the first error.
func Do(t *testing.T, ctx context.Context, steps ...chromedp.Action[chromedp.Void]) {
	t.Helper()
	if err := chromedp.Do(ctx, steps...); err != nil {
		t.Fatal(err)
	}
}
