//go:build interop

package interop

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
)

// The chat example, its test helpers and the manual's token cleanup work together on iOS, Android and a browser.
// The application's test in testdata/chat_app.mjs passes twice against one server.
func TestPages_ChatAndCleanup(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	runShell(t, dir, "notifier init -simulated .")
	providers, err := simulate.Start(simulate.Config{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = providers.Close() })
	server := testkit.FreeAddress(t)
	addresses := strings.NewReplacer(
		"127.0.0.1:8080", server,
		"127.0.0.1:8090", "127.0.0.1:0",
		"https://"+simulate.DefaultAPNs, providers.APNsURL(),
		"https://"+simulate.DefaultFCM, providers.FCMURL(),
		"http://"+simulate.DefaultHTTP, providers.HTTPURL(),
		simulate.DefaultSMTP, providers.SMTPAddr(),
	)
	files := append(copyPrograms(t, dir, "chat_app.mjs"), "notifier.yaml", "service-account.json")
	files = append(files, copyExamples(t, "chat", dir)...)
	files = append(files, extractPrograms(t, "guides/push.md", dir)...)
	for _, name := range files {
		testkit.WriteFiles(t, dir, map[string]string{name: addresses.Replace(readText(t, filepath.Join(dir, name)))})
	}

	for _, name := range []string{"policies", "templates"} {
		if err := os.CopyFS(filepath.Join(dir, name), os.DirFS(filepath.Join("../../examples/chat", name))); err != nil {
			t.Fatal(err)
		}
	}
	script := strings.Join([]string{
		"echo 'tenants: {default: {events: {}}}' >>notifier.yaml",
		withReaderChecks("notifier serve & SERVER_PID=$!\n"),
		`until curl -fsS "$NOTIFIER_SERVER/v1/types" | grep -q chat_message; do sleep 0.1; done`,
		"node chat_app.mjs",
		"node chat_app.mjs",
	}, "\n")
	out := runShell(t, dir, script, "NOTIFIER_SERVER=http://"+server, "SIMULATOR_URL="+providers.HTTPURL())
	if strings.Count(out, "chat passed\n") != 2 {
		t.Errorf("want two passing runs:\n%s", out)
	}
}
