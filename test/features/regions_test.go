package features

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// Every request goes to both regions, while the home is killed during a batch and restarted.
// Each message reaches the provider once, and the other ledger stays empty.
func TestRegions_OnlyTheHomeStores(t *testing.T) {
	t.Parallel()
	bin, sim := testkit.Binary(t, "faultpoint"), e2e.StartProviders(t)
	dir := e2e.WriteInstallation(t, sim, 0, map[string]string{"note": e2e.QuickPolicy(notifier.OrderClaimFirst, 0)})
	config, err := os.ReadFile(filepath.Join(dir, e2e.ConfigName))
	if err != nil {
		t.Fatal(err)
	}
	testkit.WriteFiles(t, dir, map[string]string{e2e.ConfigName: string(config) + `
region: ${REGION}
regions: {eu: {url: "https://eu.example.com"}, us: {url: "https://us.example.com"}}
tenants: {default: {home: eu}}
`})
	database := e2e.LedgerDatabase(t)
	other := e2e.NewCluster(t, bin, dir, 1, database, database, servertest.NewRedis(t).URL(), "REGION=us").Nodes[0]
	messages := e2e.PushMessages(sim, 1, 100)
	// The home dies with the batch partly stored, and before any outcome could become unknown.
	faultDir, faults := t.TempDir(), map[string]string{messages[50].Key + ".accept.after": "kill", messages[99].Key + ".accept.before": "hold"}
	for _, m := range messages {
		faults[m.Key+".permit.before"] = "hold"
	}
	testkit.WriteFiles(t, faultDir, faults)
	home := e2e.NewServer(t, bin, dir, "REGION=eu", "NOTIFIER_FAULT_DIR="+faultDir)
	sendToOther := func() {
		t.Helper()
		if _, _, err := other.Post(messages[0]); err == nil || !strings.Contains(err.Error(), "421 Misdirected") {
			t.Fatalf("single send: got %v, want 421", err)
		}
		results := other.PostBatch(messages)
		for i := range messages {
			if len(results) != len(messages) || results[i].Status != http.StatusMisdirectedRequest || results[i].Error.URL != "https://eu.example.com" {
				t.Fatalf("batch: got %+v, want 421 with the home's URL for each item", results)
			}
		}
	}

	home.Start()
	sendToOther()
	home.PostBatch(messages)
	home.AwaitDeath()
	sendToOther()
	home.Env = []string{"REGION=eu"}
	home.Start()
	sendToOther()
	var ids []string
	statuses := map[int]int{}
	for _, r := range home.PostBatch(messages) {
		ids = append(ids, r.ID)
		statuses[r.Status]++
	}
	if replayed, stored := statuses[http.StatusOK], statuses[http.StatusAccepted]; replayed == 0 || stored == 0 || replayed+stored != len(messages) {
		t.Fatalf("retry after the kill: got statuses %v, want a mix of 200 and 202", statuses)
	}
	home.AwaitFinished(ids)
	for _, m := range messages {
		if got := len(e2e.EffectsOf(sim, m.Addresses())); got != 1 {
			t.Errorf("%s reached the provider %d times, want once", m.Key, got)
		}
	}
	if rows := e2e.QueryNumber(t, database, `SELECT (SELECT count(*) FROM idem) + (SELECT count(*) FROM notification)`); rows != 0 {
		t.Errorf("the other region stored %d rows", rows)
	}

	// A node does not start with another region's ledger.
	home.Kill()
	home.Env = []string{"REGION=us"}
	home.Launch(testkit.FreeAddress(t))
	select {
	case <-home.Exited:
	case <-time.After(testkit.Timeout):
		t.Fatal("the node started with another region's ledger")
	}
	if !strings.Contains(home.LogTail(), "the ledger belongs to region eu") {
		t.Error("the error does not name the ledger's region")
	}
}
