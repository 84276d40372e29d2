package crash

import (
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/client"
	"github.com/notifier/notifier/internal/storage/fanout"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

const queueIsEmpty = "NOT EXISTS (SELECT FROM queue) AND NOT EXISTS (SELECT FROM later)"

// Nodes and the command are killed at random points of the upload. After a final rerun,
// each recipient has one notification, and the provider received none twice.
func TestFanout_Kills(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	r := e2e.NewFanoutRun(t)
	points := slices.Sorted(slices.Values(rand.Perm(r.Recipients)[:e2e.ByScale(2, 10)]))
	t.Logf("killing after %v recipients", points)
	for i, point := range points {
		s := r.Nodes[i%len(r.Nodes)]
		upload := r.StartUpload(s)
		r.AwaitCondition("count(*) > $1 FROM idem", point)
		r.RecordRSS(s)
		s.Kill()
		_ = upload.Process.Signal([]os.Signal{os.Interrupt, os.Kill}[i%2]) // it may have finished
		_ = upload.Wait()
		s.Start()
	}
	for _, upload := range []*exec.Cmd{r.StartUpload(r.Nodes[0]), r.StartUpload(r.Nodes[1])} {
		r.FinishUpload(upload)
	}
	r.AwaitCondition(queueIsEmpty)
	if !r.EvalCondition("count(*) = $1 AND count(DISTINCT recipient) = $1 FROM notification", r.Recipients) {
		t.Error("the ledger does not have exactly one notification per recipient")
	}
	c, err := client.New(client.Config{URL: r.Nodes[2].URL()})
	if err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	f, err := c.GetFanout(t.Context(), fanout.ID("default", "week-49"))
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("counted %v in %v", f.Progress.Counts, time.Since(began))
	received := map[string]int{}
	for _, e := range r.Sim.Effects() {
		if received[e.Address]++; received[e.Address] > 1 {
			t.Errorf("%s received a duplicate", e.Address)
		}
	}
	// Under claim_first, an attempt that a kill interrupts ends as unknown.
	sent, unknown := f.Progress.Counts[notifier.StateSent], f.Progress.Counts[notifier.StateUnknown]
	if sent+unknown != r.Recipients || len(received) < sent || sent == 0 {
		t.Errorf("the provider received %d of %d, and the progress is %v", len(received), r.Recipients, f.Progress.Counts)
	}
	if r.RecordRSS(r.Nodes...); e2e.Measured {
		t.Logf("the provider received %d of %d; peak RSS %d MB", len(received), r.Recipients, r.PeakRSS/1e6)
	}
	r.CheckLedger()
}
