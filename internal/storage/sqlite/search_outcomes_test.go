package sqlite

import (
	"database/sql"
	"errors"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

func TestWindowStart_LimitsTheRows(t *testing.T) {
	t.Parallel()
	const older = 3
	l, err := Open(t.Context(), filepath.Join(t.TempDir(), "notifier.db"))
	requireNoError(t, err)
	t.Cleanup(func() { requireNoError(t, l.Close()) })
	intents := make([]ledger.Intent, older+outcomeWindow)
	for i := range intents {
		intents[i] = newIntent(fmt.Sprint(i))
		intents[i].Lease = ledger.FirstLease{Owner: "me", Count: 1}
	}
	stored, err := l.Accept(t.Context(), intents)
	requireNoError(t, err)
	var completions []ledger.Completion
	for _, s := range stored {
		completions = append(completions, ledger.Completion{LeaseID: s.Leased[0].LeaseID(), State: notifier.StateRejected})
	}
	_, err = l.Complete(t.Context(), "me", completions)
	requireNoError(t, err)

	tx, err := l.reads.BeginTx(t.Context(), &sql.TxOptions{ReadOnly: true})
	requireNoError(t, err)
	k := &searchReader{tx: tx}
	got, err := k.WindowStart(t.Context(), notifier.ID{}, ledger.Lowest(time.Now().Add(time.Hour).UnixMilli()))
	requireNoError(t, errors.Join(err, tx.Rollback()))
	if want := stored[older-1].ID; got != want {
		t.Errorf("the window starts at %v, want %v", got, want)
	}
}
