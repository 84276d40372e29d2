package nearest

import (
	"strings"
	"testing"
)

func TestHint_CollapseID(t *testing.T) {
	t.Parallel()
	const advice = "set collapse in the policy's channels"
	for _, tc := range []struct{ place, allowed, want string }{
		{"policy", "order dedupe_window", advice},
		{"push template", "title subtitle", advice},
		{"request", "type send_at", advice},
		{"policy's channel", "channel collapse", `did you mean "collapse"?`},
	} {
		for _, typed := range []string{"collapse_id", "collapseKey"} {
			if got := Hint(typed, strings.Fields(tc.allowed)); !strings.Contains(got, tc.want) {
				t.Errorf("%s in a %s: got %q, want %q", typed, tc.place, got, tc.want)
			}
		}
	}
}
