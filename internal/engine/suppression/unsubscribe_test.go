package suppression

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/sqlite"
)

func TestUnsubscribe_LogsAFailedWrite(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := enginetest.New(t, sqlite.Open)
		d := &f.Lease("k").Delivery
		var log strings.Builder
		f.Log = slog.New(slog.NewTextHandler(&log, nil))
		f.Ledger = store.New(switchingLedger{f.Ledger.Database.(*sqlite.Ledger), time.Now().Add(store.RetryWindow + 9*time.Second)})
		m := newManager(t, f, "secret")
		token := m.links.encrypt(d)

		for _, failing := range []string{"invalid", token} {
			if _, err := m.Unsubscribe(failing, "one click"); err == nil {
				t.Errorf("token %s: got no error", failing)
			}
		}
		// The exact match proves that the log has neither the address nor the token.
		want := `ERROR msg="unsubscribe may not be stored" tenant=shop type=alert delivery=` + d.ID.String() + "\n"
		if _, got, _ := strings.Cut(log.String(), "level="); got != want {
			t.Errorf("got the log %q, want %q", got, want)
		}

		log.Reset()
		_, err := m.Unsubscribe(token, "one click") // waits for the end of the outage
		enginetest.Must(t, err)
		if strings.Contains(log.String(), "ERROR") {
			t.Errorf("a stored unsubscribe logged an error: %s", &log)
		}
	})
}

func TestUnsubscribe_LateWriteYieldsToALaterRemoval(t *testing.T) {
	t.Parallel()
	for clicksAgain, want := range map[bool]int{false: 0, true: 1} {
		synctest.Test(t, func(t *testing.T) {
			f := enginetest.New(t, sqlite.Open)
			other := newManager(t, f, "secret")
			token := other.links.encrypt(&f.Lease("k").Delivery)
			f.Ledger = store.New(switchingLedger{f.Ledger.Database.(*sqlite.Ledger), time.Now().Add(time.Minute)})
			cutOff := newManager(t, f, "secret")
			click := func() {
				if _, err := cutOff.Unsubscribe(token, "one click"); !store.IsUnavailable(err) {
					t.Errorf("got %v, want ledger_unavailable", err)
				}
			}
			click()
			s, err := other.Unsubscribe(token, "one click")
			enginetest.Must(t, err)
			_, err = other.Unsuppress(s.Tenant, s.ID, "ann", "resubscribed")
			enginetest.Must(t, err)
			if clicksAgain {
				click()
			}
			time.Sleep(time.Minute)
			enginetest.Must(t, cutOff.Unstored.Flush(t.Context(), enginetest.Address))
			if list, err := other.Suppressions(t.Context(), notifier.SuppressionFilter{Tenant: s.Tenant, Limit: 10}); len(list) != want || err != nil {
				t.Errorf("second click %t: got %v, %v; want %d suppressions", clicksAgain, list, err, want)
			}
		})
	}
}
