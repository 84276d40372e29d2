package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier/internal/testkit"
)

func TestFindTests(t *testing.T) {
	t.Chdir(t.TempDir())
	testkit.WriteFiles(t, ".", map[string]string{
		"testkit/size.go": `package testkit; func Size() bool { return Thorough() }`,
		"suite/suite.go":  `package suite; func Run() { testkit.Size() }; func (Server) Load() { testkit.Size() }`,
		"large/helpers_test.go": `package large
			var rounds = testkit.Size()
			func (fixture) fill() { print(rounds) }`,
		"large/large_test.go": `package large
			func TestDirect() { testkit.Thorough() }
			func TestSubtest() { t.Run("", func() { testkit.Size() }) }
			func TestVariable() { print(rounds) }
			func TestMethod() { newFixture().fill() }
			func TestUnrelated() { file.Size() }`,
		"external/external_test.go": `package external_test
			func TestSuite() { suite.Run() }
			func TestImportedMethod() { server.Load() }
			func TestDirect() {}`,
		"small/small_test.go": `package small; func TestSameName() { print(rounds) }`,
	})
	got, err := findTests([]string{"small", "large", "external", "suite", "testkit", "large"})
	if err != nil {
		t.Fatal(err)
	}
	want := []selection{
		{"large", []string{"TestDirect", "TestMethod", "TestSubtest", "TestVariable"}},
		{"external", []string{"TestImportedMethod", "TestSuite"}},
	}
	if diff := cmp.Diff(want, got, cmp.AllowUnexported(selection{})); diff != "" {
		t.Errorf("selections (-want +got):\n%s", diff)
	}
	if _, err := findTests([]string{"small"}); err == nil {
		t.Error("no error for an empty selection")
	}
}

func TestExec(t *testing.T) {
	if testing.Short() {
		t.Skip("runs bash")
	}
	script, err := filepath.Abs("exec.sh")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name, selection, want string
		fails                 bool
	}{
		{"selected package", "./internal/testkit/servertest ^(TestA)$\n./internal/testkit/servertest/thorough ^(TestB|TestC)$\n. ^(TestD)$", "-test.run=^(TestB|TestC)$ -test.v\n", false},
		{"other package", "./internal/testkit/servertest ^(TestA)$", "THOROUGH_SELECTION has no line for", true},
	} {
		t.Run(c.name, func(t *testing.T) {
			cmd := exec.CommandContext(t.Context(), script, "echo", "-test.v")
			cmd.Env = append(os.Environ(), "THOROUGH_SELECTION="+c.selection)
			out, err := cmd.CombinedOutput()
			if (err != nil) != c.fails || !strings.Contains(string(out), c.want) {
				t.Errorf("got %q and error %v, want %q", out, err, c.want)
			}
		})
	}
}
