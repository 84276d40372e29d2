package e2e

import (
	"bytes"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

type batchResult struct {
	Status int
	ID     string
	Error  struct{ URL string }
}

// postBatch sends messages in one batch. It returns nil if there is no complete response.
func (s *server) postBatch(messages []message) []batchResult {
	type item struct {
		message
		Key string `json:"key"`
	}
	var items []item
	for _, m := range messages {
		items = append(items, item{m, m.Key})
	}
	body, _ := json.Marshal(map[string][]item{"notifications": items})
	res, err := testkit.Client.Post(s.url()+"/v1/batches", "application/json", bytes.NewReader(body))
	if err != nil {
		return nil
	}
	defer res.Body.Close()
	var response struct{ Results []batchResult }
	if json.NewDecoder(res.Body).Decode(&response) != nil {
		return nil
	}
	return response.Results
}

func pushMessages(sim *simulate.Server, first, n int) (messages []message) {
	for i := range n {
		messages = append(messages, messageTo(sim, "note", "apns", first+i))
	}
	return messages
}

// Every request goes to both regions, while the home is killed during a batch and restarted.
// Each message reaches the provider once, and the other ledger stays empty.
func TestRegions_OnlyTheHomeStores(t *testing.T) {
	t.Parallel()
	bin, sim := testkit.Binary(t, "faultpoint"), startProviders(t)
	dir := writeInstallation(t, sim, 0, map[string]string{"note": quickPolicy(notifier.OrderClaimFirst, 0)})
	config, err := os.ReadFile(filepath.Join(dir, configName))
	if err != nil {
		t.Fatal(err)
	}
	testkit.WriteFiles(t, dir, map[string]string{configName: string(config) + `
region: ${REGION}
regions: {eu: {url: "https://eu.example.com"}, us: {url: "https://us.example.com"}}
tenants: {default: {home: eu}}
`})
	database := ledgerDatabase(t)
	other := newCluster(t, bin, dir, 1, database, database, servertest.NewRedis(t).URL(), "REGION=us").nodes[0]
	messages := pushMessages(sim, 1, 100)
	// The home dies with the batch partly stored, and before any outcome could become unknown.
	faultDir, faults := t.TempDir(), map[string]string{messages[50].Key + ".accept.after": "kill", messages[99].Key + ".accept.before": "hold"}
	for _, m := range messages {
		faults[m.Key+".permit.before"] = "hold"
	}
	testkit.WriteFiles(t, faultDir, faults)
	home := newServer(t, bin, dir, "REGION=eu", "NOTIFIER_FAULT_DIR="+faultDir)
	sendToOther := func() {
		t.Helper()
		if _, _, err := other.post(messages[0]); err == nil || !strings.Contains(err.Error(), "421 Misdirected") {
			t.Fatalf("single send: got %v, want 421", err)
		}
		results := other.postBatch(messages)
		for i := range messages {
			if len(results) != len(messages) || results[i].Status != http.StatusMisdirectedRequest || results[i].Error.URL != "https://eu.example.com" {
				t.Fatalf("batch: got %+v, want 421 with the home's URL for each item", results)
			}
		}
	}

	home.start()
	sendToOther()
	home.postBatch(messages)
	home.awaitDeath()
	sendToOther()
	home.env = []string{"REGION=eu"}
	home.start()
	sendToOther()
	var ids []string
	statuses := map[int]int{}
	for _, r := range home.postBatch(messages) {
		ids = append(ids, r.ID)
		statuses[r.Status]++
	}
	if replayed, stored := statuses[http.StatusOK], statuses[http.StatusAccepted]; replayed == 0 || stored == 0 || replayed+stored != len(messages) {
		t.Fatalf("retry after the kill: got statuses %v, want a mix of 200 and 202", statuses)
	}
	home.awaitFinished(ids)
	for _, m := range messages {
		if got := len(effectsOf(sim, m.addresses())); got != 1 {
			t.Errorf("%s reached the provider %d times, want once", m.Key, got)
		}
	}
	if rows := queryNumber(t, database, `SELECT (SELECT count(*) FROM idem) + (SELECT count(*) FROM notification)`); rows != 0 {
		t.Errorf("the other region stored %d rows", rows)
	}

	// A node does not start with another region's ledger.
	home.kill()
	home.env = []string{"REGION=us"}
	home.launch(testkit.FreeAddress(t))
	select {
	case <-home.exited:
	case <-time.After(testkit.Timeout):
		t.Fatal("the node started with another region's ledger")
	}
	if !strings.Contains(home.logTail(), "the ledger belongs to region eu") {
		t.Error("the error does not name the ledger's region")
	}
}

func queryNumber(t *testing.T, database, query string) (n int64) {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), database)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	if err := conn.QueryRow(t.Context(), query).Scan(&n); err != nil {
		t.Fatal(err)
	}
	return n
}
