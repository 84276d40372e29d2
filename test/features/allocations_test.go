package features

import (
	"math"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// Garbage collection has no single cause in a profile, so small additions to the sending path add up unnoticed.
func TestServe_AllocationsPerMessage(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	// The limits are about 10% above the measured values. Messages are sent one at a time, so none shares a commit.
	const maxObjects, maxBytes, messages = 295, 25_500, 150
	arrived := make(chan struct{}, 5*messages)
	sim := e2e.StartProvidersWith(t, simulate.Config{Arrived: func(simulate.Entry) { arrived <- struct{}{} }})
	s := e2e.NewServer(t, testkit.Binary(t), e2e.WriteInstallation(t, sim, 0, map[string]string{"note": e2e.QuickPolicy(notifier.OrderClaimFirst, 10)}))
	s.Client = &http.Client{Transport: new(http.Transport)} // keeps its connection
	s.Start()
	// allocated returns what the server allocates during f and one scrape.
	allocated := func(f func()) (objects, bytes, seconds float64) {
		before, began := s.Metrics(), time.Now()
		f()
		after := s.Metrics()
		increase := func(name string) float64 {
			return e2e.SumSeries(t, after, name, "") - e2e.SumSeries(t, before, name, "")
		}
		return increase("go_memstats_mallocs_total"), increase("go_memstats_alloc_bytes_total"), time.Since(began).Seconds()
	}
	var rounds [][3]float64
	scrapeObjects, scrapeBytes := math.Inf(1), math.Inf(1)
	for round := range 5 {
		o, b, seconds := allocated(func() {
			for i := range messages {
				s.MustSend(e2e.MessageTo(sim, "note", "apns", round*messages+i), false)
				select {
				case <-arrived:
				case <-time.After(testkit.Timeout):
					t.Fatal("a message did not arrive")
				}
			}
		})
		rounds = append(rounds, [3]float64{o, b, seconds})
		o, b, _ = allocated(func() {})
		scrapeObjects, scrapeBytes = min(scrapeObjects, o), min(scrapeBytes, b)
	}
	// Polls and sweeps allocate by the second, so they would count for more on a busy machine.
	idleObjects, idleBytes, idleSeconds := allocated(func() { time.Sleep(5 * time.Second) })
	objects, bytes := math.Inf(1), math.Inf(1)
	for _, r := range rounds {
		objects = min(objects, (r[0]-scrapeObjects-(idleObjects-scrapeObjects)*r[2]/idleSeconds)/messages)
		bytes = min(bytes, (r[1]-scrapeBytes-(idleBytes-scrapeBytes)*r[2]/idleSeconds)/messages)
	}
	if t.Logf("%.0f objects and %.0f bytes per message, and %.0f objects per idle second", objects, bytes, (idleObjects-scrapeObjects)/idleSeconds); objects > maxObjects || bytes > maxBytes {
		t.Errorf("want at most %d objects and %d bytes", maxObjects, maxBytes)
	}
}

func TestServe_AllocationsPerReceipt(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	// The limits are 10 to 20% above the measured values, which include a share of one scrape.
	const maxObjects, maxBytes, rounds, receipts = 116, 16_200, 3, 300
	sim := e2e.StartProviders(t)
	dir := e2e.WriteInstallation(t, sim, 8, map[string]string{"note": e2e.QuickPolicy(notifier.OrderSendFirst, 0)})
	webhook := e2e.AddSendGridWebhook(t, dir)
	s := e2e.NewServer(t, testkit.Binary(t), dir)
	s.Start()
	messages := make([]e2e.Message, receipts)
	for i := range messages {
		messages[i] = e2e.MessageTo(sim, "note", "email", i)
	}
	sent := s.AwaitFinished(s.MustSendBatch(messages))
	objects, bytes := math.Inf(1), math.Inf(1)
	for round := range rounds {
		events := e2e.SendGridEvents("delivered", sent...)
		for i := range events {
			events[i].MessageID += strconv.Itoa(round) // a duplicate would not be stored
		}
		before := s.Metrics()
		if err := webhook.Post(s, events); err != nil {
			t.Fatal(err)
		}
		after := s.Metrics()
		perReceipt := func(name string) float64 {
			return (e2e.SumSeries(t, after, name, "") - e2e.SumSeries(t, before, name, "")) / receipts
		}
		objects = min(objects, perReceipt("go_memstats_mallocs_total"))
		bytes = min(bytes, perReceipt("go_memstats_alloc_bytes_total"))
	}
	t.Logf("%.0f objects and %.0f bytes per receipt", objects, bytes)
	if objects > maxObjects || bytes > maxBytes {
		t.Errorf("want at most %d objects and %d bytes", maxObjects, maxBytes)
	}
}

// Every command pays for the initializers of all packages. The usual cause is regexp.MustCompile in a package-level
// variable, which lazyregexp avoids.
func TestStart_AllocationsOfInitializers(t *testing.T) {
	t.Parallel()
	const maxObjects = 4500 // about a third above the measured value
	cmd := exec.CommandContext(t.Context(), testkit.Binary(t), "version")
	cmd.Env = append(os.Environ(), "GODEBUG=inittrace=1")
	trace, err := cmd.CombinedOutput()
	e2e.RequireNoError(t, err)
	ownPackage := regexp.MustCompile(`(?m)^init github\.com/notifier/notifier\S* .* (\d+) allocs$`)
	objects := 0
	for _, match := range ownPackage.FindAllSubmatch(trace, -1) {
		n, err := strconv.Atoi(string(match[1]))
		e2e.RequireNoError(t, err)
		objects += n
	}
	if objects == 0 || objects > maxObjects {
		t.Errorf("this module's initializers allocate %d objects, want 1 to %d:\n%s", objects, maxObjects, ownPackage.FindAll(trace, -1))
	}
}
