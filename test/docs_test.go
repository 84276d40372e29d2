package test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode"
)

var (
	codeBlock = regexp.MustCompile("(?ms)^[ \t]*```.*?^[ \t]*```[ \t]*$")
	// linked captures the target of a Markdown link.
	linked  = regexp.MustCompile(`\]\(([^()\s]+)\)`)
	heading = regexp.MustCompile(`(?m)^#{1,6} +(.+?) *$`)
	// absoluteURL matches links that leave the repository.
	absoluteURL = regexp.MustCompile(`^[a-z]+:`)
)

// readProse returns a page without its code blocks.
func readProse(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return codeBlock.ReplaceAllString(string(text), "")
}

// headingAnchors returns the anchors that GitHub generates for the headings in text.
func headingAnchors(text string) (names []string) {
	seen := map[string]int{}
	for _, h := range heading.FindAllStringSubmatch(text, -1) {
		name := strings.Map(func(r rune) rune {
			switch {
			case r == ' ':
				return '-'
			case r == '-' || r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r):
				return unicode.ToLower(r)
			}
			return -1
		}, linked.ReplaceAllString(h[1], ""))
		if n := seen[name]; n > 0 {
			names = append(names, name+"-"+strconv.Itoa(n))
		} else {
			names = append(names, name)
		}
		seen[name]++
	}
	return names
}

func TestAnchors(t *testing.T) {
	t.Parallel()
	got := headingAnchors("# What `/readyz` says\n## Backup, restore\n## Backup, restore\n### [`max_unknown`](x.md): a limit\n#none\n")
	want := []string{"what-readyz-says", "backup-restore", "backup-restore-1", "max_unknown-a-limit"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// listPages returns the paths of the manual's pages, the READMEs and the top-level documents.
func listPages(t *testing.T) []string {
	t.Helper()
	var pages []string
	for _, pattern := range []string{"*.md", "docs/*.md", "docs/*/*.md", "*/README.md", "*/*/README.md"} {
		found, err := filepath.Glob(pattern)
		if err != nil || len(found) == 0 {
			t.Fatalf("%s: got %d pages, %v", pattern, len(found), err)
		}
		pages = append(pages, found...)
	}
	return pages
}

// A repeated heading usually means that a section was copied instead of moved. Links to it reach only the first copy.
func TestPages_HeadingsAreUnique(t *testing.T) {
	t.Parallel()
	for _, page := range listPages(t) {
		parts := []string{readProse(t, page)}
		if page == "CHANGELOG.md" {
			parts = strings.Split(parts[0], "\n## ") // each release has its own "Fixed"
		}
		for _, part := range parts {
			seen := map[string]bool{}
			for _, h := range heading.FindAllStringSubmatch(part, -1) {
				title := strings.ToLower(h[1])
				if seen[title] {
					t.Errorf("%s: the heading %q is repeated", page, h[1])
				}
				seen[title] = true
			}
		}
	}
}

// Every relative link in the manual points to an existing file and heading.
func TestPages_LinksResolve(t *testing.T) {
	t.Parallel()
	anchors := map[string][]string{} // by page
	for _, page := range listPages(t) {
		for _, link := range linked.FindAllStringSubmatch(readProse(t, page), -1) {
			if absoluteURL.MatchString(link[1]) {
				continue
			}
			file, anchor, _ := strings.Cut(link[1], "#")
			to := page
			if file != "" {
				to = filepath.Join(filepath.Dir(page), filepath.FromSlash(file))
			}
			if _, err := os.Stat(to); err != nil {
				t.Errorf("%s: the link %s leads to no file", page, link[1])
				continue
			}
			if anchor == "" {
				continue
			}
			if anchors[to] == nil {
				anchors[to] = headingAnchors(readProse(t, to))
			}
			if !slices.Contains(anchors[to], anchor) {
				t.Errorf("%s: the link %s leads to no heading", page, link[1])
			}
		}
	}
}
