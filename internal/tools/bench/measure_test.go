package bench

import (
	"strings"
	"testing"
)

func TestCounters(t *testing.T) {
	t.Parallel()
	var c counters
	for line := range strings.Lines(`# HELP notifier_finished_total Deliveries that ended.
notifier_finished_total{channel="apns",reason="",state="sent",type="a"} 3
notifier_finished_total{channel="email",reason="",state="sent",type="a"} 2e+00
notifier_finished_total{channel="apns",reason="refused",state="rejected",type="a"} 40
notifier_finished_total{channel="apns",reason="",state="sent",type="ab"} 500
notifier_ledger_commits_total 7
`) {
		if err := c.addLine(strings.TrimSpace(line), "a"); err != nil {
			t.Fatal(err)
		}
	}
	if want := (counters{sent: 5, commits: 7}); c != want {
		t.Errorf("got %+v, want %+v", c, want)
	}
	if err := c.addLine("notifier_ledger_commits_total many", "a"); err == nil {
		t.Error("a value that is no number was taken")
	}
}
