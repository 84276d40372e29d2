package postgres_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// Plans are made while a day's partitions are empty, and stay cached as they fill. None may scan a
// whole partition for a few IDs.
func TestPlans_EmptyPartitions(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	server := servertest.NewPostgres(t, "session_preload_libraries=auto_explain", "auto_explain.log_min_duration=0", "autovacuum=off")
	url := createMigratedDatabase(t, server)
	l, other := openTestLedger(t, url), openTestLedger(t, url)
	in := newIntents("k", 3, notifier.OrderSendFirst)
	if _, err := l.Accept(t.Context(), in); err != nil {
		t.Fatal(err)
	}
	if _, err := l.Accept(t.Context(), in); err != nil { // counts the replays
		t.Fatal(err)
	}
	leased, err := l.Lease(t.Context(), busyLane, len(in), "me")
	if err != nil || len(leased) != len(in) {
		t.Fatalf("lease: got %d, %v; want %d", len(leased), err, len(in))
	}
	leases := make([]ledger.LeaseID, len(leased))
	ids := make([]notifier.DeliveryID, len(leased))
	for i := range leased {
		leases[i], ids[i] = leased[i].LeaseID(), leased[i].ID
	}
	if _, err := other.Renew(t.Context(), "me", leases); err != nil { // this node has not cached the lanes
		t.Fatal(err)
	}
	if _, err := other.CancelMany(t.Context(), "shop", ids, notifier.Cancellation{Reason: notifier.ReasonCaller}); err != nil {
		t.Fatal(err)
	}
	log, err := server.Log()
	if err != nil {
		t.Fatal(err)
	}
	scans := regexp.MustCompile(`(?m)Scan using (?:notification|delivery|outcome)_\d+_pkey on .*\n\s*Index Cond: (.*)$`).FindAllStringSubmatch(log, -1)
	for _, scan := range scans {
		if !strings.Contains(scan[1], "nid = ") {
			t.Errorf("a statement reads a whole day: %s", scan[0])
		}
	}
	if len(scans) < 8 {
		t.Errorf("got %d plans that read a day's tables, want those of leases, repeats, lanes and cancellations", len(scans))
	}
}
