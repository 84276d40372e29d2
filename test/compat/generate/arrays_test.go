//go:build compat

package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"testing"
)

func TestRejectNewArrays(t *testing.T) {
	for source, rejected := range map[string]bool{
		`var Colors = [...]string{"red"}`:       true,
		`var Colors = &[1]string{"red"}`:        true,
		`type List [1]string; var Colors List`:  true,
		`type Color uint8; var Colors [2]Color`: true,
		`var colors = [...]string{"red"}`:       false,
		`var Channels = [...]string{"sms"}`:     false, // released
		`type ID [16]byte; var NoID ID`:         false,
		`func Colors() []string { return nil }`: false,
	} {
		files := token.NewFileSet()
		file, err := parser.ParseFile(files, "", "package notifier; "+source, 0)
		if err != nil {
			t.Fatal(err)
		}
		p, err := new(types.Config).Check("notifier", files, []*ast.File{file}, nil)
		if err != nil {
			t.Fatal(err)
		}
		if err := rejectNewArrays([]*types.Package{p}); (err != nil) != rejected {
			t.Errorf("%s: got %v, want rejected = %t", source, err, rejected)
		}
	}
}

// A new array is reported when it is added, and not only when the next release is recorded.
func TestModule_HasNoNewArrays(t *testing.T) {
	t.Chdir("../../..")
	packages, err := loadPackages()
	if err == nil {
		err = rejectNewArrays(packages)
	}
	if err != nil {
		t.Error(err)
	}
}
