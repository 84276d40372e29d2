//go:build measure

package measure

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// crowdSize holds the backlog sizes and durations of TestMeasureCrowd.
type crowdSize struct {
	dead, bulk int // due deliveries of the unreachable account and of the bulk tenant
	rounds     int
	warm, time time.Duration // the warm-up and measured time of each round
}

var crowd = crowdSize{dead: 100_000, bulk: 1_000_000, rounds: 5, warm: 4 * time.Second, time: 10 * time.Second}

const (
	crowdNodes = 3
	// crowdCalls is the account's max_in_flight, and crowdLatency is its provider's response time. They
	// limit bulk traffic to about 300 per second, so that the test measures queueing rather than CPU
	// saturation.
	crowdCalls   = 16
	crowdLatency = 100 * time.Millisecond
	// urgentEvery is the interval between high-priority messages.
	urgentEvery = 20 * time.Millisecond
	fillBatch   = 500
)

// Large backlogs of an unreachable account and of a bulk tenant do not delay high-priority
// messages, even on the account that the bulk traffic uses. The test compares their latency with
// that on an empty ledger. The two ledgers alternate, so other load affects both equally.
func TestMeasureCrowd(t *testing.T) {
	w := newCrowdWorld(t)
	empty, full := w.startSide("idle"), w.startSide("crowded")
	stuck, newsletter := w.leaseSample(full, "stuck"), w.leaseSample(full, "newsletter")
	sides := []*crowdSide{empty, full}
	for _, s := range sides {
		s.EachNode(func(node *e2e.Server) { node.Stop() })
	}
	began := time.Now()
	full.fillBacklog(stuck, w.dead)
	full.fillBacklog(newsletter, w.bulk)
	full.vacuum()
	t.Logf("%d deliveries of a dead account and %d of a bulk tenant are due, after %s", w.dead, w.bulk, time.Since(began).Round(time.Second))
	for round := range w.rounds {
		for _, s := range sides {
			w.measureRound(s, round)
		}
		slices.Reverse(sides)
	}
	for _, s := range sides {
		t.Logf("%-8s from the request to the provider: p50 %s, p99 %s; until it is accepted: p99 %s (medians of %d turns; p99s %v)", s.name,
			e2e.MedianDuration(s.wire50), e2e.MedianDuration(s.wire99), e2e.MedianDuration(s.accept99), w.rounds, s.wire99)
	}
	e2e.CheckLatencyRatio(t, "what is urgent, request to provider, 99th percentile", empty.wire99, full.wire99)
	full.checkBacklogs(w.crowdSize)
}

type crowdWorld struct {
	crowdSize
	t        *testing.T
	sim      *simulate.Server
	gone     *servertest.Proxy // blackholes the unreachable account's provider
	postgres *servertest.Postgres
	redis    *servertest.Redis
	dir, bin string
	client   *http.Client
	n        int // the first recipient number of the current round
}

func newCrowdWorld(t *testing.T) *crowdWorld {
	t.Helper()
	w := &crowdWorld{crowdSize: crowd, t: t, sim: e2e.StartProviders(t), bin: testkit.Binary(t), redis: servertest.NewRedis(t),
		postgres: servertest.NewPostgres(t, "max_wal_size=8GB", "wal_compression=lz4", "shared_buffers=512MB"),
		client:   &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 100}, Timeout: testkit.Timeout}}
	t.Cleanup(w.client.CloseIdleConnections)
	w.sim.SetFaults([]simulate.Fault{{Channel: "apns", Kind: simulate.FaultDelay, Delay: crowdLatency}})
	w.gone = servertest.NewProxy(t, strings.TrimPrefix(w.sim.APNsURL(), "https://"))
	w.gone.Blackhole(true)
	policy := func(order notifier.Order, account, priority string) string {
		return fmt.Sprintf("order: %s\ndescription: For a test.\nchannels: [{channel: apns, account: %s, template: note, send_timeout: 1s}]\n"+
			"data: {text: {required: true}}\nlease: 10s\nexpires_after: 2h\npriority: %s\n", order, account, priority)
	}
	w.dir = e2e.WriteInstallation(t, w.sim, crowdCalls, map[string]string{
		"urgent":     policy(notifier.OrderSendFirst, "shop", "high"),
		"newsletter": policy(notifier.OrderClaimFirst, "shop", "bulk"),
		"stuck":      policy(notifier.OrderSendFirst, "gone", "normal"),
	})
	w.addUnreachableAccount()
	return w
}

// addUnreachableAccount copies the APNs account under the name "gone", with an unreachable endpoint.
func (w *crowdWorld) addUnreachableAccount() {
	w.t.Helper()
	name := filepath.Join(w.dir, e2e.ConfigName)
	text, err := os.ReadFile(name)
	if err != nil {
		w.t.Fatal(err)
	}
	_, shop, found := strings.Cut(string(text), "    shop: ")
	shop, _, ended := strings.Cut(shop, "\n")
	if !found || !ended {
		w.t.Fatal("the installation has no account to copy")
	}
	gone := strings.Replace(shop, w.sim.APNsURL(), w.gone.URL(w.sim.APNsURL()), 1)
	both := strings.Replace(string(text), shop+"\n", shop+"\n    gone: "+gone+"\n", 1)
	if err := os.WriteFile(name, []byte(both), 0o600); err != nil {
		w.t.Fatal(err)
	}
}

// crowdSide is one of the two compared clusters, with its latencies per round.
type crowdSide struct {
	*e2e.Cluster
	name                     string
	wire50, wire99, accept99 []time.Duration
}

func (w *crowdWorld) startSide(name string) *crowdSide {
	w.t.Helper()
	database := w.postgres.Database(w.t)
	s := &crowdSide{name: name, Cluster: e2e.NewCluster(w.t, w.bin, w.dir, crowdNodes, database, database, w.redis.URL())}
	for _, node := range s.Nodes {
		node.Client = w.client
	}
	return s
}

// leaseSample submits a scheduled notification and leases its delivery, for fillBacklog to copy.
func (w *crowdWorld) leaseSample(s *crowdSide, typ string) ledger.Leased {
	w.t.Helper()
	const ahead = 10 * time.Minute
	if _, err := s.Nodes[0].Send(e2e.Message{Key: typ, Type: typ, Recipient: "u_0", To: e2e.AddressesFor(w.sim, "apns", 1), Data: map[string]string{"text": "for many"},
		SendAt: time.Now().Add(ahead)}); err != nil {
		w.t.Fatal(err)
	}
	l, err := postgres.Open(w.t.Context(), s.Database, postgres.WithClock(func() time.Time { return time.Now().Add(ahead + time.Minute) }))
	if err != nil {
		w.t.Fatal(err)
	}
	defer l.Close()
	lanes, err := l.Lanes(w.t.Context())
	if err != nil {
		w.t.Fatal(err)
	}
	for lane := range lanes {
		got, err := l.Lease(w.t.Context(), lane, 1, "test")
		if err != nil {
			w.t.Fatal(err)
		}
		if len(got) == 1 && got[0].Type == typ {
			return got[0]
		}
	}
	w.t.Fatalf("no delivery of %s waits in the lanes %v", typ, lanes)
	return ledger.Leased{}
}

// fillBacklog stores n due copies of a delivery directly in the ledger.
func (s *crowdSide) fillBacklog(first ledger.Leased, n int) {
	s.T.Helper()
	l, err := postgres.Open(s.T.Context(), s.Database)
	if err != nil {
		s.T.Fatal(err)
	}
	defer l.Close()
	var all sync.WaitGroup
	batches := make(chan int)
	for range 4 {
		all.Go(func() {
			for at := range batches {
				in := make([]ledger.Intent, min(fillBatch, n-at))
				for i := range in {
					in[i] = copyIntent(first, "bulk", at+i)
				}
				if _, err := l.Accept(s.T.Context(), in); err != nil {
					s.T.Error(err)
				}
			}
		})
	}
	for at := 0; at < n && !s.T.Failed(); at += fillBatch {
		batches <- at
	}
	close(batches)
	all.Wait()
	if s.T.Failed() {
		s.T.FailNow()
	}
}

// copyIntent returns a copy of first's notification for recipient number n.
func copyIntent(first ledger.Leased, tenant string, n int) ledger.Intent {
	d := first.Delivery
	d.Key = fmt.Sprintf("%s-%d", first.Type, n)
	d.Address.Value = fmt.Sprintf("e%063x", n)
	d.EffectKey = notifier.EffectKey(tenant, d.Key, d.Lane.Channel, d.Address.Value)
	d.CollapseID = d.EffectKey
	return ledger.Intent{Tenant: tenant, Key: d.Key, Type: d.Type, Recipient: fmt.Sprintf("u_%d", n), Order: d.Order, PolicyVersion: "sha256:crowd",
		ExpiresAt: d.ExpiresAt, KeepFor: time.Hour, Deliveries: []notifier.Delivery{d}}
}

// vacuum does the maintenance that Postgres would have done if the backlog had grown slowly.
func (s *crowdSide) vacuum() {
	s.T.Helper()
	conn, err := pgx.Connect(s.T.Context(), s.Database)
	if err != nil {
		s.T.Fatal(err)
	}
	defer conn.Close(context.Background())
	for _, sql := range []string{`VACUUM (ANALYZE)`, `CHECKPOINT`} {
		if _, err := conn.Exec(s.T.Context(), sql); err != nil {
			s.T.Fatal(err)
		}
	}
}

// checkBacklogs checks that neither backlog ran out during the measurement.
func (s *crowdSide) checkBacklogs(size crowdSize) {
	s.T.Helper()
	conn, err := pgx.Connect(s.T.Context(), s.Database)
	if err != nil {
		s.T.Fatal(err)
	}
	defer conn.Close(context.Background())
	const left = `SELECT count(*) FILTER (WHERE l.account = 'gone'), count(*) FILTER (WHERE l.priority = 'bulk')
		FROM (SELECT lane FROM queue UNION ALL SELECT lane FROM later) w JOIN lane l ON l.id = w.lane`
	var dead, bulk int
	if err := conn.QueryRow(s.T.Context(), left).Scan(&dead, &bulk); err != nil {
		s.T.Fatal(err)
	}
	s.T.Logf("in the end %d of the dead account and %d of the bulk are left", dead, bulk)
	if dead < size.dead || bulk == 0 || bulk > size.bulk {
		s.T.Errorf("%d deliveries of the dead account and %d of the bulk are left; want all %d, and some of %d", dead, bulk, size.dead, size.bulk)
	}
}

// measureRound starts one side's nodes and measures the latency of high-priority messages.
func (w *crowdWorld) measureRound(s *crowdSide, round int) {
	w.t.Helper()
	s.EachNode(func(node *e2e.Server) { node.Start() })
	defer s.EachNode(func(node *e2e.Server) { node.Stop() })
	f := e2e.NewFlood(s.Cluster, w.sim, "apns")
	w.n += 1_000_000
	f.Start("urgent", urgentEvery, w.n)
	// Scrape the metrics, as monitoring would. The first count of a long queue is slow and is cached
	// for a minute, so it belongs in the warm-up.
	watch := func() { s.EachNode(func(node *e2e.Server) { node.Metric("notifier_deliveries") }) }
	watch()
	<-time.After(w.warm)
	began := time.Now()
	<-time.After(w.time / 2)
	watch()
	<-time.After(w.time / 2)
	ended := time.Now()
	f.End(w.t)
	sent := f.SentDuring("urgent", e2e.Span{From: began, To: ended})
	var wire []time.Duration
	testkit.Eventually(w.t, "the provider has every urgent message", func() bool {
		wire = e2e.ProviderLatencies(w.sim.Effects(), sent)
		return len(wire) == len(sent)
	})
	s.wire99, s.accept99 = append(s.wire99, e2e.P99(wire)), append(s.accept99, e2e.AcceptP99(sent))
	s.wire50 = append(s.wire50, e2e.MedianDuration(wire))
	w.t.Logf("turn %d, %-8s %d messages, request to provider p50 %s p99 %s", round, s.name, len(sent), e2e.MedianDuration(wire), e2e.P99(wire))
}
