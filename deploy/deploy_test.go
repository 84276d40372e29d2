package deploy

import (
	"os"
	"testing"
)

func TestRoles_ChartHasTheSameScript(t *testing.T) {
	chart, err := os.ReadFile("helm/notifier/roles.sql")
	if err != nil {
		t.Fatal(err)
	}
	if string(chart) != Roles() {
		t.Error(`the chart's roles.sql is stale: run "make generate"`)
	}
}
