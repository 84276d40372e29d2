package route

import (
	"testing"
	"time"

	"github.com/notifier/notifier"
)

func TestReceiptRetryTime_ExpiryInQuietHours(t *testing.T) {
	t.Parallel()
	at := func(hour int) time.Time { return time.Date(2027, 1, 9, hour, 0, 0, 0, time.UTC) }
	terms := notifier.Terms{ReceiptRetries: 10, Quiet: notifier.QuietHours{From: 22 * 60, To: 7 * 60, Zone: "UTC"}}
	if due, ok := receiptRetryTime(&terms, at(12), at(28), at(19)); !ok || !due.Equal(at(21)) {
		t.Errorf("got %v and %t, want a retry at 21:00", due, ok)
	}
}
