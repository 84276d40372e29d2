// Package features tests what only the whole notifier binary shows of a feature, such as reloads, the
// relay, erasure or /statusz. A test whose subject is a fault belongs in test/crash, and one that follows
// a page of the manual in test/manual.
//
// The files named day_* are one test of all features together: an installation with a long history stays
// correct, private, quiet and fast on an ordinary day. Its target is "make day".
package features

import (
	"testing"

	"github.com/notifier/notifier/internal/testkit/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }
