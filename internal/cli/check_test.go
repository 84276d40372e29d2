package cli

import (
	"strings"
	"testing"
)

func TestCheck_PrintsSchedules(t *testing.T) {
	t.Parallel()
	got := newCLI(t, nil).mustRun("check", "-v", "-policies", "../../examples/policies", "-templates", "../../examples/templates")
	want := "login_code apns (send_first): maximum retry delays 1s, 2s, 4s, 8s, 16s, 20s, 20s (50% jitter"
	if !strings.Contains(got, want) {
		t.Errorf("got\n%s\nwithout %s", got, want)
	}
}
