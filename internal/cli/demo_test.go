package cli

import (
	"strings"
	"testing"
)

func TestDemo_InvalidFlags(t *testing.T) {
	t.Parallel()
	for flags, want := range map[string]string{
		"-scene finale":   `unknown scene "finale": must be one of repeats, lost-reply, crash, cap, collapse, failover, key-reuse, retry-after, stale, fallback, limit, fcm, webpush, sms`,
		"-all -scene cap": "specify -all or -scene, not both",
	} {
		stdout, stderr, code := newCLI(t, nil).run(strings.Fields("demo " + flags)...)
		if code != 2 || stderr != "notifier: demo: "+want+"\n" || stdout != "" {
			t.Errorf("%s: exit code %d, stderr %q, want 2 and %q", flags, code, stderr, want)
		}
	}
}
