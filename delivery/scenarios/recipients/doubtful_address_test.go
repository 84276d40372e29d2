package recipients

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
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// An old list must shrink although automatic suppression has stopped, but a provider's incident must not empty it.
func TestInvalidation_ReasonAfterTheBrake(t *testing.T) {
	t.Parallel()
	const tokens = 60
	for deadEvery, want := range map[int]int{1: 10, 3: tokens / 3} {
		synctest.Test(t, func(t *testing.T) {
			w := deliverytest.NewWorld(t)
			w.Provider.Answer = func(context.Context, int, *channels.Call) channels.Result {
				if w.Provider.RequestCount()%deadEvery == 0 {
					return deliverytest.NewResult(notifier.OutcomeInvalidAddress, notifier.ReasonInvalidAddress)
				}
				return deliverytest.NewResult(notifier.OutcomeSent, notifier.ReasonNone)
			}
			invalid := 0
			for i := range tokens {
				if w.WaitEnded(w.Accept(deliverytest.NewRequest("alert", deliverytest.NumberedKey(i))).ID).Reason == notifier.ReasonInvalidAddress {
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
		deliverytest.RunPair(t, "until a person adds the cause "+string(cause), func(p *deliverytest.ProviderPair) {
			first := notifier.DeliveryID{Notification: p.Submit(deliverytest.PairMessage("text", "first"))}
			p.PostReceipt("sms.main", deliverytest.NewReceipt(first, notifier.StateRejected, notifier.ReasonInvalidAddress))
			sendEach(p, "", "text", "text_code")
			p.WantLog("first:main text_code:main")
			p.Suppress(notifier.Suppression{Address: notifier.Address{Value: phone}, Channel: notifier.ChannelSMS, Cause: cause, By: "ann"})
			sendEach(p, "next-", "text_code")
			p.WantLog("")
		}, func(_ *delivery.Config, policies map[string]string) { addTextTypes(policies) })
	}
}

// Failed receipts make an SMS account rejecting, but not an email account, whose provider may report only failures.
func TestRejecting_ByReceipts(t *testing.T) {
	t.Parallel()
	for account, typ := range map[string]string{"sms.main": "text", "email.main": "send_first"} {
		deliverytest.RunPair(t, account, func(p *deliverytest.ProviderPair) {
			report := func(n int, state notifier.State, reason notifier.Reason) (degraded bool) {
				req := deliverytest.PairMessage(typ, deliverytest.NumberedKey(n))
				req.To[notifier.ChannelSMS][0].Value = fmt.Sprintf("+155555501%02d", n)
				p.PostReceipt(account, deliverytest.NewReceipt(notifier.DeliveryID{Notification: p.Submit(req)}, state, reason))
				p.Sleep(time.Second)
				p.WantLog(deliverytest.NumberedKey(n) + ":main") // it never fails over
				return slices.Contains(p.ListDegraded(), "account:"+account)
			}
			for n := 1; n <= 11; n++ {
				if got, want := report(n, notifier.StateRejected, notifier.ReasonRefused), n >= 10 && typ == "text"; got != want {
					p.T.Errorf("after %d failures: got degraded %t, want %t", n, got, want)
				}
			}
			if report(12, notifier.StateDelivered, notifier.ReasonNone) {
				p.T.Error("still degraded after a confirmed delivery")
			}
		})
	}
}
