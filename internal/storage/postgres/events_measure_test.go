//go:build measure

package postgres_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/testkit/servertest"
)

// TestMeasure_EventPublisher measures the publishing job's two calls for full batches, through a proxy that delays
// each request to Postgres.
func TestMeasure_EventPublisher(t *testing.T) {
	const (
		batches   = 11
		batchSize = 500
		latency   = 2 * time.Millisecond
	)
	for _, tenants := range []int{1, 300} {
		url := privateDatabase(t)
		captureEvents(t, url, true)
		direct := openTestLedger(t, url)
		for i := range batches {
			captureOutcomes(t, direct, fmt.Sprint("batch", i), batchSize, tenants)
		}
		proxy := servertest.NewProxy(t, servertest.SharedPostgres(t).Addr())
		proxy.DropRequest(func([]byte) bool {
			time.Sleep(latency) // Proxy.Delay would delay every row of a response
			return false
		}, 1)
		distant := openTestLedger(t, proxy.URL(url)+"&pool_max_conns=1")
		var rates []float64
		for range batches {
			began := time.Now()
			if _, err := distant.FeedStatus(t.Context()); err != nil {
				t.Fatal(err)
			}
			if got, err := distant.PublishEvents(t.Context(), batchSize); err != nil || got != batchSize {
				t.Fatalf("got %d events, %v; want %d", got, err, batchSize)
			}
			rates = append(rates, batchSize/time.Since(began).Seconds())
		}
		slices.Sort(rates)
		t.Logf("%d tenants: a median of %.0f events per second (%.0f to %.0f)", tenants, rates[batches/2], rates[0], rates[batches-1])
	}
}
