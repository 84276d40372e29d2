package service_test

import (
	"testing"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/parallel"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

func TestMain(m *testing.M) {
	defer testkit.RemoveBinaries()
	defer servertest.StopShared()
	parallel.Limit()
	m.Run()
}
