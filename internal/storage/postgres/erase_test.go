package postgres_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/ledgertest"
)

// Erasure finishes on a server that times out if one statement erases too many attachments.
func TestErasure_LimitsItsBatches(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	const slowServer = `CREATE FUNCTION time_out() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
			IF (SELECT count(attachments) FROM erased) > 2 THEN RAISE query_canceled; END IF;
			RETURN NULL;
		END $$;
		CREATE TRIGGER time_out AFTER UPDATE ON notification REFERENCING OLD TABLE AS erased EXECUTE FUNCTION time_out()`
	for _, c := range []struct {
		name            string
		bytes, timeouts int
		forget          bool
	}{
		{name: "retention of large files", bytes: 6 << 20},
		{name: "retention of small files", bytes: 1, timeouts: 10},
		{name: "forgetting large files", bytes: 6 << 20, forget: true},
		{name: "forgetting small files", bytes: 1, timeouts: 10, forget: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			url, clock := privateDatabase(t), ledgertest.NewClock()
			l, conn := openTestLedger(t, url, postgres.WithClock(clock.Now)), connectDirectly(t, url)
			var ids []notifier.ID
			for i := range 5 {
				ids = append(ids, sendAttachment(t, l, fmt.Sprint(i), c.bytes))
			}
			if _, err := conn.Exec(t.Context(), slowServer); err != nil {
				t.Fatal(err)
			}
			clock.Add(time.Hour)
			erase := func() (more bool, err error) {
				if c.forget {
					_, err = l.Erase(t.Context(), ids, "")
					return false, err
				}
				return l.ExpireContent(t.Context(), time.Minute)
			}
			timeouts := 0
			for more, err := erase(); more || err != nil; more, err = erase() {
				if err != nil {
					timeouts++
				}
				if timeouts > c.timeouts {
					t.Fatalf("got more than %d errors: %v", c.timeouts, err)
				}
			}
			var left int
			if err := conn.QueryRow(t.Context(), `SELECT count(attachment_data) FROM notification`).Scan(&left); err != nil || left > 0 {
				t.Errorf("got %d attachments, %v; want none", left, err)
			}
		})
	}
}

func sendAttachment(t *testing.T, l *postgres.Ledger, key string, bytes int) notifier.ID {
	t.Helper()
	stored, err := l.Accept(t.Context(), []ledger.Intent{{
		Tenant: "shop", Key: key, Type: "invoice", Recipient: "ann", Order: notifier.OrderSendFirst, KeepFor: time.Hour,
		Lease:       ledger.FirstLease{Owner: "me", Count: 1},
		Attachments: []notifier.Attachment{{Filename: "invoice.pdf", Content: make([]byte, bytes)}},
		Deliveries:  []notifier.Delivery{{EffectKey: key, Content: []byte(`{}`), Terms: notifier.Terms{Lease: time.Minute, Attachments: true}}},
	}})
	if err == nil {
		_, err = l.Complete(t.Context(), "me", []ledger.Completion{{LeaseID: stored[0].Leased[0].LeaseID(), State: notifier.StateSent}})
	}
	if err != nil {
		t.Fatal(err)
	}
	return stored[0].ID
}
