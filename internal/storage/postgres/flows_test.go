package postgres_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// openCounting opens a ledger, and returns the number of its requests to Postgres so far.
func openCounting(t *testing.T, url string) (*postgres.Ledger, *atomic.Int64) {
	t.Helper()
	proxy, requests := servertest.NewProxy(t, servertest.SharedPostgres(t).Addr()), new(atomic.Int64)
	proxy.DropRequest(func([]byte) bool { requests.Add(1); return false }, 1)
	return openTestLedger(t, proxy.URL(url)+"&pool_max_conns=1"), requests
}

// acceptFromTenants accepts n notifications in batches of 100. Each tenant's belong to a fan-out.
func acceptFromTenants(t *testing.T, l *postgres.Ledger, lane notifier.Lane, n, tenants int) {
	t.Helper()
	intents := newIntents(lane.Account, n, notifier.OrderSendFirst)
	for i := range intents {
		in := &intents[i]
		in.Tenant, in.Key = fmt.Sprint("t", i%tenants), fmt.Sprint("f", i%tenants, "/", in.Key)
		in.Deliveries[0].Lane, in.Deliveries[0].Terms.Fanout = lane, true
	}
	for ; len(intents) > 0; intents = intents[min(100, len(intents)):] {
		if _, err := l.Accept(t.Context(), intents[:min(100, len(intents))]); err != nil {
			t.Fatal(err)
		}
	}
}

func laneOfAccount(account string) notifier.Lane {
	lane := busyLane
	lane.Account = account
	return lane
}

func TestAccept_RoundTripsDoNotGrowWithTenants(t *testing.T) {
	t.Parallel()
	l, requests := openCounting(t, pooledDatabase(t))
	acceptFromTenants(t, l, laneOfAccount("prepare"), 1, 1)
	count := func(tenants int) int64 {
		before := requests.Load()
		acceptFromTenants(t, l, laneOfAccount(fmt.Sprint("tenants", tenants)), 2000, tenants)
		return requests.Load() - before
	}
	few, many := count(10), count(1000)
	if t.Logf("%d round trips for 10 tenants, %d for 1,000", few, many); many > 3*few {
		t.Error("want at most 3 times as many")
	}
}

func TestLease_RoundTripsDoNotGrowWithFlows(t *testing.T) {
	t.Parallel()
	const size = 300
	l, requests := openCounting(t, pooledDatabase(t))
	count := func(account string, flows int) int64 {
		acceptFromTenants(t, l, laneOfAccount(account), size+flows, flows)
		before := requests.Load()
		if leased, err := l.Lease(t.Context(), laneOfAccount(account), size, "me"); err != nil || len(leased) != size {
			t.Fatalf("leased %d deliveries, %v; want %d", len(leased), err, size)
		}
		return requests.Load() - before
	}
	count("prepare", 1)
	if one, thirty := count("one", 1), count("thirty", 30); thirty > one+1 { // the pool may check an idle connection
		t.Errorf("a lease from 30 flows took %d round trips, and from one %d", thirty, one)
	}
}

// A node that has found a lane full still uses the sub-lane that a flow received through another node.
func TestAccept_FullLaneKeepsAssignments(t *testing.T) {
	t.Parallel()
	url, lane := privateDatabase(t), laneOfAccount("first")
	acceptFromTenants(t, openTestLedger(t, url), lane, 32, 32)
	execSQL(t, url, `UPDATE flow SET seen = seen + interval '1 hour'`)
	intents := newIntents("second", 33, notifier.OrderSendFirst)
	for i := range intents {
		tenant := len(intents) - 1 - i // the first has no sub-lane
		intents[i].Tenant, intents[i].Key = fmt.Sprint("t", tenant), fmt.Sprint("f", tenant, "/second")
		intents[i].Deliveries[0].Lane, intents[i].Deliveries[0].Terms.Fanout = lane, true
	}
	l := openTestLedger(t, url)
	for _, batch := range [][]ledger.Intent{intents[:1], intents[1:]} {
		if _, err := l.Accept(t.Context(), batch); err != nil {
			t.Fatal(err)
		}
	}
	const split = `SELECT count(*) FROM (SELECT FROM queue JOIN notification USING (nid) GROUP BY tenant HAVING min(lane) <> max(lane)) s`
	var tenants int
	if err := connectDirectly(t, url).QueryRow(t.Context(), split).Scan(&tenants); err != nil || tenants > 0 {
		t.Errorf("%d tenants use more than one sub-lane, %v", tenants, err)
	}
}

func TestAccept_UsesBaseLaneWhenLaneIDsRunOut(t *testing.T) {
	t.Parallel()
	url := privateDatabase(t)
	execSQL(t, url, `INSERT INTO lane (channel, account, priority) SELECT 'sms', 'old', 'bulk/' || n FROM generate_series(1, 32766) n`)
	l := openTestLedger(t, nodeRoleURL(t, url))
	acceptFromTenants(t, l, busyLane, 3, 3)
	if lanes, err := l.Lanes(t.Context()); err != nil || len(lanes) != 1 || lanes[busyLane].After(time.Now()) {
		t.Errorf("got the lanes %v, %v; want one that is due", lanes, err)
	}
	if leased, err := l.Lease(t.Context(), busyLane, 10, "me"); err != nil || len(leased) != 3 {
		t.Errorf("leased %d deliveries, %v; want 3", len(leased), err)
	}
}
