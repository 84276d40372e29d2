//go:build measure

package measure

import (
	"encoding/binary"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/pause"
	"github.com/notifier/notifier/internal/engine/redisjournal"
	"github.com/notifier/notifier/internal/engine/repair"
	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/journal"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/storage/route"
	"github.com/notifier/notifier/internal/storage/sqlite"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
	"github.com/notifier/notifier/redisscript"
)

// BenchmarkReplay replays the permits and results of claim_first deliveries that the restored ledger lacks, or has as
// pending. An operation is a record, so -benchtime 1000000x should take less than a minute.
func BenchmarkReplay(b *testing.B) {
	for _, kind := range []string{"sqlite", "postgres"} {
		for _, deliveries := range []string{"missing", "pending"} {
			b.Run(kind+"/"+deliveries, func(b *testing.B) {
				l, log := openWithJournal(b, kind)
				for numbers := range slices.Chunk(countTo(b.N/2), fillBatch) {
					journalSends(b, l, log, numbers, deliveries == "pending")
				}
				replay(b, l, log)
			})
		}
	}
}

func countTo(n int) []int {
	numbers := make([]int, n)
	for i := range numbers {
		numbers[i] = i
	}
	return numbers
}

func openWithJournal(b *testing.B, kind string) (*store.Ledger, journal.Log) {
	b.Helper()
	if kind == "sqlite" {
		l, err := sqlite.Open(b.Context(), filepath.Join(b.TempDir(), "notifier.db"))
		e2e.RequireNoError(b, err)
		files := journal.NewFiles(b.TempDir(), journal.DefaultMaxSize, func() bool { return false })
		b.Cleanup(func() { _, _ = l.Close(), files.Close() })
		return store.New(l), files
	}
	l, err := postgres.Open(b.Context(), e2e.LedgerDatabase(b))
	e2e.RequireNoError(b, err)
	b.Cleanup(func() { l.Close() })
	client := servertest.NewRedis(b).Client()
	return store.New(l), redisjournal.New(client, redisscript.NewRunner(client), "ledger", journal.DefaultMaxSize)("")
}

// journalSends appends a permit and a result for each number. If pending is true, the ledger has the deliveries.
func journalSends(b *testing.B, l *store.Ledger, log journal.Log, numbers []int, pending bool) {
	b.Helper()
	now, lane := time.Now(), notifier.Lane{Channel: notifier.ChannelAPNs, Account: "shop", Priority: notifier.PriorityNormal}
	intents, stored := make([]ledger.Intent, len(numbers)), make([]ledger.Stored, len(numbers))
	for i, n := range numbers {
		key := strconv.Itoa(n)
		intents[i] = ledger.Intent{
			Tenant: "default", Key: key, Type: "note", Recipient: key, Order: notifier.OrderClaimFirst, ExpiresAt: now.Add(time.Hour), KeepFor: 24 * time.Hour,
			Deliveries: []notifier.Delivery{{
				Lane: lane, Address: notifier.Address{Value: key}, Content: []byte(`{"body":"hello"}`), EffectKey: notifier.EffectKey("default", key, lane.Channel, key),
				Terms: notifier.Terms{Lease: time.Minute, SendTimeout: 20 * time.Second, Tombstone: 15 * time.Minute, Retry: notifier.Retry{MaxAttempts: 3}},
			}},
		}
		stored[i].ID = notifier.NewID(now, 0, [8]byte(binary.BigEndian.AppendUint64(nil, rand.Uint64())))
	}
	if pending {
		var err error
		stored, err = l.Accept(b.Context(), intents)
		e2e.RequireNoError(b, err)
	}
	var permits, results []byte
	for i := range intents {
		in := &intents[i]
		r := journal.Record{Kind: journal.Permit, ID: notifier.DeliveryID{Notification: stored[i].ID}, At: now, Key: journal.KeyDigest(in.Tenant, in.Key),
			Effect: journal.EffectDigest(in.Deliveries[0].EffectKey), KeyExpiry: now.Add(in.KeepFor), Attempt: rand.Uint32()}
		permits = r.Append(permits)
		r.Kind, r.State = journal.Result, notifier.StateSent
		results = r.Append(results)
	}
	_, err := log.Append(b.Context(), journal.PartSends, append(permits, results...))
	e2e.RequireNoError(b, err)
}

func replay(b *testing.B, l *store.Ledger, log journal.Log) {
	b.Helper()
	quiet, rules := slog.New(slog.DiscardHandler), func() *request.Rules { return new(request.Rules) }
	pauses := pause.New(l, func() map[account.Key]*account.Account { return nil }, rules, prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "pauses"}, []string{"cause"}), quiet)
	service, err := repair.New(repair.Config{Journal: func(string) journal.Log { return log }, Secret: []byte("secret"), Ledger: l, Pauses: pauses,
		Rules: rules, RecordChanges: func(*route.Result) {}, Log: quiet})
	e2e.RequireNoError(b, err)
	e2e.RequireNoError(b, pauses.PauseForRewind())
	b.ResetTimer()
	e2e.RequireNoError(b, service.Start(b.Context()))
	b.StopTimer()
	state, err := l.JournalState(b.Context())
	if err != nil || state.Repair.Sends != b.N/2 {
		b.Fatalf("got %+v, %v; want %d sends", state.Repair, err, b.N/2)
	}
}
