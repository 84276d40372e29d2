//go:build interop

package interop

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
)

// The TypeScript generated from /openapi.json passes tsc --strict, rejects invalid
// requests at compile time, and can send, search and cancel.
func TestOpenAPI_GeneratedClient(t *testing.T) {
	t.Parallel()
	url, providers := startInstallation(t)
	dir, modules := t.TempDir(), installedPath(t, "node_modules")
	text, err := os.ReadFile("openapi.ts")
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "client.mts"), text, 0o600)
	}
	if err == nil {
		err = os.Symlink(modules, filepath.Join(dir, "node_modules")) // so that imports resolve
	}
	if err != nil {
		t.Fatal(err)
	}
	node := func(args ...string) string {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
		defer cancel()
		cmd := exec.CommandContext(ctx, "node", args...)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("node %s: %v\n%s", strings.Join(args, " "), err, out)
		}
		return strings.TrimSpace(string(out))
	}
	node(filepath.Join(modules, "openapi-typescript", "bin", "cli.js"), url+"/openapi.json", "-o", "schema.ts")
	// --types excludes the unrelated @types packages in node_modules.
	node(filepath.Join(modules, "typescript", "bin", "tsc"), "--strict", "--target", "es2022", "--module", "nodenext", "--types", "openapi-fetch", "client.mts")
	const want = `{"sent":["sent"],"found":["order-200/shipped"],"cancelled":["cancelled"],"refused":"recipient"}`
	if got := node("client.mjs", url); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if inbox := providers.Inbox(); len(inbox) != 1 {
		t.Errorf("the providers have %+v, want the one that was sent", inbox)
	}
}
