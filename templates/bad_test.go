package templates_test

import (
	"io/fs"
	"testing"

	"github.com/notifier/notifier/internal/testkit/golden"
	"github.com/notifier/notifier/internal/text/strictyaml"
	"github.com/notifier/notifier/templates"
)

func TestLoad_Bad(t *testing.T) {
	t.Parallel()
	golden.CheckProblems(t, "testdata/bad.txtar", func(folder fs.FS) []strictyaml.Problem {
		_, problems := templates.Load(folder, ".")
		return problems
	})
}
