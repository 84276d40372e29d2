package features

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
	"github.com/notifier/notifier/internal/tools/bench"
)

// A short benchmark run reports every measurement that a long one does.
func TestBench_MeasuresAndChecks(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	tmp, profiles := t.TempDir(), filepath.Join(t.TempDir(), "new")
	cmd := exec.Command(testkit.Binary(t), "bench", "-duration", "1s", "-inflight", "8", "-rate", "100", "-pending", "200", "-soak", "3s",
		"-profiles", profiles, "-json")
	cmd.Env = append(os.Environ(), "TMPDIR="+tmp)
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("run the bench: %v\n%s", err, out)
	}
	var r bench.Report
	if err := json.Unmarshal(out, &r); err != nil {
		t.Fatalf("read the report: %v\n%s", err, out)
	}
	names := func(n int, name func(int) string) (all []string) {
		for i := range n {
			all = append(all, name(i))
		}
		return all
	}
	sides := []string{"bare chain", "send_first", "claim_first"}
	for what, got := range map[string][]string{
		"throughput":    names(len(r.Throughput), func(i int) string { return r.Throughput[i].Side }),
		"one at a time": names(len(r.Single), func(i int) string { return r.Single[i].Side }),
		"steady rate":   names(len(r.Steady), func(i int) string { return r.Steady[i].Side }),
	} {
		if diff := cmp.Diff(sides, got); diff != "" {
			t.Fatalf("the sides of %s (-want +got):\n%s", what, diff)
		}
	}
	for i, x := range r.Throughput {
		if len(x.Rounds) != bench.Rounds || x.PerSecond <= 0 || (x.Ratio > 0) != (i > 0) {
			t.Errorf("throughput: got %+v", x)
		}
	}
	// Acceptance and the lease share one commit, the outcome takes another, and claim_first adds one
	// for the permit. Housekeeping adds at most one commit per second.
	for i, want := range []float64{0, 2, 3} {
		x := r.Single[i]
		if x.Sends == 0 || x.Latency.P50 <= 0 || x.Latency.P99 < x.Latency.P50 {
			t.Errorf("one at a time: got %+v", x)
		}
		if x.CommitsPerSend < want || x.CommitsPerSend > want*1.5 {
			t.Errorf("%s: got %.2f commits a send, want %.0f", x.Side, x.CommitsPerSend, want)
		}
	}
	for _, x := range r.Steady {
		if x.Accept.P50 <= 0 || x.Wire.P50 <= 0 || x.Wire.P99 < x.Wire.P50 {
			t.Errorf("steady rate: got %+v", x)
		}
	}
	if b := r.Batches.Throughput; len(b) != 2 || b[0].Ratio <= 0 || b[1].Ratio <= 0 {
		t.Errorf("batches: got %+v, want both orders", b)
	}
	checkMemory(t, &r)
	if c := r.Check; !c.Compared || c.Accepted == 0 || c.Effects != c.Accepted || c.Lost+c.Repeated > 0 {
		t.Errorf("check: got %+v", c)
	}
	for _, order := range sides[1:] {
		if info, err := os.Stat(filepath.Join(profiles, order+".pprof")); err != nil || info.Size() == 0 {
			t.Errorf("the profile of %s: %v, %v", order, info, err)
		}
	}
	if left, err := os.ReadDir(tmp); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
}

// With Postgres and Redis, the benchmark reports their cost per delivery.
func TestBench_MeasuresSharedStores(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	ledger, claims := servertest.SharedPostgres(t).Database(t), servertest.NewRedis(t).URL()
	cmd := exec.Command(testkit.Binary(t), "bench", "-duration", "1s", "-inflight", "8", "-rate", "50", "-ledger", ledger, "-claims", claims, "-json")
	cmd.Env = append(os.Environ(), "TMPDIR="+t.TempDir())
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("run the bench: %v\n%s", err, out)
	}
	var r bench.Report
	if err := json.Unmarshal(out, &r); err != nil {
		t.Fatalf("read the report: %v\n%s", err, out)
	}
	if runtime.GOOS == "linux" && (len(r.Processor) != 3 || r.Processor[1].Postgres <= 0 || r.Processor[1].Redis <= 0) {
		t.Errorf("processor time: got %+v, want that of the stores too", r.Processor)
	}
	if !r.Shared || len(r.Stores) != 2 {
		t.Fatalf("got %+v, want the costs of both orders", r.Stores)
	}
	for _, x := range r.Stores {
		// Each delivery writes several rows, and each batch makes at least one Redis round trip.
		if x.WAL < 500 || x.RoundTrips <= 0 || runtime.GOOS == "linux" && x.Postgres <= 0 {
			t.Errorf("%s: got %+v", x.Side, x)
		}
	}
	if c := r.Check; !c.Compared || c.Accepted == 0 || c.Effects != c.Accepted || c.Lost+c.Repeated > 0 {
		t.Errorf("check: got %+v", c)
	}
}

func checkMemory(t *testing.T, r *bench.Report) {
	t.Helper()
	if r.Memory == nil || r.Soak == nil || r.Memory.Pending < 200 {
		t.Fatalf("memory: got %+v and %+v", r.Memory, r.Soak)
	}
	if runtime.GOOS != "linux" {
		return // memory is measured only on Linux
	}
	const least, most = 5e6, 1e9
	for what, got := range map[string]float64{"resident": r.Memory.RSS, "peak": r.Memory.Peak, "after a third": r.Soak.First, "last": r.Soak.Last} {
		if got < least || got > most {
			t.Errorf("%s: got %.0f bytes", what, got)
		}
	}
	for i, x := range r.Processor {
		if x.Side != r.Throughput[i].Side || x.Client <= 0 || x.Server <= 0 || x.Provider <= 0 || x.Together < x.Server || (x.Ratio > 0) != (i > 0) {
			t.Errorf("processor time: got %+v", x)
		}
	}
	if len(r.Processor) != 3 || len(r.Parts) != 2 {
		t.Fatalf("got %d CPU totals and %d CPU profiles, want 3 and 2", len(r.Processor), len(r.Parts))
	}
	for _, x := range r.Parts {
		sum := 0.0
		for _, part := range x.Parts {
			sum += part.CPU
		}
		if x.Samples == 0 || sum <= 0 {
			t.Errorf("the parts of %s: got %+v", x.Side, x)
		}
	}
}

// A lost response causes a duplicate, which send_first allows. The benchmark must still report it,
// because it checks for exactly one effect per notification.
func TestBench_ReportsDuplicate(t *testing.T) {
	t.Parallel()
	sim := e2e.StartProviders(t)
	dir := e2e.WriteInstallation(t, sim, 0, map[string]string{"load": `order: send_first
description: For a test.
channels: [{channel: apns, template: load}]
data: {n: {required: true}}
expires_after: 1h
retry: {initial: 50ms, factor: 1, max: 50ms}
`})
	testkit.WriteFiles(t, dir, map[string]string{"templates/load/push.yaml": "title: \"{{.n}}\"\n"})
	s := e2e.NewServer(t, testkit.Binary(t), dir)
	s.Start()
	log := filepath.Join(filepath.Dir(sim.CAFile()), simulate.LogName)
	args := []string{"bench", "-server", s.URL(), "-type", "load", "-provider-log", log, "-duration", "1s", "-inflight", "4", "-rate", "50"}
	if stdout, stderr, code := e2e.NewCLI(t, nil).Run(args...); code != 0 || !strings.Contains(stdout, "0 lost, 0 duplicated") {
		t.Errorf("without a fault: got exit code %d, %s\n%s", code, stderr, stdout)
	}
	sim.SetFaults([]simulate.Fault{{Channel: "apns", Kind: simulate.FaultDropReply, Times: 1}})
	_, stderr, code := e2e.NewCLI(t, nil).Run(args...)
	if code != 3 || !strings.Contains(stderr, "duplicated") {
		t.Errorf("with a duplicate: got exit code %d, %s; want 3", code, stderr)
	}
}
