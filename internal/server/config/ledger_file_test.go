package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestReadLedger(t *testing.T) {
	t.Parallel()
	env := map[string]string{"NAME": "live"}
	for name, tc := range map[string]struct{ config, file, problem string }{
		"unset password":         {config: "channels: {email: {main: {smtp: 'smtp://shop:${PASSWORD}@mail.example.com'}}}", file: "notifier.db"},
		"unreadable secret file": {config: "channels: {email: {main: {smtp: 'file:.'}}}", file: "notifier.db"},
		"variable in the ledger": {config: "ledger: sqlite:${NAME}.db", file: "live.db"},
		"Postgres":               {config: "ledger: postgres://node@db.example.com/notifier"},
		"unset ledger":           {config: "ledger: sqlite:${DIR}notifier.db", problem: "DIR is not set"},
		"missing URL file":       {config: "ledger: file:ledger-url", problem: "ledger-url does not exist"},
		"misspelled setting":     {config: "ledgr: sqlite:live.db", problem: "ledgr"},
		"URL without a scheme":   {config: "ledger: live.db", problem: "invalid ledger URL"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			file := filepath.Join(dir, FileName)
			if err := os.WriteFile(file, []byte(tc.config), 0o600); err != nil {
				t.Fatal(err)
			}
			cfg, err := ReadLedger(Sources{File: file, Required: true}, false, func(name string) string { return env[name] })
			if (err != nil) != (tc.problem != "") || err != nil && !strings.Contains(err.Error(), tc.problem) {
				t.Fatalf("got the error %v, want %q", err, tc.problem)
			}
			var got, want string
			if err == nil {
				got = cfg.LedgerFile
			}
			if tc.file != "" {
				want = filepath.Join(dir, tc.file)
			}
			if got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}
