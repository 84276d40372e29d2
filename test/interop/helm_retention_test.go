//go:build interop

package interop

import (
	"strings"
	"testing"
)

// The example sets a retention period. The chart itself must not, or an upgrade would start deleting records.
func TestHelm_RetentionIsOnlyInTheExample(t *testing.T) {
	t.Parallel()
	config := renderChart(t)["ConfigMap/notifier"].Data["server.yaml"]
	if !strings.Contains(config, "content: 168h") || !strings.Contains(config, "records: 2160h") {
		t.Errorf("the example's configuration lacks a retention of 7 and 90 days:\n%s", config)
	}
	if defaults := commandOutput(t, installedPath(t, "helm"), "show", "values", "../../deploy/helm/notifier"); strings.Contains(defaults, "retention:") {
		t.Error("the chart's default values set a retention period")
	}
}
