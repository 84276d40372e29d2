package reconcile

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/reconcile/providerlog"
)

// simulatorLog returns a log that spans noon and has n messages of the first delivery.
func simulatorLog(n int) string {
	line := func(at time.Duration, delivery string) string {
		return fmt.Sprintf(`{"time": %q, "delivery": %q, "took_effect": true}`+"\n", noon.Add(at).Format(time.RFC3339), delivery)
	}
	text := line(-2*time.Hour, "") + line(2*time.Hour, "")
	for i := range n {
		text += line(time.Duration(i)*time.Second, "$0")
	}
	return text
}

func TestRun_AfterFailover(t *testing.T) {
	const claim, send = notifier.OrderClaimFirst, notifier.OrderSendFirst
	for _, tc := range []struct {
		order notifier.Order
		// The delivery's last attempt used the backup. The log covers account and has this many messages.
		delivery, account string
		messages          int
		want              Comparison
		violation         string
	}{
		{claim, "sent id=a", "backup", 1, Comparison{Messages: 1}, ""},
		{claim, "sent id=a", "main", 0, Comparison{}, ""},
		{claim, "sent id=a", "main,backup", 1, Comparison{Messages: 1}, ""},
		{claim, "sent id=a", "backup", 0, Comparison{Missing: 1}, "account backup, but is not in"},
		{claim, "sent id=a", "", 0, Comparison{Missing: 1}, "account backup, but is not in"},
		{claim, "sent id=a", "main", 1, Comparison{Messages: 1, Duplicates: 1}, "also sent through account backup"},
		{claim, "sent id=a", "", 2, Comparison{Messages: 2, Duplicates: 1}, "2 provider messages"},
		{claim, "unknown lost", "main", 0, Comparison{}, ""},
		{claim, "unknown lost", "backup", 1, Comparison{Messages: 1, Unknown: 1, UnknownArrived: 1}, ""},
		{send, "sent lost id=a", "main", 0, Comparison{}, ""},
		{send, "sent lost id=a", "main", 1, Comparison{Messages: 1, Duplicates: 1}, ""},
		{send, "sent lost id=a", "backup", 2, Comparison{Messages: 2, Duplicates: 1}, "more than its attempts through account backup"},
		{send, "sent lost lost", "main", 0, Comparison{}, ""},
	} {
		n := notification(tc.order, tc.delivery)
		attempts := n.Deliveries[0].Attempts
		attempts[len(attempts)-1].Account = "backup"
		report := runWithLog(t, n, Options{Account: tc.account}, providerlog.Format{}, simulatorLog(tc.messages))
		got := fmt.Sprint(report.Violations)
		if *report.Rows[0].Provider != tc.want || !strings.Contains(got, tc.violation) || (tc.violation == "") != (report.ViolationCount == 0) {
			t.Errorf("%+v: got %+v and the violations %s", tc, *report.Rows[0].Provider, got)
		}
	}
}

// Logs of different formats are detected separately, and a message in each is a duplicate.
func TestRun_LogsOfTwoProviders(t *testing.T) {
	sid := "SM" + strings.Repeat("a", 32)
	log, err := NewLog()
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	var detected providerlog.Format
	for _, text := range []string{
		"sid,date_created\n" + sid + "," + noon.Format(time.RFC3339) + "\n",
		strings.ReplaceAll(simulatorLog(1), "$0", deliveryID(0).String()),
	} {
		if err := log.Load(t.Context(), "log", strings.NewReader(text), &detected); err != nil {
			t.Fatal(err)
		}
	}
	n := notification(notifier.OrderClaimFirst, "sent id="+sid)
	report, err := Run(t.Context(), singleLedger{n}, Options{Log: log, Since: noon.Add(-time.Hour), Until: noon.Add(time.Hour)})
	if err != nil || report.ViolationCount != 1 || report.Violations[0].Kind != KindDuplicate || report.CheckComplete() != nil {
		t.Errorf("got %+v, %v; want one duplicate", report, err)
	}
}
