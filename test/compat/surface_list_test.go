//go:build compat

package compat

import (
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"
)

// surfaceList is the baseline of TestSurface for all releases. Its opening comment describes the sections.
const surfaceList = "testdata/surface.txtar"

// readSurface returns the lines of surfaceList that apply to the release.
func (r release) readSurface(t *testing.T) string {
	t.Helper()
	archive, err := txtar.ParseFile(surfaceList)
	must(t, err)
	var lines []byte
	for _, section := range archive.Files {
		version, only := strings.CutSuffix(section.Name, " only")
		isEarlier := releaseIndex(t, version) < releaseIndex(t, r.name)
		if version == r.name || isEarlier && !only {
			lines = append(lines, section.Data...)
		}
	}
	return string(lines)
}

func releaseIndex(t *testing.T, version string) int {
	t.Helper()
	i := slices.IndexFunc(releases, func(r release) bool { return r.name == version })
	if i < 0 {
		t.Fatalf("%s: unknown release %q", surfaceList, version)
	}
	return i
}

// recordAdditions replaces the release's section of surfaceList with the lines of s that the previous release lacks.
func (s surface) recordAdditions(t *testing.T, r release) {
	t.Helper()
	added := maps.Clone(s)
	previous := releases[releaseIndex(t, r.name)-1]
	for line := range strings.Lines(previous.readSurface(t)) {
		delete(added, strings.TrimSpace(line))
	}
	archive, err := txtar.ParseFile(surfaceList)
	must(t, err)
	archive.Files = slices.DeleteFunc(archive.Files, func(section txtar.File) bool { return section.Name == r.name })
	lines := strings.Join(slices.Sorted(maps.Keys(added)), "\n")
	archive.Files = append(archive.Files, txtar.File{Name: r.name, Data: []byte(lines)})
	// Parallel tests read the list, so replace it atomically.
	must(t, os.WriteFile(surfaceList+".new", txtar.Format(archive), 0o644))
	must(t, os.Rename(surfaceList+".new", surfaceList))
}
