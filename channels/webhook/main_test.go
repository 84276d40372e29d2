package webhook

import (
	"testing"

	"github.com/notifier/notifier/internal/testkit/parallel"
)

func TestMain(m *testing.M) {
	parallel.Limit()
	m.Run()
}
