package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/prometheus/procfs"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// FanoutRun is a cluster of three nodes and a file of recipients, numbered from 1.
type FanoutRun struct {
	*Cluster
	Sim        *simulate.Server
	db         *pgx.Conn
	file       string
	Recipients int
	Timeout    time.Duration
	PeakRSS    uint64
}

func NewFanoutRun(t *testing.T) *FanoutRun {
	const policy = "order: claim_first\nchannels: [{channel: apns, template: note, send_timeout: 2s}]\ndata: {text: {required: true}}\nlease: 4s\nexpires_after: 2h\n"
	r := &FanoutRun{Sim: StartProviders(t), Recipients: ByScale(1100, 200_000), Timeout: ByScale(testkit.Timeout, 20*time.Minute)}
	if n, err := strconv.Atoi(os.Getenv("RECIPIENTS")); Measured && err == nil {
		r.Recipients = n
	}
	database := LedgerDatabase(t)
	dir := WriteInstallation(t, r.Sim, 0, map[string]string{"digest": policy + "priority: bulk\n", "code": policy + "priority: high\n"})
	// The faultpoint build recovers a killed node's attempts sooner.
	r.Cluster = NewCluster(t, testkit.Binary(t, ByScale([]string{"faultpoint"}, nil)...), dir, 3, database, database, servertest.NewRedis(t).URL())
	var err error
	if r.db, err = pgx.Connect(t.Context(), database); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.db.Close(t.Context()) })
	text := []byte("recipient,apns\n")
	for n := 1; n <= r.Recipients; n++ {
		text = fmt.Appendf(text, "u_%d,%s\n", n, AddressOf(r.Sim, "apns", n))
	}
	testkit.WriteFiles(t, dir, map[string]string{"recipients.csv": string(text)})
	r.file = filepath.Join(dir, "recipients.csv")
	return r
}

func (r *FanoutRun) StartUpload(s *Server, flags ...string) *exec.Cmd {
	cmd := exec.CommandContext(r.T.Context(), s.Bin, "fanout", r.file, "-server", s.URL(), "-type", "digest", "-key", "week-49", "-data", "text=hello")
	cmd.Args = append(cmd.Args, flags...)
	cmd.Stderr = new(strings.Builder)
	if err := servertest.Start(cmd); err != nil {
		r.T.Fatal(err)
	}
	return cmd
}

func (r *FanoutRun) FinishUpload(cmd *exec.Cmd) {
	if err := cmd.Wait(); err != nil {
		r.T.Fatalf("upload: %v: %s", err, cmd.Stderr)
	}
}

func (r *FanoutRun) EvalCondition(condition string, args ...any) (ok bool) {
	if err := r.db.QueryRow(r.T.Context(), "SELECT "+condition, args...).Scan(&ok); err != nil {
		r.T.Fatal(err)
	}
	return ok
}

func (r *FanoutRun) AwaitCondition(condition string, args ...any) {
	for began := time.Now(); !r.EvalCondition(condition, args...); time.Sleep(ByScale(10*time.Millisecond, 100*time.Millisecond)) {
		if time.Since(began) > r.Timeout {
			r.T.Fatalf("timed out waiting for %s %v", condition, args)
		}
	}
}

// RecordRSS records the nodes' peak resident memory. It does nothing without the measure build tag.
func (r *FanoutRun) RecordRSS(nodes ...*Server) {
	for _, s := range ByScale(nil, nodes) {
		proc, err := procfs.NewProc(s.Cmd.Process.Pid)
		if err != nil {
			r.T.Fatal(err)
		}
		status, err := proc.NewStatus()
		if err != nil {
			r.T.Fatal(err)
		}
		if r.PeakRSS = max(r.PeakRSS, status.VmHWM); status.VmHWM > 300e6 {
			r.T.Errorf("a node used %d MB, want at most 300", status.VmHWM/1e6)
		}
	}
}
