package reconcile

import (
	"fmt"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/reconcile/providerlog"
)

func TestRun_SettlesNoFailedSMS(t *testing.T) {
	columns, err := providerlog.ParseColumns("time=at,delivery=ref,status=status")
	if err != nil {
		t.Fatal(err)
	}
	for statuses, want := range map[string]int{
		"undeliverable":    0,
		"not_delivered":    0,
		"UNDELIV":          0,
		"accepted REJECTD": 0,
		"DELIVRD":          1,
		"error delivered":  1,
	} {
		rows := []string{"at,ref,status"}
		for status := range strings.FieldsSeq(statuses) {
			rows = append(rows, fmt.Sprintf("%d,$0,%s", noon.Unix(), status))
		}
		n := notification(notifier.OrderClaimFirst, "unknown lost")
		report := runWithLog(t, n, Options{}, providerlog.Format{Columns: columns}, strings.Join(rows, "\n"))
		if report.Log.Resolved != want {
			t.Errorf("%s: got %d resolved, want %d", statuses, report.Log.Resolved, want)
		}
	}
}
