package reconcile

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/reconcile/providerlog"
)

func TestRun_PostfixMatchesByMessageID(t *testing.T) {
	for _, tt := range []struct {
		deliveries, collapseID, queueIDs string
		want                             Comparison
	}{
		{"sent lost id=B", "key", "A B", Comparison{Messages: 2, Duplicates: 1}},
		{"sent lost id=B", "thread", "A B", Comparison{Messages: 2, Duplicates: 1}},
		{"unknown lost", "key", "A", Comparison{Messages: 1, Unknown: 1, UnknownArrived: 1}},
		{"unknown lost resolved, sent redrive id=B", "key", "B", Comparison{Messages: 1, Unknown: 1}},
		{"unknown lost resolved, sent redrive id=B", "key", "A B", Comparison{Messages: 2, Requested: 1, Unknown: 1, UnknownArrived: 1}},
	} {
		n := notification(notifier.OrderSendFirst, tt.deliveries)
		for i := range n.Deliveries {
			n.Deliveries[i].CollapseID = tt.collapseID
			n.Deliveries[i].Attempts[0].StartedAt = new(noon.Add(time.Duration(i) * time.Minute))
		}
		var log strings.Builder
		for id := range strings.FieldsSeq(tt.queueIDs) {
			fmt.Fprintf(&log, "%s mx postfix/cleanup[1]: %s: message-id=<key@example.com>\n%[1]s mx postfix/qmgr[2]: %s: from=<>\n", noon.Format(time.RFC3339), id)
		}
		report := runWithLog(t, n, Options{}, providerlog.Format{}, log.String())
		if got := report.Rows[0].Provider; *got != tt.want || report.Log.Unmatched+report.ViolationCount > 0 {
			t.Errorf("%s with %s: got %+v, %d unmatched, %v; want %+v", tt.deliveries, tt.queueIDs, got, report.Log.Unmatched, report.Violations, tt.want)
		}
	}
}
