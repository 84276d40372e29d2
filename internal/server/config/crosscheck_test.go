package config

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/notifier/notifier/internal/text/strictyaml"
)

func loadProject(t *testing.T, from Sources) *Project {
	t.Helper()
	p, err := Load(from, testEnv)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestCrossCheck_ErrorLines(t *testing.T) {
	t.Parallel()
	dirs, err := os.ReadDir("testdata/projects")
	if err != nil || len(dirs) < 4 {
		t.Fatalf("got %d projects, %v; want 4 or more", len(dirs), err)
	}
	for _, d := range dirs {
		t.Run(d.Name(), func(t *testing.T) {
			t.Parallel()
			dir := filepath.Join("testdata/projects", d.Name())
			var want []strictyaml.Problem
			err := filepath.WalkDir(dir, func(name string, e fs.DirEntry, err error) error {
				if err == nil && !e.IsDir() {
					want = append(want, expectedProjectProblems(t, dir, name)...)
				}
				return err
			})
			if err != nil {
				t.Fatal(err)
			}
			compareProblems(t, strictyaml.Sort(want), loadProject(t, Sources{File: filepath.Join(dir, FileName), Required: true}).Problems)
		})
	}
}

// expectedProjectProblems is like expectedProblems, but DIR is the project's directory.
func expectedProjectProblems(t *testing.T, dir, file string) []strictyaml.Problem {
	want := expectedProblems(t, file)
	for i := range want {
		want[i].Message = strings.ReplaceAll(want[i].Message, filepath.Dir(file)+"/", dir+"/")
	}
	return want
}

func TestLoad_FoldersAlone(t *testing.T) {
	t.Parallel()
	pr := loadProject(t, Sources{File: FileName, PoliciesDir: "../../../examples/policies", TemplatesDir: "../../../examples/templates"})
	for _, p := range pr.Problems {
		t.Errorf("got the problem %s in the examples, which need no accounts to be looked at", p)
	}
	if got := len(pr.Policies.Types()); got != 7 {
		t.Errorf("got %d types, want 7", got)
	}
}

// A variable without an example is rendered as a number. That must not fail a template that a request can make valid.
func TestCrossCheck_VariablesWithoutExamples(t *testing.T) {
	t.Parallel()
	const (
		push  = "title: '{{money .total \"USD\"}} for {{.a}}'\n"
		email = "subject: Hi\ntext: '{{.total}}'\n"
	)
	for _, c := range []struct {
		channel, template string
		valid             bool
	}{
		{"fcm", push + "image: '{{.a}}'", true},
		{"fcm", push + "image: '{{.a}}/photos/{{.total}}.jpg'", true},
		{"fcm", push + "image: '{{.a}}://cdn.example/1.jpg'", true},
		{"fcm", push + "image: 'https://{{.a}}/1.jpg'", true},
		{"fcm", push + "image: 'https://cdn.example{{.a}}'", true},
		{"fcm", push + `image: '{{.a | default "https://cdn.example/1.jpg"}}'`, true},
		{"fcm", push + "image: '/photos/{{.a}}.jpg'", false},
		{"fcm", push + "image: '128x128/{{.a}}.jpg'", false},
		{"fcm", push + "android: {color: '{{.a}}'}", true},
		{"apns", push + "apns: {interruption-level: '{{.a}}'}", true},
		{"apns", push + "live_activity: {event: '{{.a}}', content-state: {n: 1}}", true},
		{"apns", push + "live_activity: {event: update, content-state: '{{.a}}'}", true},
		{"email", email + "from: '{{.a}}'", true},
		{"email", email + "reply_to: 'Host <{{.a}}>'", true},
		{"email", email + "headers: {X-Order-Id: '{{.a}}'}", true},
		{"email", email + "headers: {X-SMTPAPI: '{{.a}}'}", true},
	} {
		dir := t.TempDir()
		err := os.CopyFS(dir, fstest.MapFS{
			"policies/note.yaml":                    {Data: []byte("order: claim_first\nchannels: [" + c.channel + "]\ndata: {a: {required: true}, total: {required: true}}")},
			"templates/note/" + c.channel + ".yaml": {Data: []byte(c.template)},
		})
		if err != nil {
			t.Fatal(err)
		}
		p := loadProject(t, Sources{File: FileName, PoliciesDir: filepath.Join(dir, "policies"), TemplatesDir: filepath.Join(dir, "templates")})
		if valid := p.Unusable() == nil; valid != c.valid {
			t.Errorf("%q: got the problems %v, want valid = %t", c.template, p.Problems, c.valid)
		}
	}
}
