package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Both files are character devices, but only one is a terminal.
func TestBackup_FromATerminal(t *testing.T) {
	t.Parallel()
	dir, _ := newSimulatedProject(t)
	config := filepath.Join(dir, configName)
	c := newCLI(t, nil)
	c.serve(config)
	for device, wantCode := range map[string]int{os.DevNull: 0, "/dev/ptmx": 2} {
		stdout, err := os.OpenFile(device, os.O_RDWR, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer stdout.Close()
		var stderr strings.Builder
		p := c.newProcess(stdout, &stderr)
		p.interactive = true
		code := execute(t.Context(), p, []string{"backup", "-config", config, "-"})
		refused := strings.Contains(stderr.String(), "a terminal would corrupt the backup")
		if code != wantCode || refused != (wantCode != 0) {
			t.Errorf("%s: got exit code %d and %q, want %d", device, code, &stderr, wantCode)
		}
	}
}
