package postgres_test

import (
	"fmt"
	"math"
	"sync"
	"testing"

	"github.com/notifier/notifier"
)

func TestOpen_RestartConsumesNoIDs(t *testing.T) {
	t.Parallel()
	url := pooledDatabase(t)
	var sequences [2]string
	for i := range sequences {
		sendAll(t, openTestLedger(t, url), fmt.Sprint("start", i), 1, notifier.OrderSendFirst)
		const positions = `SELECT string_agg(sequencename || '=' || last_value, ' ' ORDER BY sequencename) FROM pg_sequences`
		if err := connectDirectly(t, url).QueryRow(t.Context(), positions).Scan(&sequences[i]); err != nil {
			t.Fatal(err)
		}
	}
	if sequences[0] != sequences[1] {
		t.Errorf("a restart moved the sequences from %s to %s", sequences[0], sequences[1])
	}
}

// With the nodes' role, existing lanes keep working and concurrent new lanes get distinct IDs.
func TestAccept_LaneSequenceExhausted(t *testing.T) {
	t.Parallel()
	owner := privateDatabase(t)
	node := nodeRoleURL(t, owner)
	execSQL(t, owner, `SELECT setval(pg_get_serial_sequence('lane', 'id'), 32766)`)
	sendAll(t, openTestLedger(t, node), "last-id", 1, notifier.OrderSendFirst)
	l := openTestLedger(t, node)
	sendAll(t, l, "after-restart", 1, notifier.OrderSendFirst)
	var accounts sync.WaitGroup
	for i := range 6 {
		accounts.Go(func() {
			in := newIntents(fmt.Sprint("new", i), 1, notifier.OrderSendFirst)
			lane := &in[0].Deliveries[0].Lane
			lane.Account = fmt.Sprint("account", i)
			if _, err := l.Accept(t.Context(), in); err != nil {
				t.Error(err)
			}
			if leased, err := l.Lease(t.Context(), *lane, 10, "me"); err != nil || len(leased) != 1 || leased[0].Key != in[0].Key {
				t.Errorf("%s: leased %+v, %v; want only its own delivery", lane.Account, leased, err)
			}
		})
	}
	accounts.Wait()
	checkInvariants(t, l)
}

func TestAccept_ReplayCountSaturates(t *testing.T) {
	t.Parallel()
	url := pooledDatabase(t)
	l := openTestLedger(t, url)
	for range 2 {
		if _, err := l.Accept(t.Context(), newIntents("key", 1, notifier.OrderSendFirst)); err != nil {
			t.Fatal(err)
		}
		execSQL(t, url, fmt.Sprint(`UPDATE notification SET repeats = `, math.MaxInt32))
	}
}
