package evidence

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/sqlite"
)

// A bounce without a delivery ID matches a message that was sent recently, even if it was accepted long before.
func TestFindDelivery_Reminder(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := enginetest.New(t, sqlite.Open)
		receipts, l := newLookups(f, &fakeProvider{}).receipts, f.Lease("k")
		time.Sleep(2 * untaggedWindow)
		_, err := f.Ledger.Complete(t.Context(), enginetest.Owner, []ledger.Completion{{LeaseID: l.LeaseID(), State: notifier.StateSent, Called: true,
			Attempt: ledger.Attempt{Outcome: notifier.OutcomeSent, ProviderID: "m1"}}})
		enginetest.Must(t, err)
		for _, want := range []bool{true, false} {
			r := notifier.Receipt{Channel: f.Lane.Channel, Account: f.Lane.Account, Address: enginetest.Address, ProviderID: "m1", State: notifier.StateRejected}
			if found, err := receipts.findDelivery(t.Context(), &r); err != nil || found != want || found && r.Delivery != l.ID {
				t.Errorf("got %t, %v, %v; want %t", found, r.Delivery, err, want)
			}
			time.Sleep(untaggedWindow + time.Minute)
		}
	})
}
