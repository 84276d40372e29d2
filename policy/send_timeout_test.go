package policy_test

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/notifier/notifier/policy"
)

// A type with entity versions may shorten its email timeout without a warning, if a timeout cannot lose the email.
func TestLoad_ShortSendTimeoutWithSequence(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		timeout, fields string
		warnings        int
	}{
		"sequence":         {"30s", "order: send_first\nsequence: resets", 0},
		"below 30 seconds": {"29s", "order: send_first\nsequence: resets", 1},
		"no sequence":      {"30s", "order: send_first", 1},
		"unknown: stop":    {"30s", "order: send_first\nsequence: resets\nunknown: stop", 1},
		"claim_first":      {"30s", "order: claim_first\nsequence: resets", 1},
	} {
		text := test.fields + "\nexpires_after: 1h\ncaps: [{name: resets, limit: 5, window: 15m}]\n" +
			"channels: [{channel: email, send_timeout: " + test.timeout + "}]\n"
		_, problems := policy.Load(fstest.MapFS{"reset.yaml": {Data: []byte(text)}}, ".")
		warnings := 0
		for _, p := range problems {
			if p.Warning && strings.Contains(p.Message, "is shorter than the default") {
				warnings++
			}
		}
		if warnings != test.warnings || len(problems) != warnings {
			t.Errorf("%s: got %v, want %d warnings about the timeout", name, problems, test.warnings)
		}
	}
}

// A type that expires within minutes may shorten its email timeout without a warning, if a timeout cannot lose the email.
func TestLoad_ShortSendTimeoutWithShortExpiry(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		timeout, fields string
		warns           bool
	}{
		"login code":      {"1m", "order: send_first\nexpires_after: 5m", false},
		"20 minutes":      {"1m", "order: send_first\nexpires_after: 20m", false},
		"default timeout": {"12m", "order: send_first\nexpires_after: 5m", false},
		"below a minute":  {"59s", "order: send_first\nexpires_after: 5m", true},
		"30 minutes":      {"1m", "order: send_first\nexpires_after: 30m", true},
		"unknown: stop":   {"1m", "order: send_first\nexpires_after: 5m\nunknown: stop", true},
		"one attempt":     {"1m", "order: send_first\nexpires_after: 5m\nretry: {max_attempts: 1}", true},
		"one unknown":     {"1m", "order: send_first\nexpires_after: 5m\nretry: {max_unknown: 1}", true},
		"claim_first":     {"1m", "order: claim_first\nexpires_after: 5m", true},
	} {
		text := test.fields + "\nchannels: [{channel: email, send_timeout: " + test.timeout + "}]\n"
		_, problems := policy.Load(fstest.MapFS{"code.yaml": {Data: []byte(text)}}, ".")
		warned := false
		for _, p := range problems {
			if !p.Warning {
				t.Errorf("%s: %v", name, p)
			}
			warned = warned || strings.Contains(p.Message, "is shorter than the default")
		}
		if warned != test.warns {
			t.Errorf("%s: got %v, want a warning about the timeout: %t", name, problems, test.warns)
		}
	}
}

// The exception for a short expiry must not raise the minimum of a channel whose default is under a minute.
func TestLoad_DefaultSendTimeoutWithShortExpiry(t *testing.T) {
	t.Parallel()
	const text = "order: send_first\nexpires_after: 50s\nchannels: [{channel: webhook, send_timeout: 30s}]\n"
	_, problems := policy.Load(fstest.MapFS{"call.yaml": {Data: []byte(text)}}, ".")
	for _, p := range problems {
		if !p.Warning || strings.Contains(p.Message, "is shorter than the default") {
			t.Error(p)
		}
	}
}

// With the default timeout, a code whose email hangs would expire before its retry.
func TestShippedLoginCodes_ShortSendTimeout(t *testing.T) {
	t.Parallel()
	shortTimeout := regexp.MustCompile(`channel: email, send_timeout: (30s|1m)\b`)
	for _, path := range []string{
		"../docs/guides/login-code.md",
		"../examples/identity-servers/email/policies/identity_email.yaml",
		"../examples/identity-servers/supabase/policies/supabase_email.yaml",
		"../internal/tools/initial/plain/policies/login_code.yaml",
	} {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if !shortTimeout.Match(text) {
			t.Errorf("%s does not shorten the email's send_timeout", path)
		}
	}
}
