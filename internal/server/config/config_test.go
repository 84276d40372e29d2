package config

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier/internal/text/strictyaml"
)

func testEnv(name string) string {
	return map[string]string{
		"PASSWORD":       "hunter2hunter2",
		"WEBHOOK_SECRET": "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSwTESTTESTTEST",
	}[name]
}

// expectedProblems returns the problems in a file's "# want: message" comments, each of which is
// on the line of its problem. DIR is replaced with the file's directory.
func expectedProblems(t *testing.T, file string) []strictyaml.Problem {
	t.Helper()
	src, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var want []strictyaml.Problem
	for i, line := range strings.Split(string(src), "\n") {
		for _, message := range strings.Split(line, "# want: ")[1:] {
			if !strings.HasSuffix(message, ": ") {
				message = strings.TrimSuffix(message, " ")
			}
			message, warning := strings.CutPrefix(message, "warning: ")
			message = strings.ReplaceAll(message, "DIR", filepath.Dir(file))
			want = append(want, strictyaml.Problem{File: file, Line: i + 1, Message: message, Warning: warning})
		}
	}
	return strictyaml.Sort(want)
}

// compareProblems compares got with want. A wanted message that ends in ": " matches as a prefix.
func compareProblems(t *testing.T, want, got []strictyaml.Problem) {
	t.Helper()
	got = slices.Clone(got)
	for i := range got {
		for _, w := range want {
			if strings.HasSuffix(w.Message, ": ") && got[i].Line == w.Line && strings.HasPrefix(got[i].Message, w.Message) {
				got[i].Message = w.Message
			}
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("problems (-want +got):\n%s", diff)
	}
}

func TestRead_ErrorLines(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("testdata/config/*.yaml")
	if err != nil || len(files) < 14 {
		t.Fatalf("got %d files of testdata, %v; want 14 or more", len(files), err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			t.Parallel()
			_, got, err := Read(file, true, testEnv)
			if err != nil {
				t.Fatal(err)
			}
			compareProblems(t, expectedProblems(t, file), got)
			for _, p := range got {
				if strings.Contains(p.Message, "hunter2") {
					t.Errorf("%s shows a password", p)
				}
			}
		})
	}
}

func TestRead_DefaultsWithoutAFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	c, problems, err := Read(filepath.Join(dir, "notifier.yaml"), false, testEnv)
	if err != nil || len(problems) > 0 {
		t.Fatal(err, problems)
	}
	got := []string{c.Source, c.Listen.HTTP, c.LedgerFile, c.PoliciesDir, c.TemplatesDir}
	want := []string{"", "127.0.0.1:8080", filepath.Join(dir, "notifier.db"), filepath.Join(dir, "policies"), filepath.Join(dir, "templates")}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("defaults (-want +got):\n%s", diff)
	}
}

func TestRead_ReferencesAndPaths(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	err := os.CopyFS(dir, fstest.MapFS{
		"secrets/pass": {Data: []byte("s3cret-pass\n")},
		"notifier.yaml": {Data: []byte(`
listen: {http: "127.0.0.1:${PORT}"}
ledger: sqlite:data/n.db
policies: /etc/notifier/policies
channels:
  email:
    main: {smtp: "file:secrets/smtp", from: a@example.com, ca_file: tls/ca.pem}
`)},
		"secrets/smtp": {Data: []byte("smtp://user:s3cret@mail.example.com:587\n")},
	})
	if err != nil {
		t.Fatal(err)
	}
	c, _, err := Read(filepath.Join(dir, "notifier.yaml"), true, func(string) string { return "8099" })
	if err != nil {
		t.Fatal(err)
	}
	email := c.Channels.Email["main"]
	got := []string{c.Listen.HTTP, c.LedgerFile, c.PoliciesDir, email.SMTP, email.CAFile}
	want := []string{"127.0.0.1:8099", filepath.Join(dir, "data/n.db"), "/etc/notifier/policies",
		"smtp://user:s3cret@mail.example.com:587", filepath.Join(dir, "tls/ca.pem")}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("values (-want +got):\n%s", diff)
	}
}
