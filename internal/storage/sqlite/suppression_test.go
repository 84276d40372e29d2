package sqlite

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// Earlier releases stored a token's suppression without normalizing its case. It still matches either case.
func TestSuppressed_TokenKeptInCapitals(t *testing.T) {
	t.Parallel()
	l := openTestLedger(t)
	small := strings.Repeat("0a", 32)
	capitals := strings.ToUpper(small)
	s, err := l.Suppress(t.Context(), notifier.Suppression{Tenant: "shop", Address: notifier.Address{Value: capitals}, Cause: notifier.CauseOperator})
	if err != nil {
		t.Fatal(err)
	}
	err = l.writeAndWait(t.Context(), func(w *writer) error {
		if _, err := w.exec(`UPDATE suppression SET subject = ?`, notifier.Child("shop", "address", capitals)); err != nil {
			return err
		}
		for _, token := range []string{small, capitals} {
			d := ledger.Leased{Delivery: notifier.Delivery{Tenant: "shop", Address: notifier.Address{Value: token}}}
			if err := w.markSuppressed(&d, ledger.AddressEntry("shop", token)); d.Suppressed != s.ID || err != nil {
				t.Errorf("%s: got %q, %v; want %s", token, d.Suppressed, err, s.ID)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	again, err := l.Suppress(t.Context(), notifier.Suppression{Tenant: "shop", Address: notifier.Address{Value: small}, Cause: notifier.CauseOperator})
	if err != nil || again.ID != s.ID {
		t.Errorf("placed again: got %s, %v; want the first, %s", again.ID, err, s.ID)
	}
	list, err := l.Suppressions(t.Context(), notifier.SuppressionFilter{Tenant: "shop", Address: small, Limit: 10})
	if err != nil || len(list) != 1 || list[0].ID != s.ID {
		t.Errorf("listed: got %+v, %v; want the one", list, err)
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
