package features

import (
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

const keyPattern = `(ntk_\w+)`

func TestKeys_ApplyWithoutAReload(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	o := newAdminShell(t)
	o.export("NOTIFIER_API_KEY", lastMatch(keyPattern, o.want(0, "first API key", "keys add -name admin -scopes operate,read")))
	node := o.startNode()
	key := lastMatch(keyPattern, o.want(0, "added", "keys add -name orders -scopes read"))
	o.want(0, "added", "keys add -name idle -scopes read")
	awaitStatus := func(want int) {
		testkit.Eventually(t, fmt.Sprint("the key gets ", want), func() bool {
			req, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, node.URL()+"/v1/notifications", nil)
			req.Header.Set("Authorization", "Bearer "+key)
			res, err := testkit.Client.Do(req)
			return err == nil && res.Body.Close() == nil && res.StatusCode == want
		})
	}
	awaitStatus(http.StatusOK)
	node.Stop()
	o.want(0, "unknown", "keys list")

	node = o.startNode()
	list := o.want(0, "LAST USED", "keys list")
	used, err := time.Parse("2006-01-02T15:04Z", lastMatch(`orders .* (\S+)\n`, list))
	if err != nil || time.Since(used) > 2*time.Hour || lastMatch(`idle .* (\S+)\n`, list) != "never" {
		t.Errorf("got %s, want the use before the restart, and none for the idle key", list)
	}
	o.wantAfter("NOTIFIER_API_KEY="+key, 0, "requires the metrics or operate scope", "keys list")

	o.configure("listn: {}") // an error elsewhere must not keep a leaked key valid
	o.want(0, "removed", "keys remove orders")
	awaitStatus(http.StatusUnauthorized)
}

func TestKeys_EditsAreAtomic(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	o := newAdminShell(t)
	testkit.WriteFiles(t, o.dir, map[string]string{"api_keys.yaml": "# Ask Ann first.\n"})
	e2e.RequireNoError(t, os.Chmod(o.path("api_keys.yaml"), 0o640))
	var adding sync.WaitGroup
	for i := range 8 {
		adding.Go(func() { o.runFor(testkit.Timeout, "", fmt.Sprint("keys add -scopes read -name k", i)) })
	}
	adding.Wait()
	before := o.read("api_keys.yaml")
	if info, _ := os.Stat(o.path("api_keys.yaml")); strings.Count(before, "sha256") != 8 || !strings.Contains(before, "# Ask Ann") || info.Mode() != 0o640 {
		t.Fatalf("got the mode %v and\n%s\nwant 0640, the comment and eight keys", info.Mode(), before)
	}
	o.wantFullDiskFails("keys add -name full -scopes read")
	o.wantFullDiskFails("keys remove k0")
	o.want(1, "could not be printed", "keys add -name unseen -scopes read 1</dev/null")
	o.want(1, "no API key is named", "keys remove k9")
	if o.read("api_keys.yaml") != before {
		t.Errorf("the failed commands changed the file:\n%s", o.read("api_keys.yaml"))
	}

	output, _ := o.killUntilDone("keys add -name killed -scopes read", func() { o.want(0, "ok:", "check") })
	if !strings.Contains(o.read("api_keys.yaml"), testkit.HashKey(lastMatch(keyPattern, output))) {
		t.Errorf("the last key that was printed is not stored:\n%s", output)
	}
	o.killUntilDone("keys remove killed", func() { o.want(0, "ok:", "check") })
	if o.read("api_keys.yaml") != before || slices.Contains(o.list("."), ".api_keys.yaml.partial") {
		t.Errorf("got the files %v and\n%s\nwant the earlier keys, and no draft", o.list("."), o.read("api_keys.yaml"))
	}
}

func TestKeys_RemoveRefuses(t *testing.T) {
	t.Parallel()
	o := newAdminShell(t)
	o.want(0, "added", "keys add -name only -scopes read")
	o.want(1, "the last API key", "keys remove only")
	o.configure("api_keys: [{name: git, tenant: default, scopes: [read], sha256: " + testkit.HashKey("git") + "}]")
	o.want(1, "notifier.yaml:11: this command edits only api_keys.yaml", "keys remove git")
	o.want(2, "does not take -scopes", "keys remove only -scopes read")
	o.want(0, "removed", "keys remove only")
	o.want(0, "ok:", "check")
}
