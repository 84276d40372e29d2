//go:build measure

package e2e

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
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/ledger/postgres"
	"github.com/notifier/notifier/servertest"
)

// crowdSize is who stands in line beside the few whose messages are urgent.
type crowdSize struct {
	dead, bulk int // deliveries due
	rounds     int
	warm, time time.Duration // of each turn: what is left out of it, and what is measured
}

var crowd = crowdSize{dead: 100_000, bulk: 1_000_000, rounds: 5, warm: 4 * time.Second, time: 10 * time.Second}

const (
	crowdNodes = 3
	// crowdCalls is how many calls an account makes at once, from each node, and
	// crowdAnswer how long its provider takes to answer: the bulk goes on at some
	// three hundred a second, so that it is the line that is measured and not how
	// much work the machine can do.
	crowdCalls  = 16
	crowdAnswer = 100 * time.Millisecond
	// urgentEvery is how often something urgent comes.
	urgentEvery = 20 * time.Millisecond
	fillBatch   = 500
)

// An account whose provider is dead and a tenant's bulk, both with a long line
// of deliveries that are due, are not felt by what is urgent on the account that
// the bulk goes through: from the request to the provider it takes as long as
// over a ledger in which nothing waits. The two ledgers take turns, so that
// whatever else the machine does meets both.
func TestMeasureCrowd(t *testing.T) {
	w := newCrowdWorld(t)
	empty, full := w.side("idle"), w.side("crowded")
	stuck, newsletter := w.first(full, "stuck"), w.first(full, "newsletter")
	sides := []*crowdSide{empty, full}
	for _, s := range sides {
		s.each(func(node *server) { node.end() })
	}
	began := time.Now()
	full.fill(stuck, w.dead)
	full.fill(newsletter, w.bulk)
	full.settle()
	t.Logf("%d deliveries of a dead account and %d of a bulk tenant are due, after %s", w.dead, w.bulk, time.Since(began).Round(time.Second))
	for round := range w.rounds {
		for _, s := range sides {
			w.turn(s, round)
		}
		slices.Reverse(sides)
	}
	for _, s := range sides {
		t.Logf("%-8s from the request to the provider: p50 %s, p99 %s; until it is accepted: p99 %s (medians of %d turns; p99s %v)", s.name,
			middling(s.wire50), middling(s.wire99), middling(s.accept99), w.rounds, s.wire99)
	}
	withinTwenty(t, "what is urgent, request to provider, 99th percentile", empty.wire99, full.wire99)
	full.stillCrowded(w.crowdSize)
}

type crowdWorld struct {
	crowdSize
	t        *testing.T
	sim      *simulate.Server
	gone     *servertest.Proxy // before the provider that is dead
	postgres *servertest.Postgres
	redis    *servertest.Redis
	dir, bin string
	client   *http.Client
	n        int // messages that were sent
}

func newCrowdWorld(t *testing.T) *crowdWorld {
	t.Helper()
	w := &crowdWorld{crowdSize: crowd, t: t, sim: startProviders(t), bin: buildBinary(t), redis: servertest.NewRedis(t),
		postgres: servertest.NewPostgres(t, "max_wal_size=8GB", "wal_compression=lz4", "shared_buffers=512MB"),
		client:   &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 100}, Timeout: testkit.Timeout}}
	t.Cleanup(w.client.CloseIdleConnections)
	w.sim.SetFaults([]simulate.Fault{{Channel: "apns", Kind: simulate.FaultDelay, Delay: crowdAnswer}})
	w.gone = servertest.NewProxy(t, strings.TrimPrefix(w.sim.APNsURL(), "https://"))
	w.gone.Blackhole(true)
	policy := func(order notifier.Order, account, priority string) string {
		return fmt.Sprintf("order: %s\ndescription: For a test.\nchannels: [{channel: apns, account: %s, template: note, send_timeout: 1s}]\n"+
			"data: {text: {required: true}}\nlease: 10s\nexpires_after: 2h\npriority: %s\n", order, account, priority)
	}
	w.dir = installation(t, w.sim, crowdCalls, map[string]string{
		"urgent":     policy(notifier.OrderSendFirst, "shop", "high"),
		"newsletter": policy(notifier.OrderClaimFirst, "shop", "bulk"),
		"stuck":      policy(notifier.OrderSendFirst, "gone", "normal"),
	})
	w.addAccount()
	return w
}

// addAccount configures the account whose provider is dead, beside the one that
// is not and otherwise the same.
func (w *crowdWorld) addAccount() {
	w.t.Helper()
	name := filepath.Join(w.dir, configName)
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

// crowdSide is a ledger, the nodes over it, and what each of their turns gave.
type crowdSide struct {
	*cluster
	name                     string
	wire50, wire99, accept99 []time.Duration
}

func (w *crowdWorld) side(name string) *crowdSide {
	w.t.Helper()
	database := w.postgres.Database(w.t)
	s := &crowdSide{name: name, cluster: newCluster(w.t, w.bin, w.dir, crowdNodes, database, database, w.redis.URL())}
	for _, node := range s.nodes {
		node.client = w.client
	}
	return s
}

// first has a node accept a delivery of a type that is due later, and returns it.
func (w *crowdWorld) first(s *crowdSide, typ string) notifier.Leased {
	w.t.Helper()
	const ahead = 10 * time.Minute
	if _, err := s.nodes[0].send(message{Key: typ, Type: typ, Recipient: "u_0", To: to(w.sim, "apns", 1), Data: map[string]string{"text": "for many"},
		SendAt: time.Now().Add(ahead)}); err != nil {
		w.t.Fatal(err)
	}
	l, err := postgres.Open(w.t.Context(), s.database, postgres.WithClock(func() time.Time { return time.Now().Add(ahead + time.Minute) }))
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
	return notifier.Leased{}
}

// fill puts n copies of a delivery into the ledger, due now, as they would stand
// there had a node accepted them.
func (s *crowdSide) fill(first notifier.Leased, n int) {
	s.t.Helper()
	l, err := postgres.Open(s.t.Context(), s.database)
	if err != nil {
		s.t.Fatal(err)
	}
	defer l.Close()
	var all sync.WaitGroup
	batches := make(chan int)
	for range 4 {
		all.Go(func() {
			for at := range batches {
				in := make([]notifier.Intent, min(fillBatch, n-at))
				for i := range in {
					in[i] = copyOf(first, "bulk", at+i)
				}
				if _, err := l.Accept(s.t.Context(), in); err != nil {
					s.t.Error(err)
				}
			}
		})
	}
	for at := 0; at < n && !s.t.Failed(); at += fillBatch {
		batches <- at
	}
	close(batches)
	all.Wait()
	if s.t.Failed() {
		s.t.FailNow()
	}
}

// copyOf is another notification of a tenant that says the same to somebody else.
func copyOf(first notifier.Leased, tenant string, n int) notifier.Intent {
	d := first.Delivery
	d.Key = fmt.Sprintf("%s-%d", first.Type, n)
	d.Address.Value = fmt.Sprintf("e%063x", n)
	d.EffectKey = notifier.EffectKey(tenant, d.Key, d.Lane.Channel, d.Address.Value)
	d.CollapseID = d.EffectKey
	return notifier.Intent{Tenant: tenant, Key: d.Key, Type: d.Type, Recipient: fmt.Sprintf("u_%d", n), Order: d.Order, PolicyVersion: "sha256:crowd",
		ExpiresAt: d.ExpiresAt, KeepFor: time.Hour, Deliveries: []notifier.Delivery{d}}
}

// settle does what Postgres would by itself, had the ledger not been filled
// within a minute.
func (s *crowdSide) settle() {
	s.t.Helper()
	conn, err := pgx.Connect(s.t.Context(), s.database)
	if err != nil {
		s.t.Fatal(err)
	}
	defer conn.Close(context.Background())
	for _, sql := range []string{`VACUUM (ANALYZE)`, `CHECKPOINT`} {
		if _, err := conn.Exec(s.t.Context(), sql); err != nil {
			s.t.Fatal(err)
		}
	}
}

// stillCrowded says that both lines were there to the end, and that the bulk
// went on beside what is urgent.
func (s *crowdSide) stillCrowded(size crowdSize) {
	s.t.Helper()
	conn, err := pgx.Connect(s.t.Context(), s.database)
	if err != nil {
		s.t.Fatal(err)
	}
	defer conn.Close(context.Background())
	const left = `SELECT count(*) FILTER (WHERE l.account = 'gone'), count(*) FILTER (WHERE l.priority = 'bulk')
		FROM (SELECT lane FROM q UNION ALL SELECT lane FROM later) w JOIN lane l ON l.id = w.lane`
	var dead, bulk int
	if err := conn.QueryRow(s.t.Context(), left).Scan(&dead, &bulk); err != nil {
		s.t.Fatal(err)
	}
	s.t.Logf("in the end %d of the dead account and %d of the bulk are left", dead, bulk)
	if dead < size.dead || bulk == 0 || bulk > size.bulk {
		s.t.Errorf("%d deliveries of the dead account and %d of the bulk are left; want all %d, and some of %d", dead, bulk, size.dead, size.bulk)
	}
}

// turn has one side's nodes run, and measures what is urgent.
func (w *crowdWorld) turn(s *crowdSide, round int) {
	w.t.Helper()
	s.each(func(node *server) { node.start() })
	defer s.each(func(node *server) { node.end() })
	f := &flood{c: s.cluster, to: func(n int) map[string][]map[string]string { return to(w.sim, "apns", n) }, stop: make(chan struct{})}
	w.n += 1_000_000
	f.start("urgent", urgentEvery, w.n)
	// Whoever watches the nodes does so all the time; the first count of a long
	// queue is kept for a minute, and belongs to the start.
	watch := func() { s.each(func(node *server) { node.metric("notifier_deliveries") }) }
	watch()
	<-time.After(w.warm)
	began := time.Now()
	<-time.After(w.time / 2)
	watch()
	<-time.After(w.time / 2)
	ended := time.Now()
	f.end(w.t)
	sent := f.of("urgent", span{began, ended})
	var wire []time.Duration
	testkit.Eventually(w.t, "all that is urgent is with the provider", func() bool {
		wire = onWire(w.sim.Effects(), sent)
		return len(wire) == len(sent)
	})
	s.wire99, s.accept99 = append(s.wire99, p99(wire)), append(s.accept99, acceptP99(sent))
	s.wire50 = append(s.wire50, middling(wire))
	w.t.Logf("turn %d, %-8s %d messages, request to provider p50 %s p99 %s", round, s.name, len(sent), middling(wire), p99(wire))
}
