package cli

import (
	"os"
	"testing"
)

func TestMigrate_PrintRolesNeedsNoConfiguration(t *testing.T) {
	t.Parallel()
	want, err := os.ReadFile("../../deploy/roles.sql")
	if err != nil {
		t.Fatal(err)
	}
	if got := newCLI(t, nil).mustRun("migrate", "-print-roles", "-config", "missing.yaml"); got != string(want) {
		t.Errorf("got %q, want deploy/roles.sql", got)
	}
}
