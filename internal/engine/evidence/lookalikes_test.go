package evidence

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/sms"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/engine/stats"
	"github.com/notifier/notifier/internal/provider/adapter"
	"github.com/notifier/notifier/internal/provider/rotation"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/reach"
	"github.com/notifier/notifier/internal/storage/sqlite"
)

var _ adapter.ContentFinder = (*sms.Sender)(nil)

// twilioListing returns a Twilio account that lists identical messages with the given IDs, wrapped as the server does.
func twilioListing(t *testing.T, ids []string, created time.Time) channels.Channel {
	t.Helper()
	var messages []map[string]string
	for _, id := range ids {
		messages = append(messages, map[string]string{
			"sid": id, "to": enginetest.Address, "body": "hello", "status": "sent", "date_created": created.Format(time.RFC1123Z),
		})
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if err := json.NewEncoder(w).Encode(map[string][]map[string]string{"messages": messages}); err != nil {
			t.Error(err)
		}
	}))
	t.Cleanup(server.Close)
	sender, err := sms.New(sms.Config{
		AccountConfig: channels.AccountConfig{Endpoint: server.URL, AllowPrivate: true},
		Provider:      "twilio", AccountSID: "AC" + strings.Repeat("0", 32), AuthToken: strings.Repeat("0", 32), From: "+15005550006",
	})
	enginetest.Must(t, err)
	return rotation.Wrap(sender)
}

func TestLookup_IgnoresMessagesOfOtherDeliveries(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		resend bool
		listed []string
		// age is how long before the delivery's acceptance the listed messages were created.
		age  time.Duration
		want string
	}{
		"an identical notification":      {listed: []string{"SMother"}},
		"its own behind another":         {listed: []string{"SMother", "SMown"}, want: "SMown"},
		"its own, with clock skew":       {listed: []string{"SMown"}, age: 30 * time.Second, want: "SMown"},
		"a resend's original":            {resend: true, listed: []string{"SMother"}},
		"a resend's unrecorded original": {resend: true, listed: []string{"SMunrecorded"}, age: 5 * time.Second},
		"a resend's own":                 {resend: true, listed: []string{"SMown", "SMother"}, want: "SMown"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := enginetest.New(t, sqlite.Open)
			other := f.Lease("other")
			_, err := f.Ledger.Complete(t.Context(), enginetest.Owner, []ledger.Completion{{
				LeaseID: other.LeaseID(), State: notifier.StateSent, Called: true,
				Attempt: ledger.Attempt{StartedAt: time.Now(), Outcome: notifier.OutcomeSent, ProviderID: "SMother"},
			}})
			enginetest.Must(t, err)
			key := "k"
			if tc.resend {
				key = reach.ResendKey(other.ID, key)
			}
			l := f.Lease(key)
			l.Content = []byte(`{"text":"hello"}`)
			providers := providerMap{account.KeyOf(f.Lane): twilioListing(t, tc.listed, l.AcceptedAt.Add(-tc.age))}
			receipts := NewReceipts(f.Ledger, providers.get, nil, stats.New(f.Ledger, enginetest.Owner, true, f.Log), nil, f.Log)

			found, err := NewLookups(receipts, Schedule{}, enginetest.Owner).queryProviders(t.Context(), &l.Delivery, time.Minute)
			enginetest.Must(t, err)
			if found.ProviderID != tc.want || found.Sent != (tc.want != "") {
				t.Errorf("got %+v, want the message %q", found, tc.want)
			}
		})
	}
}
