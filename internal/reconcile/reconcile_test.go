package reconcile

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/reconcile/providerlog"
)

var (
	noon   = time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)
	testID = notifier.NewID(noon, 0, [8]byte{})
)

func deliveryID(i int) notifier.DeliveryID {
	return notifier.DeliveryID{Notification: testID, Ordinal: uint16(i)}
}

// notification builds a notification from a list such as "unknown lost, sent redrive id=a".
// Each delivery is a state followed by its attempts and properties.
func notification(order notifier.Order, deliveries string) *notifier.Notification {
	n := &notifier.Notification{ID: testID, Type: "note", Order: order, AcceptedAt: noon}
	for i, spec := range strings.Split(deliveries, ",") {
		words := strings.Fields(spec)
		d := notifier.DeliveryState{ID: deliveryID(i), Account: "main", State: notifier.State(words[0])}
		attempt := func(outcome string, reason notifier.Reason, id string) {
			d.PossibleEffects++
			d.Attempts = append(d.Attempts, notifier.AttemptView{Account: d.Account, StartedAt: &noon, FinishedAt: &noon, Outcome: outcome, Reason: reason, ProviderID: id})
		}
		for _, word := range words[1:] {
			switch name, value, _ := strings.Cut(word, "="); name {
			case "id":
				attempt("sent", "", value)
			case "lost":
				attempt("unknown", notifier.ReasonTimeOut, "")
			case "in_flight":
				attempt("", "", "")
			case "hop":
				d.Hop = i + 1
			case "redrive":
				d.RedriveOf, d.Hop = deliveryID(i-1), n.Deliveries[i-1].Hop
			case "resolved":
				d.Acts = []notifier.ActView{{Act: notifier.ActNotSent}}
			case "bounced":
				d.Receipts = []notifier.ReceiptView{{State: notifier.StateRejected}}
			case "overdue":
				d.NextAttemptAt = &noon
			case "future":
				d.NextAttemptAt = new(time.Now().Add(time.Hour))
			case "held":
				d.Paused = true
			case "paused":
				d.Reason = notifier.ReasonPaused
				d.Paused = true
			case "paused_by_old_server":
				d.Reason = notifier.ReasonPaused
			case "expired":
				n.ExpiresAt = noon
			case "before_log":
				d.Attempts[0].StartedAt = new(noon.Add(-time.Minute))
			case "old":
				n.AcceptedAt = noon.AddDate(0, 0, -3)
			default:
				d.Reason = notifier.Reason(word)
			}
		}
		n.Deliveries = append(n.Deliveries, d)
	}
	return n
}

func TestRow_Add(t *testing.T) {
	for deliveries, want := range map[string]Row{
		"sent id, delivered id":                     {SentOnce: 2},
		"sent lost id":                              {PossiblyDuplicated: Counts{"time_out": 1}},
		"unknown lost lost, expired lost":           {PossiblyLost: 2, Unreached: 1},
		"unknown lost resolved, sent redrive id":    {NotSent: Counts{"resolved": 1}, PossiblyDuplicated: Counts{"operator": 1}},
		"suppressed hop lost, sent hop id":          {PossiblyLost: 1, PossiblyDuplicated: Counts{"fallback": 1}},
		"sent hop id, suppressed hop gave_up":       {SentOnce: 1, NotSent: Counts{"gave_up": 1}},
		"rejected id bounced refused, sent redrive": {SentOnce: 1, NotSent: Counts{"refused": 1}},
		"pending paused, pending overdue":           {Open: 1, Stuck: 1},
		"sending in_flight, pending lost":           {Open: 1, Stuck: 1},
		"pending breaker expired, pending redrive":  {Open: 1, Stuck: 1},
	} {
		got := NewRow("", "")
		got.Add(notification(notifier.OrderSendFirst, deliveries), noon.Add(time.Second))
		if diff := cmp.Diff(&want, got, cmpopts.EquateEmpty(), cmpopts.IgnoreFields(Row{}, "Notifications", "Deliveries", "States")); diff != "" {
			t.Errorf("%s (-want +got):\n%s", deliveries, diff)
		}
	}
}

type singleLedger struct{ n *notifier.Notification }

func (l singleLedger) Scan(_ context.Context, since, _ time.Time, visit func(*notifier.Notification) error) error {
	if l.n.AcceptedAt.Before(since) {
		return nil
	}
	return visit(l.n)
}

func (l singleLedger) Find(context.Context, notifier.ID) (*notifier.Notification, error) {
	return l.n, nil
}

func (l singleLedger) ResolveSent(_ context.Context, id notifier.DeliveryID) (bool, error) {
	return l.n.Deliveries[id.Ordinal].State.Finished(), nil
}

func runWithLog(t *testing.T, n *notifier.Notification, o Options, f providerlog.Format, text string) *Report {
	t.Helper()
	o.Settle = true
	return runOnLedger(t, singleLedger{n}, o, f, text)
}

func runOnLedger(t *testing.T, ledger Ledger, o Options, f providerlog.Format, text string) *Report {
	t.Helper()
	log, err := NewLog()
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	text = strings.NewReplacer("$0", deliveryID(0).String(), "$1", deliveryID(1).String(), "$2", deliveryID(2).String()).Replace(text)
	if err := log.Load(t.Context(), "log", strings.NewReader(text), &f); err != nil {
		t.Fatal(err)
	}
	o.Log, o.Since, o.Until = log, noon.Add(-time.Hour), noon.Add(time.Hour)
	report, err := Run(t.Context(), ledger, o)
	if err != nil {
		t.Fatal(err)
	}
	return report
}

func TestRun_ComparesWithTheLog(t *testing.T) {
	const claim, send = notifier.OrderClaimFirst, notifier.OrderSendFirst
	columns, err := providerlog.ParseColumns("time=at,delivery=ref,provider_id=id,status=status")
	if err != nil {
		t.Fatal(err)
	}
	for name, tc := range map[string]struct {
		order notifier.Order
		// log lists rows of "delivery,provider ID,status".
		deliveries, log string
		options         Options
		want            Comparison
		violations      []Kind
		resolved        int
		incomplete      bool
	}{
		"events of one message":  {order: claim, deliveries: "sent id=a", log: "$0,a, $0,a, ,<a>, $0,,", want: Comparison{Messages: 1}},
		"claim_first duplicate":  {order: claim, deliveries: "sent id=a", log: ",a, $0,b,", want: Comparison{Messages: 2, Duplicates: 1}, violations: []Kind{KindDuplicate}},
		"duplicate in ledger":    {order: claim, deliveries: "sent lost id=a", log: ",a,", want: Comparison{Messages: 1}, violations: []Kind{KindDuplicate}},
		"claim_first on 2 hops":  {order: claim, deliveries: "unknown hop lost, sent hop id=b", log: "$0,a, ,b,", want: Comparison{Messages: 2, Duplicates: 1, Unknown: 1, UnknownArrived: 1}, violations: []Kind{KindDuplicate}, resolved: 1},
		"requested duplicate":    {order: claim, deliveries: "unknown lost resolved, sent redrive id=b", log: "$0,a, $1,b,", want: Comparison{Messages: 2, Requested: 1, Unknown: 1, UnknownArrived: 1}},
		"discarded redrive":      {order: send, deliveries: "unknown lost before_log, sent redrive id=b, sent id=c", log: "$2,c,", want: Comparison{Messages: 1, Unchecked: 1, Unknown: 1}},
		"missing redrive":        {order: send, deliveries: "unknown lost, sent redrive id=b, sent id=c", log: "$2,c,", want: Comparison{Messages: 1, Missing: 1, Unknown: 1}, violations: []Kind{KindMissing}},
		"missing redrive by ID":  {order: send, deliveries: "unknown lost, sent redrive id=b, sent id=c", log: ",c,", want: Comparison{Messages: 1, Missing: 1, Unknown: 1}, violations: []Kind{KindMissing}},
		"missing hop redrive":    {order: send, deliveries: "sent hop id=a, rejected hop, sent redrive id=b", log: "$0,a,", want: Comparison{Messages: 1, Missing: 1}, violations: []Kind{KindMissing}},
		"explained duplicate":    {order: send, deliveries: "sent lost id=b", log: "$0,a, $0,b,", want: Comparison{Messages: 2, Duplicates: 1}},
		"cancelled but sent":     {order: send, deliveries: "cancelled", log: "$0,a,", want: Comparison{Messages: 1}, violations: []Kind{KindExcess}},
		"accepted earlier":       {order: send, deliveries: "sent old id=a, sent id=c", log: "$0,a, $0,b, $1,c,", want: Comparison{Messages: 3, Duplicates: 1}, violations: []Kind{KindExcess}},
		"missing":                {order: send, deliveries: "sent id=a", log: ",x,", want: Comparison{Missing: 1}, violations: []Kind{KindMissing}},
		"edge of the span":       {order: send, deliveries: "sent id=a", log: ",x,", options: Options{Slack: time.Second}, want: Comparison{Unchecked: 1}, incomplete: true},
		"no ID to match":         {order: send, deliveries: "sent id=a, sent id", log: ",a,", want: Comparison{Messages: 1, Unchecked: 1}},
		"empty log":              {order: send, deliveries: "sent id=a", want: Comparison{Unchecked: 1}, incomplete: true},
		"other account":          {order: send, deliveries: "sent id=a", log: ",x,", options: Options{Account: "backup"}},
		"misspelled account":     {order: send, deliveries: "sent id=a", log: ",a,", options: Options{Account: "mian"}, want: Comparison{Messages: 1}, incomplete: true},
		"unknown bounced":        {order: claim, deliveries: "unknown lost, unknown lost", log: "$0,a, ,a,bounced", want: Comparison{Messages: 1, Failed: 1, Unknown: 2}},
		"sent, then bounced":     {order: send, deliveries: "sent id=a", log: ",a, ,a,bounced", want: Comparison{Messages: 1, Failed: 1}},
		"one copy bounced":       {order: send, deliveries: "sent lost id=b", log: "$0,a,bounced $0,b,", want: Comparison{Messages: 2, Duplicates: 1}},
		"in flight":              {order: claim, deliveries: "sending in_flight", log: "$0,a,", options: Options{Exclusive: true}},
		"unmatched, explained":   {order: claim, deliveries: "unknown lost", log: ",x, ,x,", options: Options{Exclusive: true}, want: Comparison{Unknown: 1}},
		"unmatched, unexplained": {order: claim, deliveries: "unknown lost", log: ",x, ,y,", options: Options{Exclusive: true}, want: Comparison{Unknown: 1}, violations: []Kind{KindUnmatched, KindUnmatched}},
		"no such delivery":       {order: claim, deliveries: "unknown lost", log: "$1,x,", options: Options{Exclusive: true}, want: Comparison{Unknown: 1}, violations: []Kind{KindUnmatched}},
		"unreadable line":        {order: claim, deliveries: "sent id=a", log: "oops ,a,", want: Comparison{Messages: 1}, incomplete: true},
	} {
		t.Run(name, func(t *testing.T) {
			text := "at,ref,id,status\n"
			for row := range strings.FieldsSeq(tc.log) {
				text += fmt.Sprintf("%d,%s\n", noon.Unix(), row)
			}
			report := runWithLog(t, notification(tc.order, tc.deliveries), tc.options, providerlog.Format{Columns: columns}, text)
			var got Comparison
			if c := report.Rows[0].Provider; c != nil {
				got = *c
			}
			var kinds []Kind
			for _, v := range report.Violations {
				kinds = append(kinds, v.Kind)
			}
			if diff := cmp.Diff(tc.want, got) + cmp.Diff(tc.violations, kinds); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
			if err := report.CheckComplete(); report.Log.Resolved != tc.resolved || (err != nil) != tc.incomplete {
				t.Errorf("got %d resolved and error %v, want %d resolved and incomplete = %t", report.Log.Resolved, err, tc.resolved, tc.incomplete)
			}
		})
	}
}

func TestRun_CountsMailgunCopiesThatShareAnID(t *testing.T) {
	var text strings.Builder
	for _, event := range []string{`"1","event":"accepted"`, `"1","event":"accepted"`, `"2","event":"accepted"`, `"3","event":"delivered"`} {
		fmt.Fprintf(&text, `{"id":%s,"timestamp":%d,"user-variables":{"delivery":"$0"},"message":{"headers":{"message-id":"m"}}}`, event, noon.Unix())
	}
	report := runWithLog(t, notification(notifier.OrderSendFirst, "sent lost id"), Options{}, providerlog.Format{Name: "mailgun"}, text.String())
	if got := report.Rows[0].Provider.Messages; got != 2 {
		t.Errorf("got %d messages, want 2", got)
	}
}
