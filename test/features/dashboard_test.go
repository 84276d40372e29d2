package features

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// Once all deliveries have finished, the dashboard's overview and "notifier reconcile" report the same figures.
func TestOverview_MatchesReconcile(t *testing.T) {
	t.Parallel()
	bin, sim := testkit.Binary(t), e2e.StartProviders(t)
	s := e2e.NewServer(t, bin, e2e.WriteInstallation(t, sim, 0, map[string]string{
		"once": e2e.QuickPolicy(notifier.OrderClaimFirst, 3), "retried": e2e.QuickPolicy(notifier.OrderSendFirst, 3)}))
	s.Start()
	for i, typ := range []string{"once", "retried"} {
		runMixedOutcomes(t, s, sim, typ, 100*i)
	}
	s.Stop() // flushes the counts
	s.Start()

	report, _ := e2e.RunReconcile(t, bin, s.URL(), "-slack", "0s")
	if len(report.Rows) != 2 {
		t.Fatalf("got %d reconciled types, want 2", len(report.Rows))
	}
	for _, timeRange := range []string{"15m", "24h", "7d"} {
		page := pageText(t, s.URL()+"/?range="+timeRange)
		for _, r := range report.Rows {
			const replays, rejected, keyConflicts = 2, 1, 1
			n, resolved := r.States, r.NotSent["resolved"]
			for _, want := range []string{
				fmt.Sprintln(r.Order, r.Notifications, n["sent"]+n["delivered"], n["rejected"]+n["expired"]+n["dead"]+resolved,
					n["suppressed"]+n["cancelled"], r.PossiblyDuplicated.Total(), r.PossiblyLost),
				fmt.Sprintln(r.Type, replays, rejected, keyConflicts, r.Deliveries, n["unknown"]-resolved, r.NotSent["capped"]),
			} {
				if want = strings.ReplaceAll(want, "\n", " "); !strings.Contains(page, want) {
					t.Errorf("range %s: the overview lacks the row %q:\n%s", timeRange, want, page)
				}
			}
			if r.PossiblyDuplicated.Total() == 0 || r.NotSent["capped"] == 0 || r.Order == notifier.OrderClaimFirst && r.PossiblyLost == 0 {
				t.Errorf("the run does not exercise every figure: %+v", r)
			}
		}
	}
}

// runMixedOutcomes causes lost responses, each kind of resolution, a rejection, capped
// deliveries, two replays and a key conflict.
func runMixedOutcomes(t *testing.T, s *e2e.Server, sim *simulate.Server, typ string, next int) {
	var m e2e.Message
	send := func(recipient string, faults ...simulate.Fault) notifier.Notification {
		sim.SetFaults(faults)
		next++
		m = e2e.MessageTo(sim, typ, "webhook", next)
		m.Recipient = typ + recipient
		return s.AwaitFinished([]string{s.MustSend(m, false)})[0]
	}
	for i, resolution := range []string{"", `"sent": true`, `"sent": false`, `"sent": false, "redrive": true`} {
		n := send(fmt.Sprint(i), simulate.Fault{Channel: "webhook", Kind: simulate.FaultDropReply, Times: 1})
		if n.State != notifier.StateUnknown || resolution == "" {
			continue
		}
		res, err := s.RequestJSON(http.MethodPost, "/v1/deliveries/"+n.Deliveries[0].ID.String()+"/resolve", `{"force": true, `+resolution+"}", &struct{}{})
		if err != nil || res.StatusCode >= http.StatusMultipleChoices {
			t.Fatalf("resolve: %v, %v", res, err)
		}
		s.AwaitFinished([]string{n.ID.String()})
	}
	send("rejected", simulate.Fault{Channel: "webhook", Kind: simulate.FaultDeadToken})
	for range 5 {
		send("capped")
	}
	s.MustSend(m, false)
	s.MustSend(m, false)
	m.Recipient = "someone else"
	_, _, _ = s.Post(m) // rejected, which the count of key conflicts verifies
}

// pageText returns a page without its tags.
func pageText(t *testing.T, url string) string {
	t.Helper()
	res, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	page, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	return regexp.MustCompile(`(<[^>]*>|\s)+`).ReplaceAllString(string(page), " ")
}
