package postgres_test

import (
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// Earlier releases stored a token's suppression without normalizing its case. Suppress and Complete
// both update that row instead of adding another.
func TestSuppress_TokenKeptInCapitals(t *testing.T) {
	t.Parallel()
	url := pooledDatabase(t)
	l := openTestLedger(t, url)
	small, day := strings.Repeat("0a", 32), time.Date(2026, 11, 1, 0, 0, 0, 0, time.UTC)
	capitals := strings.ToUpper(small)
	dead := func(token string, since time.Time) notifier.Suppression {
		return notifier.Suppression{Tenant: "shop", Address: notifier.Address{Value: token}, Channel: notifier.ChannelAPNs,
			Cause: notifier.CauseInvalidAddress, By: notifier.ByProvider, Since: since}
	}
	first, err := l.Suppress(t.Context(), dead(capitals, day))
	if err != nil {
		t.Fatal(err)
	}
	execSQL(t, url, `UPDATE suppression SET subject = '`+notifier.Child("shop", "address", capitals)+`'`)
	again, err := l.Suppress(t.Context(), dead(small, day.Add(time.Hour)))
	if err != nil || again.ID != first.ID || !again.Since.Equal(day.Add(time.Hour)) {
		t.Errorf("placed again: got %s since %v, %v; want %s, an hour later", again.ID, again.Since, err, first.ID)
	}
	if same, err := l.Suppress(t.Context(), dead(small, day)); err != nil || same.ID != first.ID {
		t.Errorf("placed again as of before: got %s, %v; want %s", same.ID, err, first.ID)
	}
	if _, err := l.Accept(t.Context(), newIntents("a", 1, notifier.OrderSendFirst)); err != nil {
		t.Fatal(err)
	}
	leased, err := l.Lease(t.Context(), busyLane, 1, "me")
	if err != nil || len(leased) != 1 {
		t.Fatalf("lease: got %d, %v", len(leased), err)
	}
	word := dead(small, day.Add(2*time.Hour))
	_, err = l.Complete(t.Context(), "me", []ledger.Completion{{LeaseID: leased[0].LeaseID(), State: notifier.StateRejected, Reason: notifier.ReasonInvalidAddress,
		Called: true, Attempt: ledger.Attempt{Outcome: notifier.OutcomeInvalidAddress, Reason: notifier.ReasonInvalidAddress}, Suppress: &word}})
	if err != nil {
		t.Fatal(err)
	}
	list, err := l.Suppressions(t.Context(), notifier.SuppressionFilter{Tenant: "shop", Address: small, Limit: 10})
	if err != nil || len(list) != 1 || list[0].ID != first.ID || !list[0].Since.Equal(word.Since) {
		t.Errorf("listed: got %+v, %v; want the first alone, since %v", list, err, word.Since)
	}
}
