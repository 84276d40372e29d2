//go:build measure

package measure

import (
	"flag"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

var campaignSize = flag.Int("campaign", 1_000_000, "the number of scheduled messages in TestMeasureCampaign")

// A scheduled campaign does not lower the rate of other messages on the same account. The test compares that rate
// with the rate on an empty ledger. The two ledgers alternate, so other load affects both equally.
func TestMeasureCampaign(t *testing.T) { measureBesideCampaign(t, "scheduled") }

// The same holds for messages that a cap has paused.
func TestMeasureHeld(t *testing.T) {
	measureBesideCampaign(t, "held", `UPDATE later SET reason = 'paused', due = now() + interval '1 hour'`,
		`INSERT INTO pause (id, type, channel, account, tenant, send_order, cause, why, placed_by, since) VALUES ('pau_1', 'newsletter', '', '', 'bulk', '', 'cap', '', '', now())`)
}

// measureBesideCampaign runs the statements after it has stored the campaign.
func measureBesideCampaign(t *testing.T, state string, statements ...string) {
	w := newCrowdWorld(t)
	w.sim.SetFaults(nil)
	empty, full := w.startSide("empty"), w.startSide("campaign")
	sample := w.leaseSample(full, "newsletter")
	sides := []*crowdSide{empty, full}
	for _, s := range sides {
		s.EachNode(func(node *e2e.Server) { node.Stop() })
	}
	full.scheduleCampaign(sample, *campaignSize)
	conn, err := pgx.Connect(t.Context(), full.Database)
	for i := 0; i < len(statements) && err == nil; i++ {
		_, err = conn.Exec(t.Context(), statements[i])
	}
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	for _, s := range sides {
		s.vacuum()
	}
	messages, took := min(10_000, *campaignSize), map[*crowdSide][]time.Duration{}
	for range w.rounds {
		for _, s := range sides {
			took[s] = append(took[s], w.timeSends(s, messages))
		}
		slices.Reverse(sides)
	}
	rate := func(s *crowdSide) float64 { return float64(messages) / e2e.MedianDuration(took[s]).Seconds() }
	t.Logf("%.0f messages per second on an empty ledger, and %.0f beside %d %s messages: %.2f times (rounds: %v and %v)",
		rate(empty), rate(full), *campaignSize, state, rate(full)/rate(empty), took[empty], took[full])
	if rate(full) < 0.8*rate(empty) {
		t.Error("want at least 0.8 times the rate")
	}
}

// scheduleCampaign stores n copies of a delivery that are all due at one time tomorrow.
func (s *crowdSide) scheduleCampaign(first ledger.Leased, n int) {
	s.T.Helper()
	l, err := postgres.Open(s.T.Context(), s.Database)
	if err != nil {
		s.T.Fatal(err)
	}
	defer l.Close()
	tomorrow := time.Now().Add(24 * time.Hour)
	first.ExpiresAt = tomorrow.Add(time.Hour)
	for at := 0; at < n; at += fillBatch {
		in := make([]ledger.Intent, min(fillBatch, n-at))
		for i := range in {
			in[i] = copyIntent(first, "bulk", at+i)
			in[i].SendAt = tomorrow
		}
		if _, err := l.Accept(s.T.Context(), in); err != nil {
			s.T.Fatal(err)
		}
	}
}

// timeSends starts one side's nodes, and returns how long it takes until the provider has n messages. The requests in
// flight outnumber the account's slots, so most messages are queued.
func (w *crowdWorld) timeSends(s *crowdSide, n int) time.Duration {
	w.t.Helper()
	s.EachNode(func(node *e2e.Server) { node.Start() })
	defer s.EachNode(func(node *e2e.Server) { node.Stop() })
	var next, received atomic.Int64
	w.sim.Watch(func(*simulate.Request) { received.Add(1) })
	w.n += n
	began := time.Now()
	var senders sync.WaitGroup
	for sender := range 100 {
		senders.Go(func() {
			for i := int(next.Add(1)); i <= n; i = int(next.Add(1)) {
				key := fmt.Sprint("u_", w.n+i)
				m := e2e.Message{Key: key, Type: "urgent", Recipient: key, To: e2e.AddressesFor(w.sim, "apns", w.n+i), Data: map[string]string{"text": "now"}}
				if _, err := s.Nodes[sender%len(s.Nodes)].Send(m); err != nil {
					w.t.Error(err)
					return
				}
			}
		})
	}
	senders.Wait()
	testkit.Eventually(w.t, "the provider has every message", func() bool { return received.Load() >= int64(n) })
	return time.Since(began)
}
