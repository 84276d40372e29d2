//go:build interop

package interop

import (
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
)

// program matches a code block in the manual that is marked with a file name: <!-- interop:send.go -->.
var program = regexp.MustCompile("(?s)<!-- interop:(\\S+) -->\n```[a-z]+\n(.*?\n)```\n")

// runners maps file extensions to the commands that run them.
var runners = map[string][]string{".py": {"python3"}, ".mjs": {"node"}, ".java": {"java"}, ".go": {"go", "run"}}

// Each program in docs/guides/clients.md and examples/clients sends one message, even when
// run twice. testdata/calls.py exercises the other endpoints.
func TestPages_Callers(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	names, others := extractPrograms(t, "guides/clients.md", dir), copyPrograms(t, dir, "calls.py")
	names = append(names, copyExamples(t, "clients", dir)...)
	if len(names) < 2 {
		t.Fatalf("got the programs %v, want one in Go and one in Java", names)
	}
	url, providers := startInstallation(t)
	for _, name := range names {
		first := runProgram(t, dir, name, "NOTIFIER_SERVER="+url)
		checkSentOnce(t, url, name, first, runProgram(t, dir, name, "NOTIFIER_SERVER="+url))
	}
	for _, name := range others {
		checkOutputAndCleanup(t, url, name, runProgram(t, dir, name, "NOTIFIER_SERVER="+url),
			"POST /v1/notifications ", "GET /v1/notifications/ntf_", "GET /v1/notifications?key=", "ntf_", "GET /v1/notifications?recipient=", "ntf_",
			"DELETE /v1/notifications/ntf_", "POST /v1/resolutions ", "POST /v1/redrives ",
			"POST /v1/suppressions ", "GET /v1/suppressions?", "sup_", "DELETE /v1/suppressions/sup_", "ended_why",
			"POST /v1/pauses ", "GET /v1/pauses ", "pau_", "DELETE /v1/pauses/pau_", "ended_why")
	}
	if inbox := providers.Inbox(); len(inbox) != len(names) {
		t.Errorf("the mailbox has %+v, want one mail of each of %v", inbox, names)
	}
}

// extractPrograms writes a page's programs to dir and returns their names.
func extractPrograms(t *testing.T, page, dir string) (names []string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../..", "docs", page))
	if err != nil {
		t.Fatal(err)
	}
	for _, found := range program.FindAllSubmatch(text, -1) {
		names = append(names, string(found[1]))
		if err := os.WriteFile(filepath.Join(dir, string(found[1])), found[2], 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return names
}

// copyExamples copies the programs in a directory of examples/ to dir and returns their names.
func copyExamples(t *testing.T, example, dir string) (names []string) {
	t.Helper()
	source := filepath.Join("../../examples", example)
	entries, err := os.ReadDir(source)
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range entries {
		if name := entry.Name(); runners[filepath.Ext(name)] != nil {
			names = append(names, name)
			testkit.WriteFiles(t, dir, map[string]string{name: readText(t, filepath.Join(source, name))})
		}
	}
	return names
}

// copyPrograms copies programs from testdata to dir and returns their names.
func copyPrograms(t *testing.T, dir string, names ...string) []string {
	t.Helper()
	for _, name := range names {
		text, err := os.ReadFile(filepath.Join("testdata", name))
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, name), text, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return names
}

// checkOutputAndCleanup checks that a program printed the words in order, and left its notification
// cancelled, with no suppressions or pauses.
func checkOutputAndCleanup(t *testing.T, url, name, printed string, words ...string) {
	t.Helper()
	rest, found := printed, false
	for _, word := range words {
		if _, rest, found = strings.Cut(rest, word); !found {
			t.Errorf("%s printed no %q where it is due:\n%s", name, word, printed)
			return
		}
	}
	var n notifier.Notification
	id := regexp.MustCompile(`ntf_[a-z0-9]+`).FindString(printed)
	if status := requestJSON(t, http.MethodGet, url+"/v1/notifications/"+id, "", "", &n); status != http.StatusOK || n.State != notifier.StateCancelled {
		t.Errorf("%s: got %d, %+v, want its notification cancelled", name, status, n)
	}
	for _, list := range []string{"suppressions", "pauses"} {
		var left map[string]json.RawMessage
		if status := requestJSON(t, http.MethodGet, url+"/v1/"+list, "", "", &left); status != http.StatusOK || string(left[list]) != "[]" {
			t.Errorf("%s: got %d, %s, want no %s left", name, status, left[list], list)
		}
	}
}

// checkSentOnce checks that two runs of a program printed the same notification, and that it was sent.
func checkSentOnce(t *testing.T, url, name, first, again string) {
	t.Helper()
	id := regexp.MustCompile(`ntf_[a-z0-9]+`).FindString(first)
	if id == "" || !strings.Contains(again, id) {
		t.Errorf("%s printed %q, and then %q; want one notification in both", name, first, again)
		return
	}
	var n notifier.Notification
	testkit.Eventually(t, name+": its message is sent", func() bool {
		return requestJSON(t, http.MethodGet, url+"/v1/notifications/"+id, "", "", &n) == http.StatusOK && n.State == notifier.StateSent
	})
	if n.Repeats != 1 {
		t.Errorf("%s: the server has seen %d repeats of %s, want one", name, n.Repeats, id)
	}
}

// runProgram runs a program and returns its output. server is the NAME=VALUE variable with the
// server's address.
func runProgram(t *testing.T, dir, name, server string) string {
	t.Helper()
	runner := runners[filepath.Ext(name)]
	if runner == nil {
		t.Fatalf("nothing here runs %s", name)
	}
	if filepath.Ext(name) == ".go" {
		dir, name = "../..", filepath.Join(dir, name) // resolve imports in this module
	}
	return runCommand(t, dir, server, append(runner[:len(runner):len(runner)], name)...)
}

func runCommand(t *testing.T, dir, variable string, command ...string) string {
	t.Helper()
	// There is no timeout: the programs have their own, and compiling can be slow.
	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), variable, "NOTIFIER_API_KEY=", "no_proxy=127.0.0.1")
	var errs strings.Builder
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", command[len(command)-1], err, out, &errs)
	}
	return string(out)
}

// startInstallation runs the result of "notifier init -simulated" on free ports.
func startInstallation(t *testing.T) (url string, providers *simulate.Server) {
	t.Helper()
	url, _, providers = startInstallationWithGRPC(t)
	return url, providers
}

// startInstallationWithGRPC is like startInstallation, and also returns the gRPC address.
func startInstallationWithGRPC(t *testing.T) (url, wire string, providers *simulate.Server) {
	t.Helper()
	bin := testkit.Binary(t)
	dir := t.TempDir()
	if out, err := exec.Command(bin, "init", "-simulated", dir).CombinedOutput(); err != nil {
		t.Fatalf("init: %v\n%s", err, out)
	}
	providers, err := simulate.Start(simulate.Config{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = providers.Close() })
	ports := strings.NewReplacer("127.0.0.1:8080", "127.0.0.1:0", "127.0.0.1:8090", "127.0.0.1:0", simulate.DefaultSMTP, providers.SMTPAddr(),
		"https://"+simulate.DefaultAPNs, providers.APNsURL(), "https://"+simulate.DefaultFCM, providers.FCMURL(), "http://"+simulate.DefaultHTTP, providers.HTTPURL())
	for _, name := range []string{"notifier.yaml", "service-account.json"} {
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, name), []byte(ports.Replace(string(text))), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	url, more := startServer(t, dir, bin)
	line, err := more.ReadString('\n')
	wire, ok := strings.CutSuffix(strings.TrimPrefix(line, "listening on "), " for gRPC\n")
	if err != nil || !ok {
		t.Fatalf("the notifier said %q, %v; want listening on … for gRPC", line, err)
	}
	return url, wire, providers
}
