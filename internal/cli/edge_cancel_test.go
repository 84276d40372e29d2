package cli

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"
)

// The note about a partial count goes to standard error, so standard output remains one JSON value.
func TestCancelFanout_JSONReportsPartialCount(t *testing.T) {
	t.Parallel()
	f := newFanoutTest(t)
	f.upload("recipient,email\n1,a@example.com\n", "", 0, "1 added")
	id := regexp.MustCompile(`fan_\w+`).FindString(f.mustRun("fanouts"))
	stdout, stderr, code := f.run("cancel", "-fanout", id, "-yes", "-json")
	if code != 0 || !json.Valid([]byte(stdout)) || !strings.Contains(stderr, "this count is partial") {
		t.Errorf("got exit code %d, %q and %q, want JSON and a note about a partial count", code, stdout, stderr)
	}
}
