package phrase

import (
	"testing"

	"github.com/notifier/notifier"
)

func TestCount(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		n    int
		what string
		want string
	}{{1, "policy", "1 policy"}, {0, "policy", "0 policies"}, {2, "replay", "2 replays"}, {2, "address", "2 addresses"}, {25, "possible effect", "25 possible effects"}} {
		if got := Count(c.n, c.what); got != c.want {
			t.Errorf("%d, %q: got %q, want %q", c.n, c.what, got, c.want)
		}
	}
}

func TestWithReason(t *testing.T) {
	t.Parallel()
	for want, reason := range map[string]notifier.Reason{"sent": notifier.ReasonNone, "sent (capped)": notifier.ReasonCapped, "sent (new·[2J·)": "new\x1b[2J\u009b"} {
		if got := WithReason("sent", reason); got != want {
			t.Errorf("%q: got %q, want %q", reason, got, want)
		}
	}
}
