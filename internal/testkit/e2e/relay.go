package e2e

import (
	"errors"
	"fmt"
	"io"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier/channels/simulate"
	sdk "github.com/notifier/notifier/client"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// RunningRelay is a "notifier relay" process.
type RunningRelay struct {
	t   *testing.T
	cmd *exec.Cmd
	URL string
}

func LaunchRelay(t *testing.T, source, server string, args ...string) *RunningRelay {
	t.Helper()
	return LaunchRelayWithEnv(t, []string{"NOTIFIER_RELAY_SOURCE=" + source}, server, args...)
}

func LaunchRelayWithEnv(t *testing.T, env []string, server string, args ...string) *RunningRelay {
	t.Helper()
	cmd := exec.Command(testkit.Binary(t), append([]string{"relay", "-server", server, "-listen", AnyPort}, args...)...)
	cmd.Env = env
	cmd.Stderr = t.Output()
	stdout, err := cmd.StdoutPipe()
	if err := errors.Join(err, servertest.Start(cmd)); err != nil {
		t.Fatal(err)
	}
	r := &RunningRelay{t: t, cmd: cmd}
	t.Cleanup(func() { _ = r.Stop(syscall.SIGKILL) })
	if _, err := fmt.Fscanf(stdout, "listening on %s\n", &r.URL); err != nil {
		t.Fatalf("the relay did not start: %v", err)
	}
	return r
}

func (r *RunningRelay) Stop(signal syscall.Signal) error {
	return errors.Join(r.cmd.Process.Signal(signal), r.cmd.Wait())
}

func (r *RunningRelay) ReadMetric(name string) float64 {
	r.t.Helper()
	resp, err := testkit.Client.Get(r.URL + "/metrics")
	if err != nil {
		r.t.Fatal(err)
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	m := regexp.MustCompile(`(?m)^notifier_relay_` + regexp.QuoteMeta(name) + ` (.*)`).FindSubmatch(text)
	if m == nil {
		r.t.Fatalf("no metric %s in:\n%s", name, text)
	}
	value, _ := strconv.ParseFloat(string(m[1]), 64)
	return value
}

func (r *RunningRelay) CountResults(result string) int {
	return int(r.ReadMetric(`records_total{result="` + result + `"}`))
}

func (r *RunningRelay) AwaitNoLag() {
	r.t.Helper()
	testkit.Eventually(r.t, "the relay has no lag", func() bool { return r.ReadMetric("lag_records") == 0 })
}

// WantRelayed waits until nothing is pending, then compares the provider's log with the
// expected number of messages per address.
func WantRelayed(t *testing.T, s *Server, sim *simulate.Server, want map[string]int) {
	t.Helper()
	c, err := sdk.New(sdk.Config{URL: s.URL(), HTTPClient: s.Client})
	if err != nil {
		t.Fatal(err)
	}
	testkit.Eventually(t, "no notification is pending", func() bool {
		resp, err := c.Do(t.Context(), sdk.Request{Path: "/v1/notifications?state=pending"})
		return err == nil && !strings.Contains(string(resp.Body), "ntf_") && len(sim.Effects()) >= len(want)
	})
	got := map[string]int{}
	for _, e := range sim.Effects() {
		got[e.Address]++
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("messages per address (-want +got):\n%s", diff)
	}
}

func NewRelayMessage(i int) sdk.Message {
	return sdk.Message{
		Key: fmt.Sprint("note-", i), Type: "note", Recipient: fmt.Sprint("u_", i), Data: map[string]any{"text": "Hello"},
		To: sdk.To{APNs: []sdk.Device{{Token: fmt.Sprintf("d%063x", i)}}},
	}
}
