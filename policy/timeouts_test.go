package policy_test

import (
	"strings"
	"testing"
	"testing/fstest"
	"time"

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
		"one hour":        {"1m", "order: send_first\nexpires_after: 1h", true},
		"fitted default":  {"30s", "order: send_first\nexpires_after: 2m", false},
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

func TestLoad_TimeoutsFollowTheLifetime(t *testing.T) {
	t.Parallel()
	const s, m = time.Second, time.Minute
	type timeouts struct{ email, webhook, lease time.Duration }
	usual := timeouts{12 * m, 30 * s, 2 * m}
	for name, tc := range map[string]struct {
		defaults, fields string
		want             timeouts
	}{
		"one day":                 {"", "order: send_first\nexpires_after: 24h", usual},
		"20 minutes":              {"", "order: send_first\nexpires_after: 20m", timeouts{5 * m, 30 * s, 2 * m}},
		"five minutes":            {"", "order: send_first\nexpires_after: 5m", timeouts{75 * s, 30 * s, 75 * s}},
		"30 seconds":              {"", "order: send_first\nexpires_after: 30s", timeouts{10 * s, 10 * s, 20 * s}},
		"no time to retry":        {"", "order: send_first\nexpires_after: 10s", timeouts{12 * m, 30 * s, 20 * s}},
		"sign-in type":            {"", "order: send_first\nexpires_after: 5m\n" + codeVariable, timeouts{75 * s, 30 * s, 20 * s}},
		"own lease":               {"", "order: send_first\nexpires_after: 5m\nlease: 2m", timeouts{75 * s, 30 * s, 2 * m}},
		"inherited lease":         {"lease: 3m", "order: send_first\nexpires_after: 5m", timeouts{75 * s, 30 * s, 3 * m}},
		"unknown: lookup":         {"", "order: send_first\nexpires_after: 5m\nunknown: lookup", timeouts{12 * m, 30 * s, 75 * s}},
		"resend_keyed":            {"", "order: send_first\nexpires_after: 5m\nunknown: resend_keyed", timeouts{12 * m, 30 * s, 75 * s}},
		"unknown: stop":           {"", "order: send_first\nexpires_after: 5m\nunknown: stop", usual},
		"one attempt":             {"", "order: send_first\nexpires_after: 5m\nretry: {max_attempts: 1}", usual},
		"one unknown":             {"retry: {max_unknown: 1}", "order: send_first\nexpires_after: 5m", usual},
		"claim_first":             {"", "order: claim_first\nexpires_after: 5m", usual},
		"claim_first with lookup": {"", "order: claim_first\nexpires_after: 5m\nunknown: lookup", usual},
	} {
		p, errs := loadWithDefaults(tc.defaults, "channels: [email, webhook]\n"+tc.fields)
		if len(errs) > 0 {
			t.Fatalf("%s: %v", name, errs)
		}
		if got := (timeouts{p.DefaultSendTimeout(usual.email), p.DefaultSendTimeout(usual.webhook), p.Lease}); got != tc.want {
			t.Errorf("%s: got %+v, want %+v", name, got, tc.want)
		}
	}
}
