package cli

import (
	"strings"
	"testing"
)

func TestCheck_PrintsRetryLimits(t *testing.T) {
	t.Parallel()
	const jitter = " (50% jitter; longer after an unknown outcome); "
	for settings, want := range map[string]string{
		"order: send_first\nexpires_after: 24h":                           "1h0m0s, then doubling" + jitter + "no attempt limit; expires after 24h",
		"order: send_first\nexpires_after: 1m":                            "delays 5s, 20s" + jitter + "no attempt limit; expires after 1m",
		"order: send_first\nexpires_after: 1m\nretry: {max_unknown: 2}":   jitter + "no attempt limit, up to 2 with an unknown outcome;",
		"order: send_first\nexpires_after: 24h\nretry: {max_attempts: 4}": "delays 5s, 20s, 1m20s" + jitter + "4 attempts;",
		"order: claim_first": "1h0m0s" + jitter + "8 attempts, up to 3 with an unknown outcome;",
	} {
		out, _ := runCheck(t, map[string]string{"policies/a.yaml": settings + "\nchannels: [sms]", "templates/a/sms.yaml": "text: Hi"}, "-v")
		if !strings.Contains(out, want) {
			t.Errorf("%q: got %q, want %q", settings, out, want)
		}
	}
}
