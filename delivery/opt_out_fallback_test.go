package delivery_test

import (
	"slices"
	"testing"
	"time"

	"github.com/notifier/notifier"
)

// blockFirstHop has the providers throttle the account main and its backup, so that routes give up on their first hop
// without leasing it. The message that causes this goes to another person.
func (p *providerPair) blockFirstHop() {
	p.main.set(throttling(time.Hour))
	p.backup.set(throttling(time.Hour))
	for _, key := range []string{"throttled-1", "throttled-2"} {
		req := pairMessage("alert", key)
		req.To[notifier.ChannelSMS][0].Value = "+15555550199"
		p.send(req)
	}
}

// wantFallback sends a message, and checks whether it arrives from the second hop.
func (p *providerPair) wantFallback(typ, key string, want bool) {
	p.t.Helper()
	p.send(pairMessage(typ, key))
	p.sleep(10 * time.Second)
	if got := slices.Contains(p.requests(), pairRequest{key, "second", true}); got != want {
		p.t.Errorf("%s: got sent %t, want %t; requests: %v", key, got, want, p.requests())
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
		runPair(t, tc.name, func(p *providerPair) {
			p.restartWithRoute(secondHopNumber)
			p.postReceipt(tc.account, tc.reply)
			p.blockFirstHop()
			p.wantFallback("login", "code", tc.codeSent)
			p.wantFallback("alert", "alert", tc.alertSent)

			p.postReceipt(tc.account, startReply("2"))
			p.wantFallback("login", "code-after-start", true)
			p.wantFallback("alert", "alert-after-start", true)
		})
	}
}

// Only the provider knows whether the STOP behind a refusal still stands, so a code continues along its route.
func TestOptOut_FallbackAfterARefusal(t *testing.T) {
	t.Parallel()
	runPair(t, "without a reply", func(p *providerPair) {
		p.restartWithRoute(secondHopNumber)
		p.main.set(refusedAfterStop)
		p.wantFallback("login", "code", true)
		p.wantFallback("alert", "alert", false)
	})
}
