package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier/channels/simulate"
)

// If a GOAWAY frame shows that the provider did not process a push, a new attempt starts at once on a new connection,
// without waiting for the one-hour retry delay.
func TestServe_RetriesAfterGoAway(t *testing.T) {
	t.Parallel()
	dir, sim := newSimulatedProject(t)
	slow := "retry: {initial: 1h, factor: 1, max: 1h}\n"
	if err := os.WriteFile(filepath.Join(dir, "policies", "_defaults.yaml"), []byte(slow), 0o600); err != nil {
		t.Fatal(err)
	}
	c := newCLI(t, nil)
	s := c.serve(filepath.Join(dir, configName))
	for channel, token := range map[string]string{"apns": strings.Repeat("0a", 32), "fcm": "fGh-12345678:APA91b" + strings.Repeat("Zx9_", 30)} {
		sim.SetFaults([]simulate.Fault{{Channel: channel, Kind: simulate.FaultGoAway, Code: simulate.GoAwayUnprocessed, Times: 1}})
		out := c.mustRun(sendArgs(s.url, map[string]string{"-to": channel + "=" + token, "-key": channel})...)
		if !strings.Contains(out, `"state":"sent"`) || !strings.Contains(out, `"possible_effects":1`) {
			t.Errorf("%s: send printed %s, want sent with one possible effect", channel, out)
		}
		var fences []int64
		for _, e := range sim.Effects() {
			if e.Channel == channel {
				fences = append(fences, e.Fence)
			}
		}
		if len(fences) != 2 || fences[0] == fences[1] {
			t.Errorf("%s: the provider received requests under the fences %v, want two different ones", channel, fences)
		}
	}
}
