package cli

import (
	"strings"
	"testing"
)

func TestReconcile_RejectsInvalidFlags(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{
		"-since yesterday":                  "must be a time",
		"-since 1h -until 2h":               "-until must be later",
		"-since 30m":                        "excludes the whole range",
		"-slack -1s":                        "must not be negative",
		"-settle":                           "-settle requires -provider-log",
		"-provider-log x -format csv":       "use -columns",
		"-provider-log x -columns time=at":  "at least one of delivery and provider_id",
		"-provider-log x -columns sid=ID":   "must be FIELD=COLUMN",
		"-provider-log x -channel mail":     "must be one of",
		"-provider-log x -time-zone Nether": "IANA time zone",
	} {
		if _, stderr, code := newCLI(t, nil).run(strings.Fields("reconcile " + args)...); code != 2 || !strings.Contains(stderr, want) {
			t.Errorf("%s: got exit code %d and %q, want 2 and %q", args, code, stderr, want)
		}
	}
}
