package test

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// findWordsInFile returns the words that the pattern's group captures in all of its matches in a file.
func findWordsInFile(t *testing.T, name, pattern string) []string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	var words []string
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(string(text), -1) {
		words = append(words, strings.Fields(match[1])...)
	}
	if len(words) == 0 {
		t.Fatalf("%s has no match for %s", name, pattern)
	}
	return words
}

// A check that is moved out of CI, or added outside it, must still run before each release.
func TestRelease_ChecklistRunsEveryCheck(t *testing.T) {
	t.Parallel()
	const documentedTarget = `(?m)^([a-z-]+):[^#\n]*## `
	targets := slices.Concat(findWordsInFile(t, "Makefile", documentedTarget), findWordsInFile(t, "test/measure.mk", documentedTarget))
	exempt := slices.Concat(
		findWordsInFile(t, "Makefile", `(?m)^CHECKS := (.*)`),
		findWordsInFile(t, ".ci/run", `\.ci/timed ([a-z -]+)`),
		[]string{"help", "help-measure", "run"},     // not checks
		[]string{"check", "quick", "times", "fuzz"}, // covered by other targets
	)
	want := slices.DeleteFunc(targets, func(target string) bool {
		return slices.Contains(exempt, target) || strings.HasPrefix(target, "bench")
	})
	got := findWordsInFile(t, "docs/development/releasing.md", `make check TARGETS='(.*)'`)
	slices.Sort(want)
	slices.Sort(got)
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("targets in docs/development/releasing.md (-want +got):\n%s", diff)
	}
}
