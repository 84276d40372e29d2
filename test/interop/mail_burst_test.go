//go:build interop

package interop

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
)

// One batch makes a node with no open connection start as many emails as its default concurrency allows. That exceeds
// Exim's listen queue and connection limit, both of 20.
func TestMailServer_Burst(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*mailServer, *service, ...string){
		"Postfix": (*mailServer).startPostfix,
		"Exim":    (*mailServer).startExim,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := newMailServer(t)
			s := startServiceFor(t, server, notifier.OrderClaimFirst)
			start(server, s)
			ids := s.submitEmailBatch(emailCount)
			testkit.Eventually(t, "every email arrives", func() bool {
				s.requireClosedBreaker()
				return len(server.inbox()) == emailCount
			})
			for _, id := range ids {
				checkBurstDelivery(t, s.awaitDelivery(id, notifier.State.Finished))
			}
			for id, copies := range server.inbox() {
				if len(copies) != 1 {
					t.Errorf("%s arrived %d times", id, len(copies))
				}
			}
		})
	}
}

// checkBurstDelivery allows only throttled attempts before the successful one. An unreachable attempt counts toward the
// circuit breaker, even if too few occur to open it.
func checkBurstDelivery(t *testing.T, d notifier.DeliveryState) {
	t.Helper()
	if d.State != notifier.StateSent || d.PossibleEffects != 1 {
		t.Errorf("got %+v, want it sent once", d)
	}
	for _, a := range d.Attempts {
		if a.Outcome != notifier.OutcomeSent.String() && a.Reason != notifier.ReasonThrottled {
			t.Errorf("got the attempt %+v, want sent or throttled", a)
		}
	}
}

// submitEmailBatch submits n emails in one request, and returns their IDs.
func (s *service) submitEmailBatch(n int) []notifier.ID {
	s.t.Helper()
	var requests []string
	for i := range n {
		user := fmt.Sprint("user", i)
		requests = append(requests, helloRequest(user, toInbox(user)))
	}
	body := `{"notifications": [` + strings.Join(requests, ",") + `]}`
	var batch struct{ Results []struct{ ID notifier.ID } }
	status := requestJSON(s.t, http.MethodPost, s.url+"/v1/batches", "application/json", body, &batch)
	if status != http.StatusOK || len(batch.Results) != n {
		s.t.Fatalf("got %d with %d results, want 200 with %d", status, len(batch.Results), n)
	}
	var ids []notifier.ID
	for _, r := range batch.Results {
		ids = append(ids, r.ID)
	}
	return ids
}

func (s *service) requireClosedBreaker() {
	s.t.Helper()
	resp, err := testkit.Client.Get(s.url + "/metrics")
	if err != nil {
		s.t.Fatal(err)
	}
	defer resp.Body.Close()
	metrics, err := io.ReadAll(resp.Body)
	if err != nil {
		s.t.Fatal(err)
	}
	const closed = `notifier_breaker_state{account="main",channel="email"} 0`
	if !strings.Contains(string(metrics), closed) {
		s.t.Fatalf("the circuit breaker is not closed: the metrics lack %s", closed)
	}
}
