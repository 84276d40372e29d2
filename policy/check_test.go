package policy_test

import (
	"io/fs"
	"testing"

	"github.com/notifier/notifier/internal/testkit/golden"
	"github.com/notifier/notifier/internal/text/strictyaml"
	"github.com/notifier/notifier/policy"
)

func TestLoad_Bad(t *testing.T) {
	t.Parallel()
	golden.CheckProblems(t, "testdata/bad.txtar", func(folder fs.FS) []strictyaml.Problem {
		_, problems := policy.Load(folder, ".")
		return problems
	})
}
