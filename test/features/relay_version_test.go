package features

import (
	"io"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/relay/relaytest"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

func TestRelay_ReportsItsVersion(t *testing.T) {
	t.Parallel()
	cmd := exec.CommandContext(t.Context(), testkit.Binary(t), "relay", "-server", "http://"+testkit.FreeAddress(t), "-listen", e2e.AnyPort)
	cmd.Env = []string{"NOTIFIER_RELAY_SOURCE=" + relaytest.NewKafka(t, nil).URL()}
	output := e2e.StartAndCapture(t, cmd, servertest.Start)
	awaitOutput := func(pattern string) string {
		re := regexp.MustCompile(pattern)
		testkit.Eventually(t, "the relay prints "+pattern, func() bool { return re.MatchString(output()) })
		return re.FindStringSubmatch(output())[1]
	}
	version := awaitOutput(`"relay started","version":"([^"]+)"`)
	if out, err := exec.Command(testkit.Binary(t), "version").Output(); err != nil || !strings.Contains(string(out), version) {
		t.Errorf("the relay logged the version %s, but the version command returned %q, %v", version, out, err)
	}
	resp, err := testkit.Client.Get(awaitOutput(`listening on (\S+)\n`) + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	metrics, _ := io.ReadAll(resp.Body)
	if want := `notifier_build_info{version="` + version + `"} 1`; !strings.Contains(string(metrics), want) {
		t.Errorf("want %s in:\n%s", want, metrics)
	}
}
