package features

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// wantRotation kills "backup -dir" at random, and runs it on a full disk. Each file that has a name must be complete.
func (o *adminShell) wantRotation(isComplete func(name string) bool) {
	const backup = "backup -dir backups -keep 2"
	o.want(0, "backed up", backup)
	first := o.list("backups")
	o.wantFullDiskFails("backup -dir backups -keep 1")
	if got := o.list("backups"); !slices.Equal(got, first) {
		o.t.Errorf("got %v after a full disk, want %v", got, first)
	}
	// An earlier name keeps the next run from waiting for a new second.
	e2e.RequireNoError(o.t, os.Rename(o.path("backups/"+first[0]), o.path("backups/notifier-2001-01-01T000000Z"+filepath.Ext(first[0]))))
	testkit.WriteFiles(o.t, o.dir, map[string]string{"backups/notifier-by-hand" + filepath.Ext(first[0]): "kept"})
	verified := map[string]bool{}
	check := func() {
		for _, name := range o.list("backups") {
			if strings.HasPrefix(name, "notifier-2") && !verified[name] && !isComplete("backups/"+name) {
				o.t.Errorf("%s is incomplete", name)
			}
			verified[name] = true
		}
	}
	if output, code := o.killUntilDone(backup, check); code != 0 {
		o.t.Fatal(output)
	}
	o.want(0, "deleted", backup)
	if check(); len(o.list("backups")) != 3 || o.list("backups")[2] != "notifier-by-hand"+filepath.Ext(first[0]) {
		o.t.Errorf("got %v, want two backups and the other file", o.list("backups"))
	}
}

func TestBackup_RotatesSQLite(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	o := newAdminShell(t)
	node := o.startNode()
	node.AwaitFinished(node.MustSendBatch(e2e.PushMessages(o.sim, 0, 100)))
	testkit.WriteFiles(t, o.dir, map[string]string{"trial/notifier.yaml": "ledger: sqlite:notifier.db\n"})
	o.wantRotation(func(name string) bool {
		_, code := o.runFor(testkit.Timeout, "", "restore -config trial/notifier.yaml "+name)
		return code == 0
	})
}

func TestBackup_RotatesPostgres(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	s := newPostgresSite(t, "CREATEROLE CREATEDB")
	s.setUp()
	s.wantRotation(func(name string) bool { return s.server.RestoreDump(s.server.Database(t), s.path(name)) == nil })

	s.wantAfter("unset NOTIFIER_OWNER_URL", 1, "set NOTIFIER_OWNER_URL", "backup copy.dump")
	s.wantAfter("PATH=/nonexistent", 1, "install postgresql-client-", "backup copy.dump")
	// This pg_dump records its arguments, and then loses the end of its output.
	testkit.WriteFiles(t, s.dir, map[string]string{"wrapper": "#!/bin/sh\necho \"$@\" >>arguments\n'" + servertest.Program(t, "pg_dump") +
		"' \"$@\" | cat >whole\nif [ $1 = --version ]; then cat whole; else head -c $(($(wc -c <whole) - 20)) whole; fi\n"})
	s.wantAfter("mkdir bin && cp wrapper bin/pg_dump && chmod +x bin/pg_dump && PATH=$PWD/bin:$PATH", 1, "pg_restore: error", "backup copy.dump")
	if got := s.read("arguments"); !strings.Contains(got, "notifier_owner@") || strings.Contains(got, passwordOf(s.ownerURL)) || s.read("copy.dump") != "" {
		t.Errorf("got the arguments %q, want no password, and no file for a truncated dump", got)
	}
}

// describeLedger lists the ledger's definitions, permissions and some rows.
func (s *postgresSite) describeLedger() (lines []string) {
	const list = `SELECT array_remove(array_agg(line ORDER BY line), NULL) FROM (
	SELECT concat_ws(' ', relname, relkind, relispartition, reloptions, CASE WHEN NOT relispartition THEN relacl END, relowner::regrole) FROM pg_class WHERE relnamespace = 'public'::regnamespace
	UNION ALL SELECT pg_get_functiondef(oid) FROM pg_proc WHERE pronamespace = 'public'::regnamespace
	UNION ALL SELECT pg_get_triggerdef(oid) FROM pg_trigger
	UNION ALL SELECT conname || pg_get_constraintdef(oid) FROM pg_constraint WHERE connamespace = 'public'::regnamespace AND contype <> 'n'
	UNION ALL SELECT sequencename || last_value FROM pg_sequences
	UNION ALL SELECT d::text FROM delivery d UNION ALL SELECT md5(o::text) FROM outcome o UNION ALL SELECT c::text FROM choice c) lines (line)`
	c, err := pgx.Connect(s.t.Context(), s.url("notifier"))
	e2e.RequireNoError(s.t, err)
	defer c.Close(s.t.Context())
	e2e.RequireNoError(s.t, c.QueryRow(s.t.Context(), list).Scan(&lines))
	return lines
}

// The ledger shares its schema with an application, and has rows that resemble the statements of a dump.
func TestRestore_LoadsAllOrNothing(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	forEachAdministrator(t, func(s *postgresSite) {
		s.setUp()
		s.want(0, "installed", "migrate -events")
		s.send(50)
		s.sql("notifier", `INSERT INTO choice VALUES ('\.'), ('SET transaction_timeout = 0;'), ('COPY a FROM stdin;')`, "UPDATE outcome SET provider_status = repeat('x', 70000)")
		want := s.describeLedger()
		s.sql("notifier", "CREATE TABLE \"Orders\" (id serial)", "CREATE VIEW report AS SELECT count(*) FROM pause", "CREATE EXTENSION pg_stat_statements",
			"CREATE SCHEMA shop CREATE TABLE outcome (id int)", "SELECT lo_create(0)")
		s.want(0, "backed up", "backup ledger.dump")
		s.want(1, "already has a ledger", "restore ledger.dump")

		s.sql("postgres", "ALTER DATABASE notifier RENAME TO before", "CREATE DATABASE notifier OWNER notifier_owner")
		s.wantAfter("pg_dump -Fc -f all.dump '"+s.url("before")+"'", 1, "such as public.Orders", "restore all.dump")
		dump := s.read("ledger.dump")
		testkit.WriteFiles(s.t, s.dir, map[string]string{"cut.dump": dump[:len(dump)-20]})
		s.want(1, "nothing was restored", "restore cut.dump")
		if n := s.count("notifier", "pg_class WHERE relnamespace = 'public'::regnamespace"); n != 0 {
			s.t.Fatalf("the failed restores left %d objects", n)
		}

		for _, restore := range []string{"restore ledger.dump", "setup-postgres -from ledger.dump"} {
			output, code := s.killUntilDone(restore, func() {
				isLoaded := s.count("postgres", "pg_database WHERE datname = 'notifier'") > 0 && s.count("notifier", "pg_class WHERE relname = 'meta'") > 0
				if isLoaded && s.count("notifier", "pause WHERE cause = 'ledger_rewound'") != 1 {
					s.t.Error("a killed restore left a ledger without a pause")
				}
			})
			if code != 0 && !strings.Contains(output, "already has a ledger") { // the last kill can follow the last commit
				s.t.Fatal(output)
			}
			if diff := cmp.Diff(want, s.describeLedger()); diff != "" || s.count("notifier", "pause WHERE cause = 'ledger_rewound'") != 1 {
				s.t.Errorf("%s: the ledger lacks its pause, or differs (-original +restored):\n%s", restore, diff)
			}
			s.sql("postgres", "DROP DATABASE notifier WITH (FORCE)")
		}
	})
}

func TestRestore_LoadsTheDumpsOfEarlierReleases(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	s := newPostgresSite(t, "CREATEROLE CREATEDB")
	dumps, err := filepath.Glob(e2e.RepoPath("test", "upgrade", "testdata", "*", "ledger.dump"))
	if err != nil || len(dumps) == 0 {
		t.Fatalf("got the dumps %v, %v", dumps, err)
	}
	for _, dump := range dumps {
		dump, err := filepath.Abs(dump)
		e2e.RequireNoError(t, err)
		s.want(0, "restored the database", "setup-postgres -from '"+dump+"'")
		if s.count("notifier", "delivery") == 0 || s.count("notifier", "pause WHERE placed_by = 'notifier restore'") != 1 {
			t.Errorf("%s: the ledger lacks its deliveries or its pause", dump)
		}
		s.sql("postgres", "DROP DATABASE notifier WITH (FORCE)")
	}
}
