package config

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestLoad_DedupeAndKeyWindows(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ key, account, policy, want string }{
		{"scopes: [send], repeats_within: 168h", "", "", ""},
		{"scopes: [send], repeats_within: 336h", "", "dedupe_window: 336h", ""},
		{"scopes: [read], repeats_within: 336h", "", "", ""},
		{"scopes: [send], repeats_within: 336h, types: [x*]", "", "", `warning: api_keys[0].types[0]: "x*" matches no message type`},
		{"scopes: [send], repeats_within: 336h, types: [h*]", "", "dedupe_window: 24h", `hello.yaml:5: dedupe_window: 24h0m0s is shorter than repeats_within of API key "shop"`},
		{"scopes: [send], repeats_within: -1h", "", "", "notifier.yaml:2: api_keys[0].repeats_within: -1h0m0s is negative"},
		{"scopes: [send]", "key_header: X-Key, key_window: 24h", "unknown: resend_keyed", ""},
		{"scopes: [send]", "key_header: X-Key", "unknown: resend_keyed", "hello.yaml:5: warning: unknown: resend_keyed: account email.main has no key_window"},
		{"scopes: [send]", "key_window: 24h", "", "key_window: requires key_header"},
		{"scopes: [send]", "key_header: X-Key, key_window: -1h", "", "key_window: -1h0m0s is negative"},
	} {
		dir := writeFiles(t, map[string]string{
			FileName: "channels: {email: {main: {smtp: 'smtp://127.0.0.1:2525', from: a@example.com, " + tc.account + "}}}\n" +
				"api_keys: [{name: shop, tenant: shop, sha256: " + strings.Repeat("a", 64) + ", " + tc.key + "}]\n",
			"policies/hello.yaml":        "order: send_first\nexpires_after: 1h\nchannels: [{channel: email}]\ncaps: [{name: c, limit: 1, window: 1h}]\n" + tc.policy,
			"templates/hello/email.yaml": "subject: a\ntext: b\n",
		})
		got := loadProject(t, Sources{File: filepath.Join(dir, FileName)}).Problems
		if tc.want == "" && len(got) == 0 {
			continue
		}
		if tc.want == "" || len(got) != 1 || !strings.Contains(got[0].String(), tc.want) {
			t.Errorf("%+v: got %v", tc, got)
		}
	}
}
