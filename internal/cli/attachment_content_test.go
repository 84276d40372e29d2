package cli

import (
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
)

// readFromDir reads a path from a folder with the given files, and returns the content or the error.
func readFromDir(t *testing.T, files map[string]string, path string) string {
	t.Helper()
	folder := t.TempDir()
	testkit.WriteFiles(t, folder, files)
	dir, err := openAttachmentDir(folder)
	if err != nil {
		t.Fatal(err)
	}
	defer dir.root.Close()
	file, err := dir.read(path)
	if err != nil {
		return "error: " + err.Error()
	}
	if !strings.HasSuffix(path, file.Filename) {
		t.Errorf("%+q: got the file name %+q, want the row's spelling", path, file.Filename)
	}
	return string(file.Content)
}

func TestAttachmentDir_RejectsErrorPages(t *testing.T) {
	t.Parallel()
	const page = "<!DOCTYPE html>\n<h1>502 Bad Gateway</h1>"
	for _, tc := range []struct{ name, content, rejectedAs string }{
		{"a.pdf", page, "HTML or XML"},
		{"a.PDF", "\ufeff\r\n<html lang=en>", "HTML or XML"},
		{"a.pdf", "\xff\xfe<\x00p\x00>\x00", "HTML or XML"},
		{"a.xlsx", `<?xml version="1.0"?><Error/>`, "HTML or XML"},
		{"a.png", "<Error><Code>AccessDenied</Code></Error>", "HTML or XML"},
		{"a.zip", `{"error": "not found"}` + "\n", "JSON"},
		{"a.pdf", "%PDF-1.7\n<html>", ""},
		{"a.pdf", "<br />\n<b>Notice</b>\n%PDF-1.7\n", ""},
		{"a.pdf", " ", ""},
		{"a.jpg", "\x89PNG\r\n\x1a\n", ""},
		{"a.xls", "<html><table></table></html>", ""},
		{"a.svg", `<?xml version="1.0"?><svg/>`, ""},
		{"a.html", page, ""},
		{"a.json", "{}", ""},
		{"a.xrechnung", "<Invoice/>", ""},
	} {
		got := readFromDir(t, map[string]string{tc.name: tc.content}, tc.name)
		if tc.rejectedAs == "" && got != tc.content || tc.rejectedAs != "" && !strings.Contains(got, "but contains "+tc.rejectedAs) {
			t.Errorf("%s with %q: got %q, want it rejected as %q", tc.name, tc.content, got, tc.rejectedAs)
		}
	}
}

func TestAttachmentDir_UnicodeForms(t *testing.T) {
	t.Parallel()
	const composed, decomposed = "J\u00f6rg", "Jo\u0308rg"
	for name, tc := range map[string]struct{ stored, named string }{
		"decomposed file":   {decomposed + ".pdf", composed + ".pdf"},
		"decomposed row":    {composed + ".pdf", decomposed + ".pdf"},
		"decomposed folder": {decomposed + "/1.pdf", "./" + composed + "/1.pdf"},
		"mixed forms":       {decomposed + composed + ".pdf", composed + decomposed + ".pdf"},
	} {
		if got := readFromDir(t, map[string]string{tc.stored: "own", "Jorg.pdf": "other"}, tc.named); got != "own" {
			t.Errorf("%s: got %q, want the file's content", name, got)
		}
	}
}

func TestAttachmentDir_NamesNearMiss(t *testing.T) {
	t.Parallel()
	files := map[string]string{"J\u00f6rg.pdf": "one", "1002.pdf": "two"}
	for path, suggestion := range map[string]string{"jorg.PDF": "J\u00f6rg.pdf", "1002": "1002.pdf", "1003.pdf": "", "eu/1002.pdf": ""} {
		got := readFromDir(t, files, path)
		_, suggested, _ := strings.Cut(got, "did you mean ")
		if !strings.Contains(got, "no such file") || strings.Trim(suggested, `"?`) != suggestion {
			t.Errorf("%s: got %q, want an error that suggests %q", path, got, suggestion)
		}
	}
}
