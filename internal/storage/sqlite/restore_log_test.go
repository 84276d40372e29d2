package sqlite

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/testkit"
)

func restoreWithLog(t *testing.T, main, wal []byte) error {
	t.Helper()
	_, err := Restore(t.Context(), filepath.Join(t.TempDir(), "notifier.db"), bytes.NewReader(main), bytes.NewReader(wal))
	return err
}

func TestRestore_StaleLog(t *testing.T) {
	t.Parallel()
	for name, write := range map[string]func(t *testing.T, l *Ledger, key string) error{
		"start": func(t *testing.T, l *Ledger, _ string) error { return l.Probe(t.Context()) },
		"notification": func(t *testing.T, l *Ledger, key string) error {
			_, err := l.Accept(t.Context(), []ledger.Intent{newIntent(key)})
			return err
		},
		"opt-out": func(t *testing.T, l *Ledger, key string) error {
			_, err := l.Suppress(t.Context(), notifier.Suppression{Tenant: "shop", Recipient: key, Cause: notifier.CauseUnsubscribe})
			return err
		},
		"pause": func(t *testing.T, l *Ledger, key string) error {
			_, err := l.Pause(t.Context(), notifier.Pause{Type: key})
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			path := testkit.LedgerFile(t, Open)
			l, err := Open(t.Context(), path)
			requireNoError(t, err)
			requireNoError(t, write(t, l, "first"))
			stale := readFile(t, path+"-wal")
			requireNoError(t, write(t, l, "second"))
			current := readFile(t, path+"-wal")
			requireNoError(t, l.Close())
			main := readFile(t, path)
			if err := restoreWithLog(t, main, stale); !errors.Is(err, errStaleLog) {
				t.Errorf("got %v, want %v", err, errStaleLog)
			}
			if err := restoreWithLog(t, main, current); err != nil {
				t.Errorf("with a log that was already copied to the file: %v", err)
			}
		})
	}
}

func TestRestore_AnotherLedgersLog(t *testing.T) {
	t.Parallel()
	path := testkit.LedgerFile(t, Open)
	c, err := openConn(path, "")
	requireNoError(t, err)
	defer c.close()
	requireNoError(t, c.execScript(`PRAGMA journal_mode = WAL`))
	_, err = loadOrCreateLedgerID(c, time.Now())
	requireNoError(t, err)
	if err := restoreWithLog(t, newLedgerFiles(t).main, readFile(t, path+"-wal")); !errors.Is(err, errStaleLog) {
		t.Errorf("got %v, want %v", err, errStaleLog)
	}
}

func TestRestore_LogThatDeletesEveryNotification(t *testing.T) {
	t.Parallel()
	path := testkit.LedgerFile(t, Open)
	l, err := Open(t.Context(), path)
	requireNoError(t, err)
	acceptAndMarkSent(t, l, newIntent("old"))
	requireNoError(t, l.Close())

	l, err = Open(t.Context(), path, WithClock(func() time.Time { return time.Now().Add(48 * time.Hour) }))
	requireNoError(t, err)
	defer l.Close()
	_, err = l.ExpireRecords(t.Context(), time.Hour)
	requireNoError(t, err)
	if newest, err := l.NewestAcceptedAt(t.Context()); err != nil || !newest.IsZero() {
		t.Fatalf("got a notification at %v, %v; want none", newest, err)
	}
	requireNoError(t, restoreWithLog(t, readFile(t, path), readFile(t, path+"-wal")))
}

// A snapshot can have any part of a checkpoint's writes in its main file.
func TestRestore_SnapshotDuringACheckpoint(t *testing.T) {
	t.Parallel()
	const pageSize = 4096
	path := testkit.LedgerFile(t, Open)
	l, err := Open(t.Context(), path)
	requireNoError(t, err)
	for i := range 30 {
		acceptAndMarkSent(t, l, newIntent(fmt.Sprint("k", i)))
	}
	before := readFile(t, path)
	wal := readFile(t, path+"-wal")
	requireNoError(t, l.Close())
	after := readFile(t, path)
	for copied := pageSize; copied < len(after); copied += testkit.Size(15, 1) * pageSize {
		torn := slices.Concat(after[:copied], before[min(copied, len(before)):])
		if err := restoreWithLog(t, torn, wal); err != nil {
			t.Errorf("after %d bytes of the checkpoint: %v", copied, err)
		}
	}
}
