package postgres_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// setReadOnly changes all sessions of a server. value is on or off.
func setReadOnly(t *testing.T, server *servertest.Postgres, value string) {
	t.Helper()
	c := connectDirectly(t, server.URL())
	execSQL(t, server.URL(), `ALTER SYSTEM SET default_transaction_read_only = `+value)
	execSQL(t, server.URL(), `SELECT pg_reload_conf()`)
	testkit.Eventually(t, "the setting applies", func() bool {
		var got string
		return c.QueryRow(t.Context(), `SHOW transaction_read_only`).Scan(&got) == nil && got == value
	})
}

// The former primary stays up, read-only, and keeps its connections open.
func TestSwitchover(t *testing.T) {
	t.Parallel()
	old := servertest.NewPostgres(t)
	next := servertest.NewPostgres(t)
	url := strings.Replace(createMigratedDatabase(t, old), old.Addr(), old.Addr()+","+next.Addr(), 1)
	url += "&target_session_attrs=primary"
	// One node finds the new primary by probing, and the other by replacing a lost connection.
	probing := openTestLedger(t, url+"&pool_max_conns=1")
	reconnecting := openTestLedger(t, url+"&pool_max_conns=1&application_name=reconnecting")
	probing.Trust(0)
	acceptOne(t, probing, "before")
	mark := wantKnownMark(t, probing, "")

	setReadOnly(t, old, "on")
	backup := t.TempDir()
	if err := errors.Join(old.BaseBackup(backup), next.RestoreFrom(backup)); err != nil {
		t.Fatal(err)
	}
	if err := probing.Probe(t.Context()); err == nil {
		t.Fatal("the probe succeeded without a writable server")
	}
	if _, err := probing.Pauses(t.Context()); err != nil {
		t.Fatalf("read without a writable server: %v", err)
	}

	setReadOnly(t, next, "off")
	moved := openTestLedger(t, url)
	mark = wantKnownMark(t, moved, mark)
	if _, err := moved.Pause(t.Context(), notifier.Pause{Type: "digest"}); err != nil {
		t.Fatal(err)
	}
	if _, known, err := probing.Mark(t.Context(), mark); err == nil {
		t.Errorf("the former primary returned known=%t for its successor's mark, want an error", known)
	}

	testkit.Eventually(t, "the probe succeeds", func() bool { return probing.Probe(t.Context()) == nil })
	if _, err := probing.Lease(t.Context(), busyLane, 1, "me"); err == nil {
		t.Error("leased before the check for lost commits")
	}

	// End only the older connection, which is the one for writes.
	execSQL(t, old.URL(), `SELECT pg_terminate_backend((SELECT pid FROM pg_stat_activity
		WHERE application_name = 'reconnecting' ORDER BY backend_start LIMIT 1))`)
	testkit.Eventually(t, "a write succeeds", func() bool {
		_, _, err := reconnecting.Mark(t.Context(), "")
		return err == nil
	})

	for name, l := range map[string]*postgres.Ledger{"probing": probing, "reconnecting": reconnecting} {
		if pauses, err := l.Pauses(t.Context()); err != nil || len(pauses) != 1 {
			t.Errorf("%s: got %v, %v, want the new primary's pause", name, pauses, err)
		}
		wantKnownMark(t, l, mark)
		acceptOne(t, l, name)
	}
}
