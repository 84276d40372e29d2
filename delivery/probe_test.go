package delivery_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// probeWorld is a deliverytest.ReceiverWorld whose account's circuit breaker has been opened by the tenant "agency".
type probeWorld struct{ *deliverytest.ReceiverWorld }

// newProbeWorld returns a probeWorld in which the host "flaky" works, but has failed once.
func newProbeWorld(t *testing.T) probeWorld {
	t.Helper()
	urgent := strings.Replace(deliverytest.ManyRetriesPolicy, "apns", "webpush", 1) + "priority: high\n"
	w := probeWorld{deliverytest.NewReceiverWorld(t, 32, 5, deliverytest.WithPolicy("urgent", urgent))}
	w.SetResponse("flaky", &deliverytest.LostReply)
	w.WaitEnded(w.SendTo("digest", "flaky"))
	w.SetResponse("flaky", nil)
	w.sendToDeadHosts("agency", "digest", 4, 4)
	synctest.Wait()
	if len(w.ListDegraded()) == 0 {
		t.Fatal("the account's circuit breaker is closed")
	}
	return w
}

func (w probeWorld) sendToDeadHosts(tenant, typ string, hosts, messages int) {
	for i := range messages {
		host := fmt.Sprintf("%s-%s-%d", tenant, typ, i%hosts)
		w.SetResponse(host, &deliverytest.LostReply)
		w.Last++
		req := deliverytest.NewRequest(typ, deliverytest.NumberedKey(w.Last))
		req.Tenant = tenant
		req.To = map[notifier.Channel][]notifier.Address{notifier.ChannelWebPush: {{Value: "https://" + host + "/"}}}
		w.Accept(req)
	}
}

func (w probeWorld) awaitProbes(n int) {
	time.Sleep(time.Duration(n)*10*time.Second + time.Second)
}

func TestProbes_FindAWorkingHost(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		deadTenant, deadType string
		deadHosts, backlog   int
		typ, host            string
		probes               int
	}{
		"high priority":                   {"agency", "order", 25, 50, "urgent", "good", 2},
		"claim_first":                     {"agency", "order", 25, 50, "digest", "good", 2},
		"300 untried hosts":               {"agency", "order", 300, 300, "urgent", "good", 2},
		"failed once, 300 untried hosts":  {"agency", "order", 300, 300, "urgent", "flaky", 2},
		"failed once, only claim_first":   {"agency", "digest", 50, 50, "digest", "flaky", 2},
		"another type of the same tenant": {"default", "order", 25, 50, "urgent", "good", 2},
		"behind its own tenant's backlog": {"default", "order", 2, 100, "order", "good", 5},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w := newProbeWorld(t)
				w.sendToDeadHosts(tc.deadTenant, tc.deadType, tc.deadHosts, tc.backlog)
				id := w.SendTo(tc.typ, tc.host)
				w.awaitProbes(tc.probes)
				if d := w.ReadStored(id); d.State != notifier.StateSent {
					t.Errorf("the message is %s after %d probes, want sent", d.State, tc.probes)
				}
			})
		})
	}
}

// If all hosts are down and send_first messages are due, at most every second probe loses a claim_first message.
func TestProbes_LimitClaimFirstLosses(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const probes = 10
		w := newProbeWorld(t)
		w.sendToDeadHosts("agency", "order", 2, 2)
		for i := range probes {
			w.sendToDeadHosts(fmt.Sprint("shop", i), "digest", 1, 1)
		}
		before := w.Provider.RequestCount()
		w.awaitProbes(probes)
		calls := w.Provider.RequestCount() - before
		lost := calls - w.FinishedCalls("agency-order-0") - w.FinishedCalls("agency-order-1")
		if calls != probes || lost > probes/2 {
			t.Errorf("%d calls lost %d messages, want %d calls that lose at most half", calls, lost, probes)
		}
	})
}
