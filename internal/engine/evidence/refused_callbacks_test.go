package evidence

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/engine/names"
	"github.com/notifier/notifier/internal/engine/stats"
	"github.com/notifier/notifier/internal/engine/suppression"
	"github.com/notifier/notifier/internal/storage/sqlite"
)

func TestReceive_RefusedCallbacks(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := enginetest.New(t, sqlite.Open)
		key := account.KeyOf(f.Lane)
		provider := &fakeProvider{rejection: &notifier.Error{Code: notifier.CodeUnauthenticated}}
		suppressions, err := suppression.New(f.Ledger, f.Accounts, names.New(f.Ledger, f.Rules, f.Log), nil, f.Log)
		enginetest.Must(t, err)
		s := NewReceipts(f.Ledger, providerMap{key: provider}.get, suppressions, stats.New(f.Ledger, enginetest.Owner, true, f.Log), nil, f.Log)
		s.Accounts = f.Accounts
		post := func(url, body string) {
			if err := s.Receive(t.Context(), "sms.main", url, nil, []byte(body)); (err == nil) != (provider.rejection == nil) {
				t.Fatalf("got the error %v, want %v", err, provider.rejection)
			}
		}
		want := func(step string, want bool) {
			t.Helper()
			if got := f.Accounts()[key].Alarms.Callbacks.Refused(time.Now()); got != want {
				t.Errorf("%s: got the alarm %t, want %t", step, got, want)
			}
		}
		var old []notifier.DeliveryID
		for i := range 5 {
			old = append(old, f.Unknown(fmt.Sprint("old", i)).ID)
		}
		time.Sleep(recentDelivery)
		for _, id := range old {
			post("/", "dlv_")
			post("/?delivery="+id.String(), "")
			id.Ordinal++
			post("/?delivery="+id.String(), "")
		}
		want("no, old and unknown deliveries", false)

		other := account.Key{Channel: key.Channel, Name: "other"}
		f.Accounts()[other] = account.New(account.Config{MaxInFlight: 1})
		for i := range 5 {
			s.recordRefusal(t.Context(), other, f.Unknown(fmt.Sprint("foreign", i)).ID.String(), nil)
		}
		if f.Accounts()[other].Alarms.Callbacks.Refused(time.Now()) {
			t.Error("got an alarm for another account's deliveries")
		}

		for i := range 4 {
			url := "/?delivery=" + f.Unknown(fmt.Sprint("new", i)).ID.String()
			post(url, "")
			post(url, "")
		}
		want("four deliveries", false)
		fifth := f.Unknown("fifth").ID
		body := fmt.Sprintf(`{"delivery": %q}`, fifth)
		post("/", body)
		want("five deliveries", true)

		time.Sleep(time.Hour)
		want("an idle hour", false)
		post("/", body)
		want("another refusal", true)

		provider.rejection = nil
		provider.receipt = notifier.Receipt{Delivery: fifth, State: notifier.StateDelivered}
		post("/", body)
		want("an accepted callback", false)
	})
}
