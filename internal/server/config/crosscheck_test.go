package config

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier/strictyaml"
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
