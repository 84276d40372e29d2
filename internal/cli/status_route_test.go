package cli

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier/channels/simulate"
)

func TestStatus_ExplainsRoute(t *testing.T) {
	t.Parallel()
	dir, sim := newSimulatedProject(t)
	c := newCLI(t, nil)
	c.env = map[string]string{"NOTIFIER_SERVER": c.serve(filepath.Join(dir, configName)).url}
	valid, dead := strings.Repeat("0a", 32), strings.Repeat("0b", 32)
	sim.SetFaults([]simulate.Fault{{Channel: "apns", Address: dead, Kind: simulate.FaultDeadToken}})
	for token, want := range map[string][]string{
		valid: {"route step 1 of 2", "route step 2 of 2: not needed, because step 1 was sent"},
		dead:  {"route step 1 of 2: ended rejected (invalid_address), so the route moved on", "route step 2 of 2"},
	} {
		c.mustRun("send", "-type", "login_code", "-recipient", "u_42", "-key", token, "-to", "apns="+token, "-to", "sms=+15555550123", "-data", "code=314159", "-wait", "25s")
		wantLines(t, c.mustRun("status", "-key", token), want...)
	}
}
