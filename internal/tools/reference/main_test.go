package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestPages_AreUpToDate(t *testing.T) {
	const root = "../../.."
	for _, build := range pages() {
		p, err := build(os.DirFS(root))
		if err != nil {
			t.Fatal(err)
		}
		committed, err := os.ReadFile(filepath.Join(root, pageDir, p.name))
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(string(committed), p.String()); diff != "" {
			t.Errorf("%s is out of date; run \"make generate\" (-committed +generated):\n%s", p.name, diff)
		}
	}
}

func TestWireTypes_AreUpToDate(t *testing.T) {
	const root = "../../.."
	for _, l := range languages() {
		generated, err := l.wireTypes(os.DirFS(root))
		if err != nil {
			t.Fatal(err)
		}
		committed, err := os.ReadFile(filepath.Join(root, l.file))
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(string(committed), generated); diff != "" {
			t.Errorf("%s is out of date; run \"make generate\" (-committed +generated):\n%s", l.file, diff)
		}
	}
}
