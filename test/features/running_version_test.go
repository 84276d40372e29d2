package features

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// A running node logs and exports the version that "notifier version" prints.
func TestServe_ReportsItsVersion(t *testing.T) {
	t.Parallel()
	bin := testkit.Binary(t)
	out, err := exec.Command(bin, "version", "-json").Output()
	e2e.RequireNoError(t, err)
	var build struct{ Version string }
	e2e.RequireNoError(t, json.Unmarshal(out, &build))

	policies := map[string]string{"note": e2e.QuickPolicy(notifier.OrderSendFirst, 5)}
	s := e2e.NewServer(t, bin, e2e.WriteInstallation(t, e2e.StartProviders(t), 0, policies))
	s.Start()
	if want := fmt.Sprintf("\nnotifier_build_info{version=%q} 1\n", build.Version); !strings.Contains(s.Metrics(), want) {
		t.Errorf("/metrics lacks %q", want)
	}
	s.Stop()
	if want := regexp.MustCompile(`worker started.*version[":=]+` + regexp.QuoteMeta(build.Version)); !want.MatchString(s.ReadLog()) {
		t.Errorf("the log does not match %s:\n%s", want, s.ReadLog())
	}
}
