package initial

import (
	"os"
	"path"
	"slices"
	"strings"
	"testing"
)

// A project may be anywhere in a clone, so the image's build context omits the files that git ignores at any depth.
func TestIgnoreRules_AreInDockerignore(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../../.dockerignore")
	if err != nil {
		t.Fatal(err)
	}
	for rule := range strings.Lines(ignoreRules) {
		name := strings.Trim(rule, "/\n")
		if name == "" || strings.HasPrefix(name, "#") {
			continue
		}
		covers := func(pattern string) bool {
			pattern, anyDepth := strings.CutPrefix(pattern, "**/")
			matched, _ := path.Match(pattern, name) // an invalid pattern matches nothing
			return anyDepth && matched
		}
		if !slices.ContainsFunc(strings.Split(string(text), "\n"), covers) {
			t.Errorf(".dockerignore lacks **/%s", name)
		}
	}
}
