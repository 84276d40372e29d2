package crash

import (
	"fmt"
	"net/http"
	"slices"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// The server is killed right after each 202, and the next process must deliver the notification. Each round
// submits one message of each order, alternating which is last.
func TestDurable_KilledAfterEveryAnswer(t *testing.T) {
	t.Parallel()
	kills := e2e.ByScale(8, 100)
	sim := e2e.StartProviders(t)
	dir := e2e.WriteInstallation(t, sim, 0, map[string]string{
		"claim_first": e2e.QuickPolicy(notifier.OrderClaimFirst, 0),
		"send_first":  e2e.OutlastKills(e2e.QuickPolicy(notifier.OrderSendFirst, 0), kills),
	})
	s := e2e.NewServer(t, testkit.Binary(t), dir)
	s.Start()
	var ids []string
	permitted := map[string]bool{}
	for i := range kills {
		types := []string{"claim_first", "send_first"}
		if i%2 == 1 {
			slices.Reverse(types)
		}
		for j, typ := range types {
			m := e2e.Message{Key: fmt.Sprintf("key-%d-%d", i, j), Type: typ, Recipient: fmt.Sprintf("u_%d", i),
				To: e2e.AddressesFor(sim, []string{"apns", "webhook"}[i/2%2], 2*i+j), Data: map[string]string{"text": "hello"}}
			id, status, err := s.Post(m)
			if err != nil || status != http.StatusAccepted {
				t.Fatalf("message %d of round %d was answered %d, %v", j, i, status, err)
			}
			ids = append(ids, id)
		}
		s.Kill()
		for _, l := range e2e.ReadOpenLeases(t, s.LedgerPath()) {
			permitted[l.ID] = permitted[l.ID] || l.Permitted
		}
		s.Start()
		for _, id := range ids[2*i:] {
			if _, ok := s.GetNotification(id); !ok {
				t.Fatalf("after kill %d the notification %s is gone", i, id)
			}
		}
	}
	notes := s.AwaitFinished(ids)
	sent := map[notifier.Order]int{}
	for i := range notes {
		d := notes[i].Deliveries[0]
		switch {
		case d.State == notifier.StateSent:
			sent[notes[i].Order]++
		case notes[i].Order == notifier.OrderClaimFirst && d.State == notifier.StateUnknown && permitted[d.ID.String()]:
			// The kill came between the permit and the outcome, which is the only time that claim_first may lose a
			// message.
		default:
			t.Errorf("%s %s ended %s %s", notes[i].Order, d.ID, d.State, d.Reason)
		}
	}
	s.KillAndCheckInvariants(sim.Effects(), notes)
	t.Logf("%d kills; sent: %v; claim-first permits open at a kill: %d", kills, sent, kills-sent[notifier.OrderClaimFirst])
}
