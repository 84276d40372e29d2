package service_test

import (
	"testing"

	"github.com/notifier/notifier/servertest"
)

func TestMain(m *testing.M) { servertest.Main(m) }
