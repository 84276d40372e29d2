package sqlite

import (
	"bytes"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/action"
	"github.com/notifier/notifier/internal/storage/ledger"
)

func TestOpen_FilesArePrivate(t *testing.T) {
	t.Parallel()
	if runtime.GOOS == "windows" {
		return // Windows has no Unix file modes
	}
	dir := t.TempDir()
	l, err := Open(t.Context(), filepath.Join(dir, "notifier.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if _, err := l.Accept(t.Context(), []ledger.Intent{newIntent("k")}); err != nil {
		t.Fatal(err)
	}
	files, err := os.ReadDir(dir)
	if err != nil || len(files) < 4 { // database, WAL, WAL index and lock
		t.Fatalf("got %v, %v", files, err)
	}
	for _, f := range files {
		if i, err := f.Info(); err != nil || i.Mode().Perm() != 0o600 {
			t.Errorf("%s has mode %v, %v; want 0600", f.Name(), i.Mode(), err)
		}
	}
}

// The secret is unique to a ledger and survives restarts, so that unsubscribe links keep working.
func TestLinkSecret_IsTheLedgersOwn(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	secret := func(name string) []byte {
		l, err := Open(t.Context(), filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		return l.LinkSecret()
	}
	first, again, other := secret("a.db"), secret("a.db"), secret("b.db")
	if len(first) != 32 || !bytes.Equal(first, again) || bytes.Equal(first, other) {
		t.Errorf("got %x, opened again %x, in another ledger %x; want 32 bytes, the same, and others", first, again, other)
	}
}

func TestOpen_SpecialCharactersInPath(t *testing.T) {
	t.Parallel()
	l, err := Open(t.Context(), filepath.Join(t.TempDir(), "a b?c#d%20&mode=ro.db"))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := l.Accept(t.Context(), []ledger.Intent{newIntent("k")}); err != nil {
		t.Error(err)
	}
	if _, err := l.ByKey(t.Context(), "shop", "k"); err != nil {
		t.Error(err)
	}
	if err := l.Close(); err != nil {
		t.Error(err)
	}
}

func TestOpen_Refusals(t *testing.T) {
	t.Parallel()
	write := func(name, text string) func(t *testing.T, dir string) {
		return func(t *testing.T, dir string) {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, c := range []struct {
		name, file string
		prepare    func(t *testing.T, dir string)
		want       string
	}{
		{"no such folder", "missing/notifier.db", func(*testing.T, string) {}, "no such file"},
		{"a folder", "sub", func(t *testing.T, dir string) {
			if err := os.Mkdir(filepath.Join(dir, "sub"), 0o700); err != nil {
				t.Fatal(err)
			}
		}, "is a directory"},
		{"another kind of file", "notes.txt", write("notes.txt", strings.Repeat("not a ledger\n", 100)), "not a database"},
		{"a newer schema", "notifier.db", createNewerSchema, "upgrade notifier"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			c.prepare(t, dir)
			_, err := Open(t.Context(), filepath.Join(dir, c.file))
			if err == nil || !strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), filepath.Join(dir, c.file)) {
				t.Errorf("got %v, want the path and %q", err, c.want)
			}
		})
	}
}

func createNewerSchema(t *testing.T, dir string) {
	t.Helper()
	l, err := Open(t.Context(), filepath.Join(dir, "notifier.db"))
	if err != nil {
		t.Fatal(err)
	}
	err = l.writeAndWait(t.Context(), func(w *writer) error {
		_, err := w.exec("PRAGMA user_version = 99")
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
}

// A reopened ledger keeps its notifications, idempotency keys and lookup rows.
func TestOpen_Again(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "notifier.db")
	var seen []notifier.ID
	for _, key := range []string{"a", "b", "c"} {
		l, err := Open(t.Context(), path)
		if err != nil {
			t.Fatal(err)
		}
		s, err := l.Accept(t.Context(), []ledger.Intent{newIntent(key), newIntent("a")})
		if err != nil {
			t.Fatal(err)
		}
		if !s[1].Replayed {
			t.Errorf("the key of the first run is new in the run of %q", key)
		}
		seen = append(seen, s[0].ID)
		for _, id := range seen {
			if _, err := l.Notification(t.Context(), "shop", id); err != nil {
				t.Errorf("after %q: %v: %v", key, id, err)
			}
		}
		for _, wrong := range append(l.Check(t.Context()), l.CheckQueueCounts(t.Context())...) {
			t.Errorf("check: %s", wrong)
		}
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// runAllTransitions runs every transition once, so that all their statements are prepared.
func runAllTransitions(t *testing.T, l *Ledger) {
	t.Helper()
	in := newIntent("k")
	in.Lease = ledger.FirstLease{Owner: "me", Count: 1}
	s, err := l.Accept(t.Context(), []ledger.Intent{in, in, newIntent("other")})
	requireNoError(t, err)
	leased, err := l.Lease(t.Context(), in.Deliveries[0].Lane, 1, "me")
	requireNoError(t, err)
	first, second := s[0].Leased[0].LeaseID(), leased[0].LeaseID()
	_, err = l.Renew(t.Context(), "me", []ledger.LeaseID{first})
	requireNoError(t, err)
	_, err = l.Permit(t.Context(), "me", []ledger.Permit{{LeaseID: first}})
	requireNoError(t, err)
	_, err = l.Return(t.Context(), "me", []ledger.Return{{LeaseID: first, Record: true}, {LeaseID: first}})
	requireNoError(t, err)
	_, err = l.Complete(t.Context(), "me", []ledger.Completion{{LeaseID: second, State: notifier.StateSent}, {LeaseID: second, State: notifier.StateSent}})
	requireNoError(t, err)
	_, err = l.CancelMany(t.Context(), "shop", []notifier.DeliveryID{first.ID, second.ID}, notifier.Cancellation{Reason: notifier.ReasonCaller})
	requireNoError(t, err)
	_, err = l.Sweep(t.Context(), 10, true)
	requireNoError(t, err)
	_, err = l.Expire(t.Context(), 10)
	requireNoError(t, err)
	requireNoError(t, l.AddEvidenceMany(t.Context(), "me", []ledger.Evidence{{LeaseID: first}}))
	runOperatorActions(t, l)
}

// runOperatorActions resolves an unknown delivery, redrives a dead one and cancels the redrive.
func runOperatorActions(t *testing.T, l *Ledger) ledger.Redriven {
	t.Helper()
	dead := newIntent("dead")
	dead.Deliveries[0].Content = notifier.Content(`{}`)
	s, err := l.Accept(t.Context(), []ledger.Intent{dead, newIntent("unknown")})
	requireNoError(t, err)
	leased, err := l.Lease(t.Context(), newIntent("").Deliveries[0].Lane, 10, "me")
	requireNoError(t, err)
	for i := range leased {
		end := ledger.Completion{LeaseID: leased[i].LeaseID(), State: notifier.StateDead}
		if leased[i].ID.Notification == s[1].ID {
			end.State = notifier.StateUnknown
		}
		_, err := l.Complete(t.Context(), "me", []ledger.Completion{end})
		requireNoError(t, err)
	}
	by := notifier.Cancellation{Reason: notifier.ReasonOperator, By: "ann"}
	_, err = action.Only(l.ResolveMany(t.Context(), "shop", []notifier.DeliveryID{{Notification: s[1].ID}}, notifier.Resolution{Force: true}))
	requireNoError(t, err)
	made, err := action.Only(l.RedriveMany(t.Context(), "shop", []notifier.DeliveryID{{Notification: s[0].ID}}, notifier.Redrive{}))
	requireNoError(t, err)
	_, err = l.CancelMany(t.Context(), "shop", []notifier.DeliveryID{made.ID}, by)
	requireNoError(t, err)
	return made
}

// A ledger whose schema predates resolve and redrive keeps its data when migrated, and then supports both.
func TestOpen_MigratesOperatorActions(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "notifier.db")
	l, err := Open(t.Context(), path)
	requireNoError(t, err)
	stored, err := l.Accept(t.Context(), []ledger.Intent{newIntent("a"), newIntent("b")})
	requireNoError(t, err)
	before, err := l.Notification(t.Context(), "shop", stored[0].ID)
	requireNoError(t, err)
	requireNoError(t, l.writeAndWait(t.Context(), func(w *writer) error {
		return w.execScript(undoLaterMigrations + `DROP INDEX outcome_state; DROP INDEX outcome_reason; DROP INDEX evidence_kind;
			DROP INDEX evidence_reason; DROP TABLE directory; DROP TABLE tally; DROP TABLE tally_added; ALTER TABLE delivery DROP redrive_of;
			ALTER TABLE evidence DROP person; ALTER TABLE evidence DROP why; PRAGMA user_version = 6`)
	}))
	requireNoError(t, l.Close())
	l, err = Open(t.Context(), path)
	requireNoError(t, err)
	after, err := l.Notification(t.Context(), "shop", stored[0].ID)
	requireNoError(t, err)
	if diff := cmp.Diff(before, after); diff != "" {
		t.Errorf("read after the migration (-before +after):\n%s", diff)
	}
	if made := runOperatorActions(t, l); made.ID.Ordinal != 1 {
		t.Errorf("got %+v, want the second delivery", made)
	}
	for _, wrong := range append(l.Check(t.Context()), l.CheckQueueCounts(t.Context())...) {
		t.Errorf("check: %s", wrong)
	}
	requireNoError(t, l.Close())
}

// No frequent statement scans a table. The sweep scans only the partial index of leased rows.
func TestStatements_NoneScansATable(t *testing.T) {
	t.Parallel()
	l := openTestLedger(t)
	runAllTransitions(t, l)
	plans := 0
	err := l.writeAndWait(t.Context(), func(w *writer) error {
		var texts []string
		for text := range w.stmts {
			texts = append(texts, text)
		}
		for _, text := range texts {
			err := w.queryWithNulls("EXPLAIN QUERY PLAN "+text, func(r row) {
				plans++
				if d := r.str(3); strings.HasPrefix(d, "SCAN") && !strings.Contains(d, "CONSTANT") && !strings.HasSuffix(d, "INDEX queue_open") {
					t.Errorf("%s\n%s", d, text)
				}
			})
			if err != nil {
				return err
			}
		}
		return nil
	})
	requireNoError(t, err)
	if plans < 20 {
		t.Errorf("only %d steps were looked at", plans)
	}
}

func requireNoError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// queryWithNulls runs a statement with NULL for all parameters.
func (w *writer) queryWithNulls(text string, each func(row)) error {
	count := 0
	for _, rest := range strings.Split(text, "?")[1:] {
		digits := rest[:len(rest)-len(strings.TrimLeft(rest, "0123456789"))]
		if n, err := strconv.Atoi(digits); err == nil {
			count = max(count, n)
		} else {
			count++
		}
	}
	args := make([]any, count)
	return w.forEachRow(text, func(r row) error {
		each(r)
		return nil
	}, args...)
}

// undoLaterMigrations reverts the migrations that cannot be applied twice.
const undoLaterMigrations = undoFormat + `DROP INDEX pause_approved; ALTER TABLE pause DROP first_expiry; ALTER TABLE pause DROP declined; `

// undoFormat reverts 0024_format.sql.
const undoFormat = `
	DROP TABLE journal_state; DROP TABLE unjournaled; DROP TABLE lost_record; ALTER TABLE pause DROP report; ALTER TABLE pause DROP gap_start;
	DROP INDEX outcome_late; DROP INDEX evidence_late; DROP TABLE key_use;
	ALTER TABLE attempt RENAME ordinal TO ch; ALTER TABLE event RENAME ordinal TO ch; ALTER TABLE event_inbox RENAME ordinal TO ch;
	ALTER TABLE evidence RENAME ordinal TO ch; ALTER TABLE outcome RENAME ordinal TO ch; ALTER TABLE queue RENAME ordinal TO ch;
	ALTER TABLE receipt RENAME ordinal TO ch; ALTER TABLE unsubscription RENAME ordinal TO ch;
	ALTER TABLE notification RENAME send_order TO ord; ALTER TABLE outcome RENAME send_order TO ord;
	ALTER TABLE pause RENAME send_order TO ord; ALTER TABLE queue RENAME send_order TO ord;
	ALTER TABLE notification DROP label; ALTER TABLE outcome DROP cause; ALTER TABLE evidence DROP cause; ALTER TABLE evidence DROP expires_at;
	ALTER TABLE suppression DROP nid; ALTER TABLE suppression DROP ordinal; ALTER TABLE suppression DROP account;
	ALTER TABLE suppression DROP sender; ALTER TABLE suppression DROP list; ALTER TABLE suppression DROP topic;
	ALTER TABLE suppression DROP refusal; ALTER TABLE suppression DROP spares_codes;
	DROP INDEX delivery_dictionary; ALTER TABLE delivery DROP dictionary; DROP TABLE dictionary;
	ALTER TABLE entity DROP replaced; DROP TABLE consent; DROP TABLE type_name; DROP TABLE type_rename; DROP TABLE account_sender; `
