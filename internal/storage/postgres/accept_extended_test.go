package postgres_test

import (
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// Each feature that the plain accept statement would drop selects the extended one on its own.
func TestAccept_ExtendedStatement(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		use    func(*ledger.Intent)
		stored string
	}{
		"attachments": {func(in *ledger.Intent) {
			in.Attachments = []notifier.Attachment{{Filename: "a.txt", Content: []byte("a")}}
			in.Deliveries[0].Terms.Attachments = true
		}, `notification WHERE attachment_data IS NOT NULL`},
		"entity version": {func(in *ledger.Intent) {
			in.Version = 7
			in.Deliveries[0].Terms.Versioned = true
		}, `entity WHERE version = 7`},
		"route": {func(in *ledger.Intent) { *in = routedIntents("routed", 1)[0] }, `route`},
		"quiet hours": {func(in *ledger.Intent) {
			const day = 24 * 60
			now := time.Now().UTC()
			minute := now.Hour()*60 + now.Minute()
			in.Deliveries[0].Terms.Quiet = notifier.QuietHours{From: (minute + day - 30) % day, To: (minute + 30) % day, Zone: "UTC"}
		}, `later WHERE reason = 'quiet_hours'`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			url := pooledDatabase(t)
			in := newIntents("k", 2, notifier.OrderSendFirst)
			tc.use(&in[1])
			if _, err := openTestLedger(t, url).Accept(t.Context(), in); err != nil {
				t.Fatal(err)
			}
			if rows := selectStrings(t, url, `SELECT nid::text FROM `+tc.stored); len(rows) != 1 {
				t.Errorf("got %d rows in %s, want 1", len(rows), tc.stored)
			}
		})
	}
}
