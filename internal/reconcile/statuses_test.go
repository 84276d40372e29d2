package reconcile

import (
	"fmt"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/reconcile/providerlog"
)

func TestRun_SettlesOnlyAKnownSuccess(t *testing.T) {
	columns, err := providerlog.ParseColumns("time=at,delivery=ref,provider_id=id,status=status")
	if err != nil {
		t.Fatal(err)
	}
	for statuses, want := range map[string]int{
		"undeliverable":     0,
		"not_delivered":     0,
		"UNDELIV":           0,
		"accepted REJECTD":  0,
		"blocked":           0,
		"queued blocked":    0,
		"202 blocked":       0,
		"queued":            1,
		"DELIVRD":           1,
		"error delivered":   1,
		"delivered clicked": 1,
		"handset":           1,
		"error HANDSET":     1,
		"handset blocked":   0,
		"handset failed":    0,
	} {
		rows := []string{"at,ref,id,status"}
		for i, status := range strings.Fields(statuses) {
			rows = append(rows, fmt.Sprintf("%d,$0,m,%s", noon.Unix()+int64(i), status))
		}
		n := notification(notifier.OrderClaimFirst, "unknown lost")
		report := runWithLog(t, n, Options{}, providerlog.Format{Columns: columns, Arrived: []string{"Handset"}}, strings.Join(rows, "\n"))
		if arrived := report.Rows[0].Provider.UnknownArrived; report.Log.Resolved != want || arrived != want {
			t.Errorf("%s: got %d resolved and %d arrived, want %d", statuses, report.Log.Resolved, arrived, want)
		}
	}
}
