package config

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/text/strictyaml"
)

// Any string setting can come from a variable, so each must be skipped without causing an error elsewhere.
func TestSkipSecrets_EverySetting(t *testing.T) {
	t.Parallel()
	src, err := os.ReadFile("testdata/skip_secrets.yaml")
	if err != nil {
		t.Fatal(err)
	}
	file, quoted := filepath.Join(t.TempDir(), FileName), regexp.MustCompile(`"[^"\n]*"`)
	for _, at := range quoted.FindAllIndex(src, -1) {
		if err := os.WriteFile(file, slices.Concat(src[:at[0]], []byte(`"${UNSET}"`), src[at[1]:]), 0o600); err != nil {
			t.Fatal(err)
		}
		c, problems, err := readSettings(Sources{File: file, SkipSecrets: true}, testEnv)
		if err != nil || len(problems) > 0 {
			t.Errorf("without %s: %v, %v", src[at[0]:at[1]], problems, err)
			continue
		}
		line := 1 + strings.Count(string(src[:at[0]]), "\n")
		if !slices.ContainsFunc(c.skippedSettings(), func(p strictyaml.Problem) bool {
			return p.Line == line && strings.HasSuffix(p.Message, "because the environment variable UNSET is not set")
		}) {
			t.Errorf("without %s: line %d is not in %v", src[at[0]:at[1]], line, c.skippedSettings())
		}
	}
}
