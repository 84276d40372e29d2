package api

import (
	"context"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
)

// failingLinks cannot store an unsubscribe.
type failingLinks struct {
	Unsubscriber
	err error
}

func (l failingLinks) Unsubscribe(string, string) (notifier.Suppression, error) {
	return notifier.Suppression{}, l.err
}

func TestFailedRequests_AreCounted(t *testing.T) {
	t.Parallel()
	unavailable := &notifier.Error{Code: notifier.CodeLedgerUnavailable, Message: "retry"}
	s := newTestAPI(func(c *Config) {
		c.Receiver = &fakeReceiver{err: unavailable}
		c.Links = failingLinks{Unsubscriber: &fakeUnsubscriber{}, err: unavailable}
	})
	s.acceptErr = unavailable
	item := `{"key":"k",` + shipped[1:]
	s.doRequest("POST", "/v1/notifications", item)
	s.doRequest("POST", "/v1/batches", `{"notifications":[`+item+`,`+item+`]}`)
	s.doRequest("POST", "/v1/receipts/sms.main", "x")
	s.doRequest("POST", notifier.UnsubscribePath+"link", "")
	s.acceptPanic = "bug"
	s.doRequest("POST", "/v1/notifications", item)

	// A client error, a readiness probe and a cancelled read do not count.
	s.readyErr = unavailable
	s.readErr = context.Canceled
	s.doRequest("POST", "/v1/notifications", shipped)
	s.doRequest("GET", "/readyz", "")
	s.doRequest("GET", "/v1/notifications?key=k", "")

	got := s.countFailures(t)
	want := map[string]float64{
		"http ledger_unavailable": 1, "http internal": 1, "item ledger_unavailable": 2,
		"receipt ledger_unavailable": 1, "unsubscribe ledger_unavailable": 1,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("failed requests (-want +got):\n%s", diff)
	}
}

// countFailures returns the counts of failed requests, by source and error code.
func (s *testAPI) countFailures(t *testing.T) map[string]float64 {
	t.Helper()
	families, err := s.reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]float64{}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if n := m.GetCounter().GetValue(); n > 0 {
				got[m.GetLabel()[1].GetValue()+" "+m.GetLabel()[0].GetValue()] = n
			}
		}
	}
	return got
}
