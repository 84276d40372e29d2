package e2e

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
)

// A running node logs and exports the version that "notifier version" prints.
func TestServe_ReportsItsVersion(t *testing.T) {
	t.Parallel()
	bin := testkit.Binary(t)
	out, err := exec.Command(bin, "version", "-json").Output()
	requireNoError(t, err)
	var build struct{ Version string }
	requireNoError(t, json.Unmarshal(out, &build))

	policies := map[string]string{"note": quickPolicy(notifier.OrderSendFirst, 5)}
	s := newServer(t, bin, writeInstallation(t, startProviders(t), 0, policies))
	s.start()
	if want := fmt.Sprintf("\nnotifier_build_info{version=%q} 1\n", build.Version); !strings.Contains(s.metrics(), want) {
		t.Errorf("/metrics lacks %q", want)
	}
	s.stop()
	if want := regexp.MustCompile(`worker started.*version[":=]+` + regexp.QuoteMeta(build.Version)); !want.MatchString(s.readLog()) {
		t.Errorf("the log does not match %s:\n%s", want, s.readLog())
	}
}
