//go:build compat

package compat

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestTags compares the names that fields of exported types have in JSON and
// YAML: programs store values of these types, and send them on.
func TestTags(t *testing.T) {
	t.Parallel()
	for _, r := range releases {
		for _, tag := range r.tags {
			f, _ := tag.Of.FieldByName(tag.Field)
			if name, _, _ := strings.Cut(f.Tag.Get(tag.Key), ","); name != tag.Name {
				t.Errorf("%s: %s.%s was %q in %s, is %q", r.name, tag.Of, tag.Field, tag.Name, tag.Key, name)
			}
		}
	}
}

// TestSchema keeps the migrations that were released. A ledger remembers which
// it has seen and runs none again, so a change to one of them reaches new ledgers
// only. What is to change is changed by another migration.
func TestSchema(t *testing.T) {
	t.Parallel()
	for _, r := range releases {
		list, err := os.ReadFile(r.file("schema.sha256"))
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(list)) {
			want, name, _ := strings.Cut(strings.TrimSpace(line), "  ")
			text, err := os.ReadFile(filepath.Join("../..", name))
			if got := fmt.Sprintf("%x", sha256.Sum256(text)); err != nil || got != want {
				t.Errorf("%s: the migration %s was released and is edited: put it back, and write another one (%v)", r.name, name, err)
			}
		}
	}
}
