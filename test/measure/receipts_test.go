//go:build measure

package measure

import (
	"flag"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

var receiptsBinary = flag.String("receipts-binary", "", "measure receipts with the notifier at this absolute `path`, such as an earlier release")

const (
	// fullBatch is about the number of events in SendGrid's largest request.
	fullBatch = 2000
	// receiptClients is the number of concurrent single requests.
	receiptClients = 16
)

// receiptRun is one node that sends email through SMTP and receives SendGrid's events.
type receiptRun struct {
	t       *testing.T
	node    *e2e.Server
	sim     *simulate.Server
	webhook *e2e.SendGridWebhook
	// database is empty for SQLite.
	database string
	// posted and arrived count the messages at the node and at the provider.
	posted, arrived atomic.Int64
}

func measureOnBothLedgers(t *testing.T, measure func(*receiptRun)) {
	bin := *receiptsBinary
	if bin == "" {
		bin = testkit.Binary(t)
	}
	for _, ledger := range []string{"sqlite", "postgres"} {
		t.Run(ledger, func(t *testing.T) {
			r := &receiptRun{t: t}
			r.sim = e2e.StartProvidersWith(t, simulate.Config{Arrived: func(simulate.Entry) { r.arrived.Add(1) }})
			dir := e2e.WriteInstallation(t, r.sim, 0, map[string]string{
				"note": e2e.QuickPolicy(notifier.OrderClaimFirst, 0),
				"code": e2e.QuickPolicy(notifier.OrderSendFirst, 0) + "priority: high\n",
			})
			r.webhook = e2e.AddSendGridWebhook(t, dir)
			if ledger == "postgres" {
				r.database = servertest.NewPostgres(t).Database(t)
				if _, err := postgres.Migrate(t.Context(), r.database); err != nil {
					t.Fatal(err)
				}
				dir = e2e.NodeFolder(t, dir, r.database, servertest.NewRedis(t).URL())
			}
			r.node = e2e.NewServer(t, bin, dir)
			r.node.Client = r.webhook.Client // keeps its connections
			r.node.Start()
			measure(r)
		})
	}
}

// concurrently calls request for 0 to n-1, from receiptClients goroutines.
func (r *receiptRun) concurrently(n int, request func(i int) error) {
	var clients sync.WaitGroup
	for first := range receiptClients {
		clients.Go(func() {
			for i := first; i < n; i += receiptClients {
				if err := request(i); err != nil {
					r.t.Error(err)
					return
				}
			}
		})
	}
	clients.Wait()
	if r.t.Failed() {
		r.t.FailNow()
	}
}

// sendEmails sends fullBatch emails, one per request, and waits until the provider has them.
func (r *receiptRun) sendEmails() (ids []string) {
	ids = make([]string, fullBatch)
	r.concurrently(fullBatch, func(i int) (err error) {
		ids[i], err = r.node.Send(e2e.MessageTo(r.sim, "note", "email", int(r.posted.Add(1))))
		return err
	})
	testkit.Eventually(r.t, "the provider has every email", func() bool { return r.arrived.Load() >= r.posted.Load() })
	return ids
}

// TestMeasureWholeMessage reports the CPU time of a node and its stores for an email and its two receipts.
func TestMeasureWholeMessage(t *testing.T) {
	measureOnBothLedgers(t, func(r *receiptRun) {
		const rounds = 3
		var sends []float64
		receipts := map[int][]float64{} // by events per request
		microsecondsEach := func(step func()) float64 {
			before := cpuOfDescendants(r.t)
			step()
			return (cpuOfDescendants(r.t) - before) * 1e6 / fullBatch
		}
		for _, size := range slices.Repeat([]int{fullBatch, 1}, rounds) {
			var ids []string
			sends = append(sends, microsecondsEach(func() { ids = r.sendEmails() }))
			sent := r.node.AwaitFinished(ids)
			for _, event := range []string{"processed", "delivered"} {
				requests := slices.Collect(slices.Chunk(e2e.SendGridEvents(event, sent...), size))
				receipts[size] = append(receipts[size], microsecondsEach(func() {
					r.concurrently(len(requests), func(i int) error { return r.webhook.Post(r.node, requests[i]) })
				}))
			}
		}
		if got := r.node.SumMetricWithLabel("notifier_finished_total", `state="delivered"`); int64(got) != r.posted.Load() {
			r.t.Fatalf("%v of %d emails are delivered", got, r.posted.Load())
		}
		middle := func(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }
		send := middle(sends)
		for _, size := range []int{fullBatch, 1} {
			receipt := middle(receipts[size])
			whole := send + 2*receipt
			r.t.Logf("%d events per request: send %.0f µs, receipt %.0f µs, whole message %.0f µs, %.0f per second and core", size, send, receipt, whole, 1e6/whole)
			if receipt > send {
				r.t.Error("a receipt costs more than a send")
			}
		}
		if r.database != "" {
			size := e2e.QueryNumber(r.t, r.database, `SELECT sum(pg_total_relation_size(relid))::bigint FROM pg_partition_tree('evidence')`)
			r.t.Logf("%d bytes per receipt", size/(2*r.posted.Load()))
		}
	})
}

// TestMeasureReceiptStream reports the latency of login codes while full batches of receipts arrive without a break.
func TestMeasureReceiptStream(t *testing.T) {
	measureOnBothLedgers(t, func(r *receiptRun) {
		var sent []notifier.Notification
		for range 4 {
			sent = append(sent, r.node.AwaitFinished(r.sendEmails())...)
		}
		r.timeLoginCodes("idle")
		var stop atomic.Bool
		var stream sync.WaitGroup
		stream.Go(func() {
			began := time.Now()
			stored := 0
			for ; !stop.Load(); stored += fullBatch {
				events := e2e.SendGridEvents("delivered", sent[stored%len(sent):][:fullBatch]...)
				for i := range events {
					events[i].MessageID += "-" + strconv.Itoa(stored) // a duplicate would not be stored
				}
				if err := r.webhook.Post(r.node, events); err != nil {
					r.t.Error(err)
					return
				}
			}
			r.t.Logf("%.0f receipts per second", float64(stored)/time.Since(began).Seconds())
		})
		defer stream.Wait()
		defer stop.Store(true)
		r.timeLoginCodes("during batches")
	})
}

// timeLoginCodes sends 100 high-priority pushes per second, and reports their time from the request to the provider.
func (r *receiptRun) timeLoginCodes(phase string) {
	const codes = 500
	posted := map[string]time.Time{}
	var requests sync.WaitGroup
	for range codes {
		m := e2e.MessageTo(r.sim, "code", "apns", int(r.posted.Add(1)))
		posted[m.Address()] = time.Now()
		requests.Go(func() {
			if _, err := r.node.Send(m); err != nil {
				r.t.Error(err)
			}
		})
		time.Sleep(10 * time.Millisecond)
	}
	requests.Wait()
	testkit.Eventually(r.t, "the provider has every code", func() bool { return r.arrived.Load() >= r.posted.Load() })
	var latencies []time.Duration
	for _, e := range r.sim.Effects() {
		if at, ok := posted[e.Address]; ok {
			latencies = append(latencies, e.Time.Sub(at).Round(100*time.Microsecond))
		}
	}
	slices.Sort(latencies)
	r.t.Logf("login codes, %s: p50 %v, p99 %v", phase, latencies[codes/2], latencies[codes*99/100])
}
