package cli

import (
	"strings"
	"testing"
)

func TestCheck_ListsConfinedTenants(t *testing.T) {
	t.Parallel()
	dir, _ := newSimulatedProject(t)
	for tenant, want := range map[string]bool{"acme": true, "default": false} {
		file := copyConfig(t, dir, "  email:\n", "  email:\n    own: {smtp: 'smtp://mail.example.com:587', from: a@example.com, tenants: ["+tenant+"]}\n")
		stdout, stderr, code := newCLI(t, nil).run("check", "-config", file)
		const note = "note: channels.email.main: these tenants have their own accounts, so their requests cannot name this one: "
		if code != 0 || strings.Contains(stderr, note+tenant) != want {
			t.Errorf("%s: got %d, %q, %q; want 0, and the note: %t", tenant, code, stdout, stderr, want)
		}
	}
}
