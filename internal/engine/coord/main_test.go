package coord

import (
	"testing"

	"github.com/notifier/notifier/internal/testkit/servertest"
)

func TestMain(m *testing.M) { servertest.Main(m) }
