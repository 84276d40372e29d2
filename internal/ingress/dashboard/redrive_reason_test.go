package dashboard_test

import (
	"net/http"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// confirmOriginalDuringRedrive redrives an unknown delivery during a pause, then
// records a late success for the original before resuming.
func confirmOriginalDuringRedrive(t *testing.T, s *reasonEnv, r *reasonRow) {
	node, project := s.startNode(t, servertest.NewRedis(t))
	n := s.send(t, node, r, message{})
	n.waitUntil(t, "the original has finished", hasEnded)
	deliveries := func() []notifier.DeliveryState {
		var got notifier.Notification
		node.callAPI(t, apiKey, http.MethodGet, "/v1/notifications/"+n.id, "", &got)
		return got.Deliveries
	}
	original := deliveries()[0]

	var pause notifier.Pause
	node.callAPI(t, apiKey, http.MethodPost, "/v1/pauses", `{"type": "`+string(r.reason)+`", "why": "a test"}`, &pause)
	node.callAPI(t, apiKey, http.MethodPost, "/v1/deliveries/"+original.ID.String()+"/redrive", `{"why": "a test"}`, &struct{}{})

	l, err := postgres.Open(t.Context(), project.Ledger)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	late := ledger.Evidence{
		LeaseID: ledger.LeaseID{ID: original.ID, Fence: original.Attempts[0].Fence},
		Kind:    ledger.EvidenceLate,
		Attempt: ledger.Attempt{Outcome: notifier.OutcomeSent},
	}
	if err := l.AddEvidenceMany(t.Context(), "stalled worker", []ledger.Evidence{late}); err != nil {
		t.Fatal(err)
	}

	node.callAPI(t, apiKey, http.MethodDelete, "/v1/pauses/"+pause.ID+"?why=a+test", "", &struct{}{})
	eventually(t, func() bool { return hasEnded(&deliveries()[1]) }, func() string { return "the redrive has finished" })
}
