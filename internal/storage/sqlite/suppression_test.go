package sqlite

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// Earlier releases stored a token's suppression without normalizing its case. After the migration, it matches either case,
// and two spellings of one token leave one active suppression.
func TestMigrate_TokenKeptInCapitals(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "notifier.db")
	l, err := Open(t.Context(), path)
	requireNoError(t, err)
	alone, twice := strings.Repeat("0a", 32), strings.Repeat("0b", 32)
	suppress := func(token string) {
		s, err := l.Suppress(t.Context(), notifier.Suppression{Tenant: "shop", Address: notifier.Address{Value: token}, Cause: notifier.CauseOperator})
		requireNoError(t, err)
		requireNoError(t, l.writeAndWait(t.Context(), func(w *writer) error {
			_, err := w.exec(`UPDATE suppression SET subject = ? WHERE id = ?`, notifier.Child("shop", "address", token), s.ID)
			return err
		}))
	}
	suppress(strings.ToUpper(alone))
	suppress(strings.ToUpper(twice))
	suppress(twice)
	requireNoError(t, l.writeAndWait(t.Context(), func(w *writer) error {
		return w.execScript(undoFormat + `PRAGMA user_version = 23`)
	}))
	requireNoError(t, l.Close())

	l, err = Open(t.Context(), path)
	requireNoError(t, err)
	defer l.Close()
	for _, token := range []string{alone, strings.ToUpper(alone), twice} {
		list, err := l.Suppressions(t.Context(), notifier.SuppressionFilter{Tenant: "shop", Address: token, Limit: 10})
		if err != nil || len(list) != 1 {
			t.Errorf("%s: got %+v, %v; want one", token, list, err)
		}
	}
}

// The filter matches only names that were suppressed: before or after Open, or in a rolled-back transaction.
func TestSuppressionFilter(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "notifier.db")
	l, err := Open(t.Context(), path)
	requireNoError(t, err)
	place := func(s notifier.Suppression) {
		s.Tenant, s.Cause = "shop", notifier.CauseOperator
		_, err := l.Suppress(t.Context(), s)
		requireNoError(t, err)
	}
	place(notifier.Suppression{Recipient: "old"})
	place(notifier.Suppression{Address: notifier.Address{Value: "Old@Example.com"}})
	requireNoError(t, l.Close())

	l, err = Open(t.Context(), path)
	requireNoError(t, err)
	defer l.Close()
	place(notifier.Suppression{Recipient: "new"})
	place(notifier.Suppression{Address: notifier.Address{Value: "+1 (555) 555-0100"}})
	undone := errors.New("undone")
	err = l.writeAndWait(t.Context(), func(w *writer) error {
		_, err := w.insertSuppression(notifier.Suppression{Tenant: "shop", Recipient: "undone"})
		return errors.Join(err, undone)
	})
	if !errors.Is(err, undone) {
		t.Fatal(err)
	}
	requireNoError(t, l.writeAndWait(t.Context(), func(w *writer) error {
		<-w.suppressions.loaded
		for _, c := range []struct {
			name ledger.Entry
			none bool
		}{
			{ledger.RecipientEntry("shop", "old"), false},
			{ledger.AddressEntry("shop", "old@example.com"), false},
			{ledger.RecipientEntry("shop", "new"), false},
			{ledger.AddressEntry("shop", "+15555550100"), false},
			{ledger.RecipientEntry("shop", "undone"), false},
			{ledger.RecipientEntry("shop", "ann"), true},
			{ledger.RecipientEntry("other", "old"), true},
			{ledger.AddressEntry("shop", "old"), true},
		} {
			if got := w.suppressions.excludesAll(c.name); got != c.none {
				t.Errorf("%+v: got %v, want %v", c.name, got, c.none)
			}
		}
		return nil
	}))
}
