//go:build compat

package upgrade

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestSchema checks that released migrations are unchanged. A ledger applies each
// migration once, so an edit would reach only new ledgers.
func TestSchema(t *testing.T) {
	t.Parallel()
	list, err := os.ReadFile(lastFile("schema.sha256"))
	must(t, err)
	for line := range strings.Lines(string(list)) {
		want, name, _ := strings.Cut(strings.TrimSpace(line), "  ")
		text, err := os.ReadFile(filepath.Join("../..", name))
		if got := fmt.Sprintf("%x", sha256.Sum256(text)); err != nil || got != want {
			t.Errorf("released migration %s was edited: restore it and add a new one (%v)", name, err)
		}
	}
}
