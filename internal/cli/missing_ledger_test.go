package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
)

// wantLedgerOpens checks that plain serve opens the ledger. The server then fails, because its port is taken.
func wantLedgerOpens(t *testing.T, config string) {
	t.Helper()
	if _, stderr, _ := newCLI(t, nil).run("serve", "-config", config); !strings.Contains(stderr, "address already in use") {
		t.Errorf("got %q, want the server to get as far as its port", stderr)
	}
}

// newProjectOnTakenPort runs init, and returns the paths of the configuration and the ledger.
func newProjectOnTakenPort(t *testing.T, flags ...string) (config, ledger string) {
	t.Helper()
	dir := t.TempDir()
	newCLI(t, nil).mustRun(append([]string{"init", dir}, flags...)...)
	config = filepath.Join(dir, configName)
	text, err := os.ReadFile(config)
	if err != nil {
		t.Fatal(err)
	}
	taken := listenTCP(t)
	ports := strings.NewReplacer("127.0.0.1:8080", taken, "0.0.0.0:8080", taken, "127.0.0.1:8090", anyPort)
	testkit.WriteFiles(t, dir, map[string]string{configName: ports.Replace(string(text))})
	return config, filepath.Join(dir, "notifier.db")
}

func TestInit_CreatesTheLedger(t *testing.T) {
	t.Parallel()
	for _, flags := range []string{"", "-simulated", "-smtp smtp://127.0.0.1:1 -from a@example.com", "-container -smtp smtp://127.0.0.1:1 -from a@example.com"} {
		config, _ := newProjectOnTakenPort(t, strings.Fields(flags)...)
		wantLedgerOpens(t, config)
	}
}

func TestInit_KeepsAnExistingLedger(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	testkit.WriteFiles(t, dir, map[string]string{initialLedger: "mine"})
	newCLI(t, nil).mustRun("init", dir)
	if got, err := os.ReadFile(filepath.Join(dir, initialLedger)); string(got) != "mine" {
		t.Errorf("the ledger has %.20q, %v; want it unchanged", got, err)
	}
}

func TestServe_MissingLedger(t *testing.T) {
	t.Parallel()
	config, ledger := newProjectOnTakenPort(t, "-simulated")
	if err := os.Remove(ledger); err != nil {
		t.Fatal(err)
	}
	c := newCLI(t, nil)
	// Exit code 78 would keep systemd from retrying until the volume is mounted.
	_, stderr, code := c.run("serve", "-supervised", "-config", config)
	if code != 1 || !strings.Contains(stderr, "mount its volume") || !isMissing(ledger) {
		t.Fatalf("got %d and %q, want 1, advice and no ledger", code, stderr)
	}
	for _, want := range []string{"created " + ledger, "nothing to do"} {
		if got := c.mustRun("migrate", "-config", config); !strings.Contains(got, want) {
			t.Errorf("migrate: got %q, want %q", got, want)
		}
	}
	wantLedgerOpens(t, config)
}

func TestMigrate_KeepsTheLogOfAMissingLedger(t *testing.T) {
	t.Parallel()
	config, ledger := newProjectOnTakenPort(t, "-simulated")
	if err := os.Remove(ledger); err != nil {
		t.Fatal(err)
	}
	testkit.WriteFiles(t, filepath.Dir(ledger), map[string]string{"notifier.db-wal": "commits"})
	c := newCLI(t, nil)
	if _, stderr, _ := c.run("serve", "-config", config); !strings.Contains(stderr, ledger+"-wal has its latest commits") {
		t.Errorf("serve: got %q, want the log's name", stderr)
	}
	_, stderr, code := c.run("migrate", "-config", config)
	kept, _ := filepath.Glob(ledger + "-wal.*")
	if code != 0 || len(kept) != 1 || !strings.Contains(stderr, kept[0]) {
		t.Fatalf("migrate: got %d, %q and the kept files %q; want one, and its name", code, stderr, kept)
	}
	if got, err := os.ReadFile(kept[0]); string(got) != "commits" {
		t.Errorf("the kept file has %q, %v", got, err)
	}
}
