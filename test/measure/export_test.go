//go:build measure

package measure

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"flag"
	"io"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/prometheus/procfs"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

var exportRows = flag.Int("export.rows", 300_000, "deliveries in the ledger of TestMeasureExport")

const (
	// maxExportCost limits the CPU time of an export, as a multiple of a backup's.
	maxExportCost = 4.0
	// maxExportGrowth limits how much more memory a process may use for the whole export than for a tenth of it.
	maxExportGrowth = 32 << 20
	// maxCodeDelay limits how much an export may add to the median time in which a login code reaches its provider.
	maxCodeDelay = 5 * time.Millisecond
	// exportedTime is the period over which the exported notifications were accepted. It ends an hour before the test.
	exportedTime = 10 * time.Hour
)

// These statements copy the only notification in a ledger, which is a sent email, and then delete it.
const (
	copyInSQLite = `PRAGMA synchronous = off; PRAGMA temp_store = memory; BEGIN;
		CREATE TEMP TABLE copy AS WITH RECURSIVE i(i) AS (SELECT 2 UNION ALL SELECT i + 1 FROM i WHERE i <= %rows)
			SELECT i, ms * 1000 AS at, unhex(printf('%012x70008%015x', ms, i)) AS id, lower(hex(randomblob(32))) AS hash
			FROM (SELECT i, %begin + (i - 2) / %batch * %batch * %time / %rows AS ms FROM i);
		INSERT INTO idem SELECT tenant, %key, i, keep_until FROM copy, (SELECT * FROM idem LIMIT 1);
		INSERT INTO notification SELECT i, id, 1, tenant, %key, type, 'u_' || i, send_order, policy_version, fingerprint, parts, at, 0, expires_at, 0, label
			FROM copy, (SELECT * FROM notification LIMIT 1);
		INSERT INTO delivery SELECT i, lane, terms, caps, replace(address, 'r1@', 'r' || i || '@'), content, collapse_id, effect_key, at, NULL, dictionary
			FROM copy, (SELECT * FROM delivery LIMIT 1);
		INSERT INTO outcome SELECT id, 0, i, send_order, state, reason, fence, permit_fence, owner, closed, tries, maybe, at + 9000, called, outcome, attempt_reason,
			provider_status, provider_id, at + 1000, unit, spent_at, cause FROM copy, (SELECT * FROM outcome LIMIT 1);
		DELETE FROM idem WHERE n = 1; DELETE FROM notification WHERE n = 1; DELETE FROM delivery WHERE d = 1; DELETE FROM outcome WHERE d = 1;
		DELETE FROM directory; INSERT INTO directory VALUES (0, 0, %begin + %time, x''); COMMIT`
	copyInPostgres = `SELECT make_partitions(current_date - 2, current_date);
		CREATE TEMPORARY TABLE original AS SELECT nid FROM notification;
		CREATE TEMPORARY TABLE copy AS SELECT i, to_timestamp(ms / 1000.0) AS at, (lpad(to_hex(ms), 12, '0') || '70008' || lpad(to_hex(i), 15, '0'))::uuid AS id,
			encode(sha256(int8send(i)), 'hex') AS hash
			FROM (SELECT i, %begin + i / %batch * %batch * %time / %rows AS ms FROM generate_series(0::bigint, %rows - 1) i) i;
		INSERT INTO idem (tenant, key, nid, keep_until) SELECT tenant, %key, id, keep_until FROM copy, idem;
		INSERT INTO notification (nid, accepted_at, expires_at, policy, deliveries, tenant, key, recipient, fingerprint, parts)
			SELECT id, at, expires_at, policy, 1, tenant, %key, 'u_' || i, sha256(uuid_send(id)), parts FROM copy, notification;
		INSERT INTO delivery (nid, send_at, ordinal, terms, lane, caps, address, content, effect_key)
			SELECT id, at, 0, terms, lane, caps, convert_to('tr' || i || '@example.com', 'UTF8'), content, 'x'::bytea || sha256(uuid_send(id) || 'e') FROM copy, delivery;
		INSERT INTO outcome SELECT id, 0, lane, send_order, state, reason, fence, permit_fence, owner, closed, tries, maybe, at, called, outcome, attempt_reason,
			provider_status, provider_id, at, unit, spent_at FROM copy, outcome;
		DELETE FROM idem WHERE nid IN (TABLE original); DELETE FROM notification WHERE nid IN (TABLE original);
		DELETE FROM delivery WHERE nid IN (TABLE original); DELETE FROM outcome WHERE nid IN (TABLE original);
		DELETE FROM directory; INSERT INTO directory VALUES (0, 0, %begin + %time, '')`
)

// copies describes the notifications that fill a ledger.
type copies struct {
	// rows is their number, and batch the number that is accepted in one millisecond.
	rows, batch int
	// key is the SQL expression for the idempotency key of copy i. It may use the original's key, and a random hash.
	key string
}

func exportedCopies() copies { return copies{rows: *exportRows, batch: 1, key: `key || '-' || i`} }

// exportWorld is a node whose ledger has copies of a sent email.
type exportWorld struct {
	*e2e.Server
	copies
	sim   *simulate.Server
	begin time.Time
	// stores lists the processes of the ledger's server, if any.
	stores []int
	// execute runs statements in the ledger, and backup is the command that backs it up.
	execute func(string) error
	backup  []string
}

func newExportWorld(t *testing.T, c copies) *exportWorld {
	sim := e2e.StartProviders(t)
	dir := e2e.WriteInstallation(t, sim, 0, map[string]string{
		"receipt": "order: claim_first\nchannels: [{channel: email, template: note}]\ndata: {text: {required: true}}\n",
		"code":    "order: send_first\npriority: high\nexpires_after: 5m\nchannels: [{channel: apns, template: note}]\ndata: {text: {required: true, secret: true}}\n",
	})
	return &exportWorld{Server: e2e.NewServer(t, testkit.Binary(t), dir), copies: c, sim: sim, begin: time.Now().Add(-exportedTime - time.Hour).Truncate(time.Second)}
}

// fill sends one email, and copies it while the node is stopped.
func (w *exportWorld) fill(statements string) {
	w.Start()
	w.AwaitFinished([]string{w.MustSend(e2e.Message{Key: "receipt", Type: "receipt", Recipient: "u_1", To: e2e.AddressesFor(w.sim, "email", 1),
		Data: map[string]string{"text": "You paid €17.50 to Example Coffee. Your balance is €1,204.10."}}, false)})
	w.Stop()
	err := w.execute(strings.NewReplacer("%rows", strconv.Itoa(w.rows), "%batch", strconv.Itoa(w.batch), "%key", w.key,
		"%time", strconv.FormatInt(exportedTime.Milliseconds(), 10), "%begin", strconv.FormatInt(w.begin.UnixMilli(), 10)).Replace(statements))
	if err != nil {
		w.T.Fatal(err)
	}
	w.Start()
}

func fillSQLite(t *testing.T, c copies) *exportWorld {
	w := newExportWorld(t, c)
	w.backup = []string{w.Bin, "backup", filepath.Join(t.TempDir(), "backup.db")}
	w.execute = func(statements string) error {
		db, err := sql.Open("sqlite", w.LedgerPath())
		if err != nil {
			return err
		}
		_, err = db.ExecContext(t.Context(), statements)
		return errors.Join(err, db.Close())
	}
	w.fill(copyInSQLite)
	return w
}

func fillPostgres(t *testing.T, c copies) *exportWorld {
	ledgerServer := servertest.NewPostgres(t, "autovacuum=off")
	database := ledgerServer.Database(t)
	w := newExportWorld(t, c)
	w.Dir = e2e.NodeFolder(t, w.Dir, database, servertest.NewRedis(t).URL())
	w.stores = []int{ledgerServer.Pid()}
	w.backup = []string{"pg_dump", "-Fc", "-f", filepath.Join(t.TempDir(), "backup.dump"), database}
	w.execute = func(statements string) error {
		c, err := pgx.Connect(t.Context(), database)
		if err != nil {
			return err
		}
		defer c.Close(context.Background())
		if _, err = c.Exec(t.Context(), statements); err == nil {
			_, err = c.Exec(t.Context(), `VACUUM (ANALYZE)`) // as autovacuum would
		}
		return err
	}
	_, err := postgres.Migrate(t.Context(), database)
	e2e.RequireNoError(t, err)
	w.fill(copyInPostgres)
	return w
}

func TestMeasureExport_SQLite(t *testing.T) { fillSQLite(t, exportedCopies()).measure() }

func TestMeasureExport_Postgres(t *testing.T) { fillPostgres(t, exportedCopies()).measure() }

// commandCost is the CPU time of a command together with the node and the ledger's server, and the peak memory of the
// command and the node.
type commandCost struct {
	cpu           time.Duration
	command, node uint64
}

// pids lists the node, and then the ledger's server.
func (w *exportWorld) pids() []int { return append(e2e.PIDsOf([]*e2e.Server{w.Server}), w.stores...) }

func (w *exportWorld) run(stdout io.Writer, args ...string) (cost commandCost) {
	servers := w.pids()
	var stderr bytes.Buffer
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = w.Dir, stdout, &stderr
	cmd.Env = append(cmd.Environ(), e2e.ListenVariable+"="+e2e.AnyPort)
	before := e2e.CPUTimeOf(w.T, servers)
	if err := servertest.Start(cmd); err != nil {
		w.T.Fatal(err)
	}
	exited := make(chan error)
	go func() { exited <- cmd.Wait() }()
	for tick := time.Tick(20 * time.Millisecond); ; {
		select {
		case <-tick:
			cost.command = max(cost.command, peakMemoryOf(cmd.Process.Pid))
		case err := <-exited:
			if err != nil {
				w.T.Fatalf("%s: %v\n%s", args, err, &stderr)
			}
			cost.cpu = e2e.CPUTimeOf(w.T, servers) - before + cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
			cost.node = peakMemoryOf(servers[0])
			return cost
		}
	}
}

// peakMemoryOf returns the largest resident size of a process so far, or zero if it has ended.
func peakMemoryOf(pid int) uint64 {
	p, err := procfs.NewProc(pid)
	if err != nil {
		return 0
	}
	status, _ := p.NewStatus()
	return status.VmHWM
}

type lineCounter int

func (c *lineCounter) Write(p []byte) (int, error) {
	*c += lineCounter(bytes.Count(p, []byte("\n")))
	return len(p), nil
}

// read runs a command over the first of parts equal parts of the period, and checks that it prints every delivery.
func (w *exportWorld) read(parts, headers int, args ...string) commandCost {
	var lines lineCounter
	until := w.begin.Add(exportedTime / time.Duration(parts))
	args = append(args, "-server", w.URL(), "-since", w.begin.Format(time.RFC3339), "-until", until.Format(time.RFC3339))
	cost := w.run(&lines, append([]string{w.Bin}, args...)...)
	if got, want := int(lines)-headers, w.rows/parts; got != want {
		w.T.Fatalf("%s: got %d deliveries, want %d", args, got, want)
	}
	return cost
}

// measure compares an export with a backup, with a tenth of the export, and with an idle node.
func (w *exportWorld) measure() {
	tenth := w.read(10, 0, "export")
	export := w.read(1, 0, "export")
	backup := w.run(io.Discard, w.backup...)
	ratio := float64(export.cpu) / float64(backup.cpu)
	w.T.Logf("CPU time for %d deliveries: backup %s, export %s (× %.1f)", w.rows, backup.cpu, export.cpu, ratio)
	if ratio > maxExportCost {
		w.T.Errorf("an export costs %.1f backups, want at most %.0f", ratio, maxExportCost)
	}
	w.T.Logf("peak memory for a tenth and for all: command %d and %d MiB, node %d and %d MiB", tenth.command>>20, export.command>>20, tenth.node>>20, export.node>>20)
	if export.command > tenth.command+maxExportGrowth || export.node > tenth.node+maxExportGrowth {
		w.T.Errorf("memory grew by more than %d MiB", maxExportGrowth>>20)
	}
	w.measureCodes()
}

// measureCodes sends login codes before, during and after an export of half the ledger.
func (w *exportWorld) measureCodes() {
	const idleTime = 2 * time.Second
	f := e2e.NewFlood(&e2e.Cluster{Nodes: []*e2e.Server{w.Server}}, w.sim, "apns")
	f.Start("code", 20*time.Millisecond, 1)
	<-time.After(idleTime)
	during := e2e.Span{From: time.Now()}
	w.read(2, 0, "export")
	during.To = time.Now()
	<-time.After(idleTime)
	f.End(w.T)
	testkit.Eventually(w.T, "the provider has every code", func() bool {
		return len(e2e.ProviderLatencies(w.sim.Effects(), f.Sent)) == len(f.Sent)
	})
	idle := e2e.ProviderLatencies(w.sim.Effects(), append(f.SentDuring("", e2e.Span{To: during.From}), f.SentDuring("", e2e.Span{From: during.To, To: time.Now()})...))
	busy := e2e.ProviderLatencies(w.sim.Effects(), f.SentDuring("", during))
	w.T.Logf("request to provider: median %s and p99 %s of %d codes when idle, %s and %s of %d during the export",
		e2e.MedianDuration(idle), e2e.P99(idle), len(idle), e2e.MedianDuration(busy), e2e.P99(busy), len(busy))
	if delay := e2e.MedianDuration(busy) - e2e.MedianDuration(idle); delay > maxCodeDelay {
		w.T.Errorf("the export delays login codes by %s, want at most %s", delay, maxCodeDelay)
	}
}
