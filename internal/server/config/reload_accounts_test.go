package config

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/notifier/notifier/channels/simulate"
)

// An account's sender and key files change together with its tenants, or not at all.
func TestReload_WholeAccounts(t *testing.T) {
	t.Parallel()
	account := func(name, from, more string) string {
		return fmt.Sprintf("    %s: {smtp: 'smtp://127.0.0.1:25', ca_file: ca.pem, from: %s@example.com, %s}\n", name, from, more)
	}
	shared := "channels:\n  email:\n" + account("main", "shared", "")
	backedUp := "channels:\n  email:\n" + account("main", "shared", "failover: {to: spare}") + account("spare", "shared", "")
	own := account("own", "acme", "tenants: [acme, shop]")
	for name, row := range map[string]struct {
		config   string
		from     string
		reopened bool
		held     []string
	}{
		"new tenants":                       {shared + account("own", "zeta", "tenants: [zeta]"), "zeta", true, nil},
		"new tenants beside a new backup":   {backedUp + account("own", "zeta", "tenants: [zeta]"), "acme", false, []string{"email.own"}},
		"a new sender beside a new backup":  {backedUp + account("own", "news", "tenants: [shop, acme]"), "news", true, nil},
		"a new account beside a new backup": {backedUp + own + account("zeta", "zeta", "tenants: [zeta]"), "acme", true, []string{"email.zeta"}},
		"a removed account":                 {shared, "acme", false, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := writeFiles(t, map[string]string{FileName: shared + own,
				"policies/note.yaml": "order: claim_first\nchannels: [{channel: email}]\n", "templates/note/email.yaml": "subject: Hi\ntext: Hi\n"})
			keys, err := simulate.Init(dir, simulate.Config{})
			if err != nil {
				t.Fatal(err)
			}
			file := filepath.Join(dir, FileName)
			active := loadProject(t, Sources{File: file})
			started := versionOf(active, "own")
			reload := func(config string) {
				t.Helper()
				if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
					t.Fatal(err)
				}
				if active, _, err = active.Reload(testEnv); err != nil {
					t.Fatal(err)
				}
				if err := active.Unusable(); err != nil {
					t.Fatal(err)
				}
			}
			ca, err := os.ReadFile(keys.CAFile)
			if err := errors.Join(err, os.WriteFile(keys.CAFile, append(ca, '\n'), 0o600)); err != nil {
				t.Fatal(err)
			}
			for range 2 {
				reload(row.config)
				from := active.Channels.Email["own"].From
				reopened := versionOf(active, "own") != started
				if from != row.from+"@example.com" || reopened != row.reopened || !slices.Equal(active.HeldAccounts, row.held) {
					t.Errorf("got %s, reopened %t, held %v; want %s, %t, %v", from, reopened, active.HeldAccounts, row.from, row.reopened, row.held)
				}
			}
			reload(shared + own)
			if len(active.HeldAccounts) > 0 || versionOf(active, "own") == started {
				t.Errorf("after reverting: got the held accounts %v, want none, and the new CA file loaded", active.HeldAccounts)
			}
		})
	}
}

func versionOf(p *Project, account string) (version Digest) {
	for _, ch := range p.Channels.All() {
		if a, ok := ch.Accounts[account]; ok {
			version = p.AccountVersion(a)
		}
	}
	return version
}
