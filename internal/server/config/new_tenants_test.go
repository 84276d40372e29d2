package config

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/text/strictyaml"
)

func TestReload_FirstKeyLeavesTheDefaultTenant(t *testing.T) {
	t.Parallel()
	const channels = "channels: {email: {main: {smtp: 'smtp://127.0.0.1:25', from: a@example.com}}}\n"
	defaultKey := "  - {name: b, tenant: default, scopes: [send], sha256: " + strings.Repeat("a", 64) + "}\n"
	for name, tt := range map[string]struct {
		before, after string
		warns         bool
	}{
		"another tenant":    {"", aKey, true},
		"both tenants":      {"", aKey + defaultKey, false},
		"not the first key": {aKey, aKey, false},
		"no keys":           {"", "", false},
	} {
		file := filepath.Join(writeFiles(t, map[string]string{FileName: tt.before + channels,
			"policies/note.yaml": "order: claim_first\nchannels: [{channel: email}]\n", "templates/note/email.yaml": "subject: Hi\ntext: Hi\n"}), FileName)
		started := loadProject(t, Sources{File: file})
		if err := os.WriteFile(file, []byte(tt.after+channels), 0o600); err != nil {
			t.Fatal(err)
		}
		next, _, err := started.Reload(testEnv)
		if err != nil {
			t.Fatal(err)
		}
		warns := slices.ContainsFunc(next.Problems, func(p strictyaml.Problem) bool { return strings.Contains(p.Message, `do not apply to "shop"`) })
		if warns != tt.warns || next.Unusable() != nil {
			t.Errorf("%s: got %v, want no error, and a warning: %v", name, next.Problems, tt.warns)
		}
	}
}
