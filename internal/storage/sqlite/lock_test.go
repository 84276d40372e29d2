package sqlite

import (
	"strings"
	"testing"
)

func TestDescribeLockHolder(t *testing.T) {
	t.Parallel()
	for content, want := range map[string]string{
		"":   "another process",
		"12": "process 12",
		"1":  "the main process of a container",
	} {
		if got := describeLockHolder(strings.NewReader(content)); got != want {
			t.Errorf("%q: got %q, want %q", content, got, want)
		}
	}
}
