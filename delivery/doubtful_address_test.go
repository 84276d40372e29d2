package delivery_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
)

// An old list must shrink although automatic suppression has stopped, but a provider's incident must not empty it.
func TestInvalidation_ReasonAfterTheBrake(t *testing.T) {
	t.Parallel()
	const tokens = 60
	for deadEvery, want := range map[int]int{1: 10, 3: tokens / 3} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			w.provider.answer = func(context.Context, int, *channels.Call) channels.Result {
				if w.provider.requestCount()%deadEvery == 0 {
					return newResult(notifier.OutcomeInvalidAddress, notifier.ReasonInvalidAddress)
				}
				return newResult(notifier.OutcomeSent, notifier.ReasonNone)
			}
			invalid := 0
			for i := range tokens {
				if w.waitEnded(w.accept(newRequest("alert", numberedKey(i))).ID).Reason == notifier.ReasonInvalidAddress {
					invalid++
				}
			}
			if invalid != want {
				t.Errorf("one in %d tokens is dead: got %d invalid addresses, want %d", deadEvery, invalid, want)
			}
		})
	}
}

func TestInvalidNumber_StillGetsCodes(t *testing.T) {
	t.Parallel()
	for _, cause := range []notifier.SuppressionCause{notifier.CauseInvalidAddress, notifier.CauseOperator} {
		runPair(t, "until a person adds the cause "+string(cause), func(p *providerPair) {
			first := notifier.DeliveryID{Notification: p.send(pairMessage("text", "first"))}
			p.postReceipt("sms.main", newReceipt(first, notifier.StateRejected, notifier.ReasonInvalidAddress))
			p.sendEach("", "text", "text_code")
			p.wantLog("first:main text_code:main")
			p.suppress(notifier.Suppression{Address: notifier.Address{Value: phone}, Channel: notifier.ChannelSMS, Cause: cause, By: "ann"})
			p.sendEach("next-", "text_code")
			p.wantLog("")
		}, func(_ *delivery.Config, policies map[string]string) { addTextTypes(policies) })
	}
}

// Failed receipts make an SMS account rejecting, but not an email account, whose provider may report only failures.
func TestRejecting_ByReceipts(t *testing.T) {
	t.Parallel()
	for account, typ := range map[string]string{"sms.main": "text", "email.main": "send_first"} {
		runPair(t, account, func(p *providerPair) {
			report := func(n int, state notifier.State, reason notifier.Reason) (degraded bool) {
				req := pairMessage(typ, numberedKey(n))
				req.To[notifier.ChannelSMS][0].Value = fmt.Sprintf("+155555501%02d", n)
				p.postReceipt(account, newReceipt(notifier.DeliveryID{Notification: p.send(req)}, state, reason))
				p.sleep(time.Second)
				p.wantLog(numberedKey(n) + ":main") // it never fails over
				return slices.Contains(p.listDegraded(), "account:"+account)
			}
			for n := 1; n <= 11; n++ {
				if got, want := report(n, notifier.StateRejected, notifier.ReasonRefused), n >= 10 && typ == "text"; got != want {
					p.t.Errorf("after %d failures: got degraded %t, want %t", n, got, want)
				}
			}
			if report(12, notifier.StateDelivered, notifier.ReasonNone) {
				p.t.Error("still degraded after a confirmed delivery")
			}
		})
	}
}
