package evidence

import (
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/engine/names"
	"github.com/notifier/notifier/internal/engine/stats"
	"github.com/notifier/notifier/internal/engine/suppression"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/sqlite"
)

func TestSaveReceipt_Parts(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		segments int
		// messageID is in the provider's response, and each receipt has the form PART:STATE.
		messageID, receipts string
		want                notifier.State
	}{
		"short message":          {1, "", "a:delivered", notifier.StateDelivered},
		"one of two parts":       {2, "", "a:delivered b:sent", notifier.StateSent},
		"repeated part":          {2, "", "a:delivered a:delivered", notifier.StateSent},
		"both parts":             {2, "", "b:delivered a:sent a:delivered", notifier.StateDelivered},
		"two of three parts":     {3, "", "a:delivered c:delivered", notifier.StateSent},
		"first part fails":       {2, "", "a:rejected b:delivered", notifier.StateRejected},
		"last part fails":        {2, "", "a:delivered b:rejected", notifier.StateRejected},
		"receipt without parts":  {2, "", ":delivered", notifier.StateDelivered},
		"provider sent only one": {2, "a", "a:delivered", notifier.StateDelivered},
		"repeat after the last":  {2, "", "a:delivered b:delivered a:delivered", notifier.StateDelivered},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := enginetest.New(t, sqlite.Open)
			id := sendSMS(t, f, tc.segments, tc.messageID)
			suppressions, err := suppression.New(f.Ledger, f.Accounts, names.New(f.Ledger, f.Rules, f.Log), nil, f.Log)
			enginetest.Must(t, err)
			s := NewReceipts(f.Ledger, providerMap{}.get, suppressions, stats.New(f.Ledger, enginetest.Owner, true, f.Log), nil, f.Log)
			for receipt := range strings.FieldsSeq(tc.receipts) {
				part, state, _ := strings.Cut(receipt, ":")
				r := notifier.Receipt{Channel: f.Lane.Channel, Account: f.Lane.Account, Delivery: id, State: notifier.State(state), Part: part}
				enginetest.Must(t, s.saveReceipt(t.Context(), &r))
			}
			if got := f.State(id).State; got != tc.want {
				t.Errorf("got %s, want %s", got, tc.want)
			}
		})
	}
}

// sendSMS stores a sent SMS.
func sendSMS(t *testing.T, f *enginetest.Fixture, segments int, messageID string) notifier.DeliveryID {
	t.Helper()
	_, err := f.Ledger.Accept(t.Context(), []ledger.Intent{{
		Tenant: enginetest.Tenant, Key: "k", Type: enginetest.Type, Recipient: "u_1", Order: notifier.OrderSendFirst,
		ExpiresAt: time.Now().Add(time.Hour), KeepFor: time.Hour,
		Deliveries: []notifier.Delivery{{
			Lane: f.Lane, Address: notifier.Address{Value: enginetest.Address}, Content: []byte("{}"), EffectKey: "k",
			Terms: notifier.Terms{Lease: time.Hour, Segments: segments},
		}},
	}})
	enginetest.Must(t, err)
	leased, err := f.Ledger.Lease(t.Context(), f.Lane, 1, enginetest.Owner)
	enginetest.Must(t, err)
	_, err = f.Ledger.Complete(t.Context(), enginetest.Owner, []ledger.Completion{{
		LeaseID: leased[0].LeaseID(), State: notifier.StateSent, Called: true,
		Attempt: ledger.Attempt{Outcome: notifier.OutcomeSent, ProviderID: messageID},
	}})
	enginetest.Must(t, err)
	return leased[0].ID
}
