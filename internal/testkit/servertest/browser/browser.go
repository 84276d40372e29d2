// Package browser starts Chromium or Chrome for tests.
package browser

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/notifier/notifier/internal/testkit/servertest"
)

// sessionTimeout limits the browser's startup, and then its whole session. It only detects hangs.
const sessionTimeout = 15 * time.Minute

// startAttempts limits how often a test tries to start its browser. Chromium occasionally crashes during startup,
// before it loads a page. A later crash fails the test.
const startAttempts = 3

// Open starts a browser with an empty profile, and closes it when the test ends.
func Open(t *testing.T) context.Context {
	t.Helper()
	ctx, err := startWithRetries(t, servertest.Chromium(t))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(ctx, sessionTimeout)
	t.Cleanup(cancel)
	return ctx
}

// startWithRetries calls start until it succeeds, or until startAttempts or sessionTimeout is reached.
func startWithRetries(t *testing.T, program string) (context.Context, error) {
	t.Helper()
	deadline := time.Now().Add(sessionTimeout)
	for attempt := 1; ; attempt++ {
		ctx, err := start(t, program)
		if err == nil || attempt == startAttempts || time.Now().After(deadline) {
			return ctx, err
		}
		t.Logf("browser startup attempt %d of %d failed: %v", attempt, startAttempts, err)
	}
}

// start runs program with a new profile, and stops it when the test ends.
func start(t *testing.T, program string) (context.Context, error) {
	t.Helper()
	options := []chromedp.ExecAllocatorOption{
		chromedp.ExecPath(program), chromedp.UserDataDir(t.TempDir()), chromedp.StartTimeout(sessionTimeout),
		chromedp.Headless, chromedp.DisableGPU, chromedp.NoFirstRun,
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
	// The first call starts the browser, which lives as long as that call's context.
	return ctx, chromedp.Do(ctx)
}

// Do runs steps in order, and fails the test on the first error.
func Do(t *testing.T, ctx context.Context, steps ...chromedp.Action[chromedp.Void]) {
	t.Helper()
	if err := chromedp.Do(ctx, steps...); err != nil {
		t.Fatal(err)
	}
}
