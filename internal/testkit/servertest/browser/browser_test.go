package browser

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/notifier/notifier/internal/testkit/servertest"
)

// writeLauncher writes a shell script that runs in place of the browser, and returns its path.
func writeLauncher(t *testing.T, script string) string {
	t.Helper()
	t.Setenv("REAL_BROWSER", servertest.Chromium(t))
	path := filepath.Join(t.TempDir(), "launcher")
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+script), 0o700); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestStartWithRetries_RecoversFromCrash(t *testing.T) {
	launcher := writeLauncher(t, `
if mkdir "$0.crashed"; then kill -KILL $$; fi
exec "$REAL_BROWSER" "$@"
`)
	ctx, err := startWithRetries(t, launcher)
	if err != nil {
		t.Fatalf("got %v, want a running browser", err)
	}
	Do(t, ctx, chromedp.EmulateViewport(800, 600))
}

func TestStartWithRetries_ReportsBrokenBrowser(t *testing.T) {
	launcher := writeLauncher(t, "echo missing library >&2; exit 1")
	_, err := startWithRetries(t, launcher)
	if err == nil || !strings.Contains(err.Error(), "missing library") {
		t.Errorf("got %v, want an error with the browser's output", err)
	}
}
