package e2e

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/prometheus/procfs"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/client"
	"github.com/notifier/notifier/internal/storage/fanout"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// fanoutRun is a cluster of three nodes and a file of recipients, numbered from 1.
type fanoutRun struct {
	*cluster
	sim        *simulate.Server
	db         *pgx.Conn
	file       string
	recipients int
	timeout    time.Duration
	peakRSS    uint64
}

func newFanoutRun(t *testing.T) *fanoutRun {
	const policy = "order: claim_first\nchannels: [{channel: apns, template: note, send_timeout: 2s}]\ndata: {text: {required: true}}\nlease: 4s\nexpires_after: 2h\n"
	r := &fanoutRun{sim: startProviders(t), recipients: byScale(1100, 200_000), timeout: byScale(testkit.Timeout, 20*time.Minute)}
	if n, err := strconv.Atoi(os.Getenv("RECIPIENTS")); measured && err == nil {
		r.recipients = n
	}
	database := ledgerDatabase(t)
	dir := writeInstallation(t, r.sim, 0, map[string]string{"digest": policy + "priority: bulk\n", "code": policy + "priority: high\n"})
	// The faultpoint build recovers a killed node's attempts sooner.
	r.cluster = newCluster(t, testkit.Binary(t, byScale([]string{"faultpoint"}, nil)...), dir, 3, database, database, servertest.NewRedis(t).URL())
	var err error
	if r.db, err = pgx.Connect(t.Context(), database); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.db.Close(t.Context()) })
	text := []byte("recipient,apns\n")
	for n := 1; n <= r.recipients; n++ {
		text = fmt.Appendf(text, "u_%d,%s\n", n, addressOf(r.sim, "apns", n))
	}
	testkit.WriteFiles(t, dir, map[string]string{"recipients.csv": string(text)})
	r.file = filepath.Join(dir, "recipients.csv")
	return r
}

func (r *fanoutRun) startUpload(s *server, flags ...string) *exec.Cmd {
	cmd := exec.CommandContext(r.t.Context(), s.bin, "fanout", r.file, "-server", s.url(), "-type", "digest", "-key", "week-49", "-data", "text=hello")
	cmd.Args = append(cmd.Args, flags...)
	cmd.Stderr = new(strings.Builder)
	if err := servertest.Start(cmd); err != nil {
		r.t.Fatal(err)
	}
	return cmd
}

func (r *fanoutRun) finishUpload(cmd *exec.Cmd) {
	if err := cmd.Wait(); err != nil {
		r.t.Fatalf("upload: %v: %s", err, cmd.Stderr)
	}
}

func (r *fanoutRun) evalCondition(condition string, args ...any) (ok bool) {
	if err := r.db.QueryRow(r.t.Context(), "SELECT "+condition, args...).Scan(&ok); err != nil {
		r.t.Fatal(err)
	}
	return ok
}

func (r *fanoutRun) awaitCondition(condition string, args ...any) {
	for began := time.Now(); !r.evalCondition(condition, args...); time.Sleep(byScale(10*time.Millisecond, 100*time.Millisecond)) {
		if time.Since(began) > r.timeout {
			r.t.Fatalf("timed out waiting for %s %v", condition, args)
		}
	}
}

const queueIsEmpty = "NOT EXISTS (SELECT FROM q) AND NOT EXISTS (SELECT FROM later)"

// recordRSS records the nodes' peak resident memory. It does nothing without the measure build tag.
func (r *fanoutRun) recordRSS(nodes ...*server) {
	for _, s := range byScale(nil, nodes) {
		proc, err := procfs.NewProc(s.cmd.Process.Pid)
		if err != nil {
			r.t.Fatal(err)
		}
		status, err := proc.NewStatus()
		if err != nil {
			r.t.Fatal(err)
		}
		if r.peakRSS = max(r.peakRSS, status.VmHWM); status.VmHWM > 300e6 {
			r.t.Errorf("a node used %d MB, want at most 300", status.VmHWM/1e6)
		}
	}
}

// Nodes and the command are killed at random points of the upload. After a final rerun,
// each recipient has one notification, and the provider received none twice.
func TestFanout_Kills(t *testing.T) {
	requireFullRun(t)
	t.Parallel()
	r := newFanoutRun(t)
	points := slices.Sorted(slices.Values(rand.Perm(r.recipients)[:byScale(2, 10)]))
	t.Logf("killing after %v recipients", points)
	for i, point := range points {
		s := r.nodes[i%len(r.nodes)]
		upload := r.startUpload(s)
		r.awaitCondition("count(*) > $1 FROM idem", point)
		r.recordRSS(s)
		s.kill()
		_ = upload.Process.Signal([]os.Signal{os.Interrupt, os.Kill}[i%2]) // it may have finished
		_ = upload.Wait()
		s.start()
	}
	for _, upload := range []*exec.Cmd{r.startUpload(r.nodes[0]), r.startUpload(r.nodes[1])} {
		r.finishUpload(upload)
	}
	r.awaitCondition(queueIsEmpty)
	if !r.evalCondition("count(*) = $1 AND count(DISTINCT recipient) = $1 FROM notification", r.recipients) {
		t.Error("the ledger does not have exactly one notification per recipient")
	}
	c, err := client.New(client.Config{URL: r.nodes[2].url()})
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
	for _, e := range r.sim.Effects() {
		if received[e.Address]++; received[e.Address] > 1 {
			t.Errorf("%s received a duplicate", e.Address)
		}
	}
	// Under claim_first, an attempt that a kill interrupts ends as unknown.
	sent, unknown := f.Progress.Counts[notifier.StateSent], f.Progress.Counts[notifier.StateUnknown]
	if sent+unknown != r.recipients || len(received) < sent || sent == 0 {
		t.Errorf("the provider received %d of %d, and the progress is %v", len(received), r.recipients, f.Progress.Counts)
	}
	if r.recordRSS(r.nodes...); measured {
		t.Logf("the provider received %d of %d; peak RSS %d MB", len(received), r.recipients, r.peakRSS/1e6)
	}
	r.checkLedger()
}
