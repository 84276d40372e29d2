package cli

import (
	"os"
	"strings"
	"testing"
)

func TestExecute_UnwritableOutput(t *testing.T) {
	t.Parallel()
	readOnly, err := os.Open(os.DevNull)
	if err != nil {
		t.Fatal(err)
	}
	defer readOnly.Close()
	c, _ := serveSimulatedProject(t)
	for _, args := range []string{
		"keys new -name shop -scopes send", "suppress -recipient u_1", "suppressions", "suppressions -json", "pauses", "list",
		"fanouts", "cancel -type receipt", "version", "help", "manual", "completion bash", "send -h",
	} {
		var stderr strings.Builder
		code := execute(t.Context(), c.newProcess(readOnly, &stderr), strings.Fields(args))
		if code != 1 || strings.Count(stderr.String(), "write "+os.DevNull) != 1 {
			t.Errorf("%s: got %d, %q; want 1 and one write error", args, code, &stderr)
		}
	}
}
