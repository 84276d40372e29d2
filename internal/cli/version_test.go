package cli

import (
	"encoding/json"
	"runtime/debug"
	"strings"
	"testing"
)

func TestParseBuildInfo(t *testing.T) {
	t.Parallel()
	const full = "0123456789abcdef0123456789abcdef01234567"
	checkout := []debug.BuildSetting{{Key: "-trimpath", Value: "true"}, {Key: "vcs", Value: "git"},
		{Key: "vcs.revision", Value: full}, {Key: "vcs.time", Value: "2026-01-02T03:04:05Z"}, {Key: "vcs.modified", Value: "false"}}
	for name, tc := range map[string]struct {
		module          string
		settings        []debug.BuildSetting
		version, commit string // as set by the linker
		want            build
	}{
		"a checkout": {"v0.0.0-20260102030405-0123456789ab", checkout, "", "",
			build{Version: "v0.0.0-20260102030405-0123456789ab", Commit: full, Time: "2026-01-02T03:04:05Z"}},
		"a checkout with changes": {"v1.2.4-0.20260102030405-0123456789ab+dirty", checkout, "", "",
			build{Version: "v1.2.4-0.20260102030405-0123456789ab+dirty", Commit: full, Time: "2026-01-02T03:04:05Z"}},
		"go install of a commit": {"v0.0.0-20260102030405-0123456789ab", nil, "", "",
			build{Version: "v0.0.0-20260102030405-0123456789ab", Commit: "0123456789ab", Time: "2026-01-02T03:04:05Z"}},
		"go install of a commit after a candidate": {"v1.2.0-rc.1.0.20260102030405-0123456789ab", nil, "", "",
			build{Version: "v1.2.0-rc.1.0.20260102030405-0123456789ab", Commit: "0123456789ab", Time: "2026-01-02T03:04:05Z"}},
		"go install of a release": {"v1.2.3", nil, "", "", build{Version: "v1.2.3"}},
		"a release archive": {"(devel)", checkout, "v1.2.3", "0123456",
			build{Version: "v1.2.3", Commit: "0123456", Time: "2026-01-02T03:04:05Z"}},
		"a release archive that names no commit": {"(devel)", checkout, "v1.2.3", "",
			build{Version: "v1.2.3", Commit: full, Time: "2026-01-02T03:04:05Z"}},
		"a release archive of another commit": {"(devel)", checkout, "v1.2.3", "fedcba9",
			build{Version: "v1.2.3", Commit: "fedcba9"}},
		"a release archive without notes": {"(devel)", nil, "v1.2.3", "fedcba9", build{Version: "v1.2.3", Commit: "fedcba9"}},
		"nothing is known":                {"", nil, "", "", build{}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			info := &debug.BuildInfo{Main: debug.Module{Version: tc.module}, Settings: tc.settings}
			if got := parseBuildInfo(info, tc.version, tc.commit); got != tc.want {
				t.Errorf("got %+v, want %+v", got, tc.want)
			}
		})
	}
}

func TestVersion(t *testing.T) {
	t.Parallel()
	c := newCLI(t, nil)
	line := c.mustRun("version")
	for _, flag := range []string{"-version", "--version"} {
		if got := c.mustRun(flag); got != line {
			t.Errorf("got %q from notifier %s, want %q", got, flag, line)
		}
	}
	var b build
	if err := json.Unmarshal([]byte(c.mustRun("version", "-json")), &b); err != nil {
		t.Fatal(err)
	}
	if end := b.Go + " " + b.OS + "/" + b.Arch + "\n"; !strings.HasSuffix(line, end) {
		t.Errorf("got %q, want it to end in %q as the JSON has it", line, end)
	}
}
