package main

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestPage(t *testing.T) {
	p := newPage("fruit.md", "Fruit", "fruit.go")
	p.heading(2, "Kinds")
	p.table([]string{"Name", "Use"}, [][]string{{code("a|b", "c"), "Two\n  lines."}, {code(), "None."}})
	want := `<!-- Generated from fruit.go by "make generate". Do not edit. -->` +
		"\n\n# Fruit\n\n## Kinds\n\n| Name | Use |\n|---|---|\n| `a\\|b`, `c` | Two lines. |\n|  | None. |\n"
	if diff := cmp.Diff(want, p.String()); diff != "" {
		t.Errorf("page (-want +got):\n%s", diff)
	}
}
