package recipients

import (
	"slices"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// blockFirstHop has the providers throttle the account main and its backup, so that routes give up on their first hop
// without leasing it. The message that causes this goes to another person.
func blockFirstHop(p *deliverytest.ProviderPair) {
	p.Main.Set(deliverytest.Throttling(time.Hour))
	p.Backup.Set(deliverytest.Throttling(time.Hour))
	for _, key := range []string{"throttled-1", "throttled-2"} {
		req := deliverytest.PairMessage("alert", key)
		req.To[notifier.ChannelSMS][0].Value = "+15555550199"
		p.Submit(req)
	}
}

// wantFallback sends a message, and checks whether it arrives from the second hop.
func wantFallback(p *deliverytest.ProviderPair, typ, key string, want bool) {
	p.T.Helper()
	p.Submit(deliverytest.PairMessage(typ, key))
	p.Sleep(10 * time.Second)
	if got := slices.Contains(p.Requests(), deliverytest.PairRequest{Key: key, Account: "second", Arrived: true}); got != want {
		p.T.Errorf("%s: got sent %t, want %t; requests: %v", key, got, want, p.Requests())
	}
}

// No SMS to the person is stored when the reply arrives, so no suppression lists it yet.
func TestOptOut_FallbackDuringAnOutage(t *testing.T) {
	t.Parallel()
	informal := stopReply("1")
	informal.SparesCodes = true
	ambiguous := stopReply("1")
	ambiguous.BackupsOnly = true
	for _, tc := range []struct {
		name, account       string
		reply               notifier.Receipt
		codeSent, alertSent bool
	}{
		{name: "STOP to the first hop", account: "sms.main", reply: stopReply("1")},
		{name: "STOP to its standby", account: "sms.backup", reply: stopReply("1"), codeSent: true},
		{name: "informal reply", account: "sms.main", reply: informal, codeSent: true},
		{name: "ambiguous reply", account: "sms.main", reply: ambiguous, codeSent: true, alertSent: true},
	} {
		deliverytest.RunPair(t, tc.name, func(p *deliverytest.ProviderPair) {
			restartWithRoute(p, secondHopNumber)
			p.PostReceipt(tc.account, tc.reply)
			blockFirstHop(p)
			wantFallback(p, "login", "code", tc.codeSent)
			wantFallback(p, "alert", "alert", tc.alertSent)

			p.PostReceipt(tc.account, startReply("2"))
			wantFallback(p, "login", "code-after-start", true)
			wantFallback(p, "alert", "alert-after-start", true)
		})
	}
}

// Only the provider knows whether the STOP behind a refusal still stands, so a code continues along its route.
func TestOptOut_FallbackAfterARefusal(t *testing.T) {
	t.Parallel()
	deliverytest.RunPair(t, "without a reply", func(p *deliverytest.ProviderPair) {
		restartWithRoute(p, secondHopNumber)
		p.Main.Set(refusedAfterStop)
		wantFallback(p, "login", "code", true)
		wantFallback(p, "alert", "alert", false)
	})
}
