// Package manual tests what users copy: the commands and recipes of the manual and the README, the demo,
// and the files in examples/ and deploy/. It also checks that the reference pages are complete.
//
// Commands run in a terminal, a shell with the built binary on its PATH. The files named paste_* run
// blocks twice, or with a failing step. "make test" samples the pages, and "make thorough" runs the rest.
// Litestream's commands are in "make interop", and the Grafana panels in "make drill".
package manual

import (
	"testing"

	"github.com/notifier/notifier/internal/testkit/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }
