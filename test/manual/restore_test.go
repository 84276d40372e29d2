package manual

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// newPostgresDrill returns a drill with a migrated ledger, and its stores.
func newPostgresDrill(t *testing.T) (restoreDrill, *servertest.Postgres, *servertest.Redis) {
	t.Helper()
	d := newRestoreDrill(t)
	// A block that lost its URL must not reach this machine's own Postgres server.
	d.export("PGHOST", d.dir)
	redis := servertest.NewRedis(t)
	d.useRedis(redis.URL())
	postgres := d.useNewPostgres()
	return d, postgres, redis
}

// query returns the result of a statement, which a superuser runs.
func (d restoreDrill) query(server *servertest.Postgres, statement string) string {
	d.t.Helper()
	return d.run(`psql -Atc "` + statement + `" '` + server.URL() + `'`)
}

// archiveWAL applies the backup page's settings, and exports WAL_ARCHIVE.
func (d restoreDrill) archiveWAL(server *servertest.Postgres) {
	d.t.Helper()
	// The server may run as another user, who cannot enter the test's own directories.
	archive := filepath.Join(filepath.Dir(d.query(server, "SHOW data_directory")), "wal")
	e2e.RequireNoError(d.t, os.Mkdir(archive, 0o700))
	e2e.RequireNoError(d.t, os.Chmod(archive, 0o777))
	d.export("WAL_ARCHIVE", archive)
	for _, setting := range regexp.MustCompile(`(?m)^archive_\w+ = .*$`).FindAllString(e2e.ReadManualPage(d.t, backupPage), -1) {
		e2e.ExecSQL(d.t, server.URL(), "ALTER SYSTEM SET "+strings.ReplaceAll(setting, "/mnt/wal", archive))
	}
	e2e.RequireNoError(d.t, server.Restart())
}

// wantGapStart checks that the page's query returns a time in UTC between two others, in a session with another zone.
func (d restoreDrill) wantGapStart(earliest, latest time.Time) {
	d.t.Helper()
	d.export("PGTZ", "Asia/Tokyo")
	got, err := time.Parse(time.DateTime, d.run(markedCommands(d.t, e2e.RepoPath("docs", lostJournalPage), "gap")[0]))
	e2e.RequireNoError(d.t, err)
	if got.Before(earliest) || got.After(latest) {
		d.t.Errorf("the gap starts at %v, want a time from %v to %v", got, earliest, latest)
	}
}

func testPointInTimeRecovery(t *testing.T) {
	t.Parallel()
	d, postgres, redis := newPostgresDrill(t)
	d.archiveWAL(postgres)
	d.export("PATH", d.run("printenv PATH")+":"+filepath.Dir(servertest.Program(t, "pg_basebackup")))
	d.export("BASE_BACKUP", "base")
	d.follow(backupPage, "base-backup")
	backedUp := time.Now()

	var target time.Time
	d.runWithoutJournal(func() { target = time.Now() }, func() {
		lastFile := d.query(postgres, "SELECT pg_walfile_name(pg_switch_wal())")
		testkit.Eventually(t, "the WAL is archived", func() bool {
			return d.query(postgres, "SELECT last_archived_wal FROM pg_stat_archiver") >= lastFile
		})
		e2e.RequireNoError(t, redis.Flush()) // its journal and tombstones would prevent the duplicates

		d.export("PGDATA", "recovered")
		d.export("TARGET_TIME", target.Format("2006-01-02 15:04:05.000000-07:00"))
		prepare := d.findPastedBlock(restorePage, "recovery.signal")
		prepare.wantFailure("export BASE_BACKUP=policies", "backup_label")
		prepare.wantFailure("export WAL_ARCHIVE=policies", "*.backup")
		prepare.wantSuccess("")
		prepare.wantFailure("", "exists")

		e2e.RequireNoError(t, postgres.RestoreFrom(filepath.Join(d.dir, "recovered")))
		testkit.Eventually(t, "the recovery has ended", func() bool { return d.query(postgres, "SELECT pg_is_in_recovery()") == "f" })
		d.follow(restorePage, "finish-recovery", "start")
		d.wantGapStart(backedUp, target)
		if got := d.query(postgres, "SELECT setting FROM pg_file_settings WHERE name = 'recovery_target_time'"); got != "" {
			t.Errorf("a new standby would inherit the recovery target %s", got)
		}
	})
}

func testFailoverToLaggingStandby(t *testing.T) {
	t.Parallel()
	d, primary, redis := newPostgresDrill(t)
	standby := e2e.StartStandby(t, primary, "async")
	d.export("STANDBY_URL", standby.URL())
	d.findPastedBlock(restorePage, "pg_promote").wantFailure("", "still connected")
	d.findPastedBlock(restorePage, "still recovering").wantFailure("NOTIFIER_ADMIN_URL=$STANDBY_URL", "still recovering")
	connected := time.Now()

	var disconnected time.Time
	stopReplication := func() {
		position := d.query(primary, "SELECT pg_current_wal_flush_lsn()")
		testkit.Eventually(t, "the standby has caught up", func() bool {
			return d.query(standby, "SELECT pg_last_wal_replay_lsn() >= '"+position+"'") == "t"
		})
		e2e.RequireNoError(t, standby.Kill())
		disconnected = time.Now()
	}
	d.runWithoutJournal(stopReplication, func() {
		e2e.RequireNoError(t, primary.Kill())
		e2e.RequireNoError(t, redis.Flush())
		e2e.RequireNoError(t, standby.Restart())
		d.usePostgresHosts(standby.Addr())
		d.follow(restorePage, "promote", "start")
		d.wantGapStart(connected, disconnected)
	})
}

// The remaining WAL removes a row that any query on the standby could still see, so a query that waited for the promotion
// would block it.
func TestRestorePage_PromotesStandbyWithUnreplayedWAL(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	primary := servertest.NewPostgres(t)
	standby := e2e.StartStandby(t, primary, "sync")
	e2e.ExecSQL(t, standby.URL(), "SELECT pg_wal_replay_pause()")
	e2e.ExecSQL(t, primary.URL(), "CREATE TABLE note AS SELECT 1 AS n", "UPDATE note SET n = 2", "VACUUM note", "UPDATE note SET n = 3")
	e2e.RequireNoError(t, primary.Kill())
	testkit.Eventually(t, "the standby is disconnected", func() bool {
		return e2e.QueryNumber(t, standby.URL(), "SELECT count(*) FROM pg_stat_wal_receiver WHERE status = 'streaming'") == 0
	})

	r := runbook{newHostTerminal(t)}
	r.export("STANDBY_URL", standby.URL())
	r.findPastedBlock(restorePage, "pg_promote").wantSuccess("")
	e2e.ExecSQL(t, standby.URL(), "DELETE FROM note")
}
