package suppression

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/ledger/sqlite"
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
