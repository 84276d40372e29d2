package e2e

import (
	"math"
	"net/http"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
)

// Garbage collection has no single cause in a profile, so small additions to the sending path add up unnoticed.
func TestServe_AllocationsPerMessage(t *testing.T) {
	t.Parallel()
	// The limits are about 10% above the measured values. Messages are sent one at a time, so none shares a commit.
	const maxObjects, maxBytes, messages = 290, 25_500, 150
	arrived := make(chan struct{}, 5*messages)
	sim := startProvidersWith(t, simulate.Config{Arrived: func(simulate.Entry) { arrived <- struct{}{} }})
	s := newServer(t, testkit.Binary(t), writeInstallation(t, sim, 0, map[string]string{"note": quickPolicy(notifier.OrderClaimFirst, 10)}))
	s.client = &http.Client{Transport: new(http.Transport)} // keeps its connection
	s.start()
	// A scrape allocates too, so each round subtracts one.
	allocated := func() (objects, bytes float64) {
		text := s.metrics()
		return sumSeries(t, text, "go_memstats_mallocs_total", ""), sumSeries(t, text, "go_memstats_alloc_bytes_total", "")
	}
	scrapeObjects, scrapeBytes, objects, bytes := math.Inf(1), math.Inf(1), math.Inf(1), math.Inf(1)
	for round := range 5 { // the lowest round has the least background work
		o0, b0 := allocated()
		o1, b1 := allocated()
		for i := range messages {
			s.mustSend(messageTo(sim, "note", "apns", round*messages+i), false)
			select {
			case <-arrived:
			case <-time.After(testkit.Timeout):
				t.Fatal("a message did not arrive")
			}
		}
		o2, b2 := allocated()
		scrapeObjects, scrapeBytes, objects, bytes = min(scrapeObjects, o1-o0), min(scrapeBytes, b1-b0), min(objects, o2-o1), min(bytes, b2-b1)
	}
	objects, bytes = (objects-scrapeObjects)/messages, (bytes-scrapeBytes)/messages
	if t.Logf("%.0f objects and %.0f bytes per message", objects, bytes); objects > maxObjects || bytes > maxBytes {
		t.Errorf("want at most %d objects and %d bytes", maxObjects, maxBytes)
	}
}
