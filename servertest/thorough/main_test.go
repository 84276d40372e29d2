package main

import (
	"slices"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
)

func TestFindTests(t *testing.T) {
	t.Chdir(t.TempDir())
	testkit.WriteFiles(t, ".", map[string]string{
		"testkit/size.go": `package testkit; func Size() bool { return Thorough() }`,
		"suite/suite.go":  `package suite; func Run() { testkit.Size() }`,
		"large/helpers_test.go": `package large
			var rounds = testkit.Size()
			func (fixture) fill() { print(rounds) }`,
		"large/large_test.go": `package large
			func TestDirect() { testkit.Thorough() }
			func TestSubtest() { t.Run("", func() { testkit.Size() }) }
			func TestVariable() { print(rounds) }
			func TestMethod() { newFixture().fill() }
			func TestUnrelated() { file.Size() }`,
		"external/external_test.go": `package external_test; func TestSuite() { suite.Run() }`,
		"small/small_test.go":       `package small; func TestSameName() { print(rounds) }`,
	})
	tests, dirs, err := findTests([]string{"small", "large", "external", "suite", "testkit"})
	if err != nil {
		t.Fatal(err)
	}
	if want := []string{"TestDirect", "TestMethod", "TestSubtest", "TestSuite", "TestVariable"}; !slices.Equal(tests, want) {
		t.Errorf("tests = %v, want %v", tests, want)
	}
	if want := []string{"large", "external"}; !slices.Equal(dirs, want) {
		t.Errorf("directories = %v, want %v", dirs, want)
	}
	if _, _, err := findTests([]string{"small"}); err == nil {
		t.Error("no error for an empty selection")
	}
}
