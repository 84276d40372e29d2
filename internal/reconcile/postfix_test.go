package reconcile

import (
	"fmt"
	"slices"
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

// postfixLog builds a log from events such as "A=key A:deferred A>B". These mean that email A is queued with the
// Message-ID key, gets the status deferred, and is requeued as B. An event such as "-1m" sets the time relative to noon.
func postfixLog(events string) string {
	var log strings.Builder
	at := noon
	write := func(queueID, text string) {
		fmt.Fprintf(&log, "%s mx postfix/qmgr[1]: %s: %s\n", at.Format(time.RFC3339), queueID, text)
	}
	for event := range strings.FieldsSeq(events) {
		if offset, err := time.ParseDuration(event); err == nil {
			at = noon.Add(offset)
			continue
		}
		queueID, value := event[:1], event[2:]
		switch event[1] {
		case '=':
			write(queueID, "message-id=<"+value+"@example.com>")
		case '>':
			write(value, "uid=101 from=<shop@example.com> orig_id="+queueID)
		case ':':
			write(queueID, "to=<ann@example.com>, status="+value)
			if value != "deferred" {
				write(queueID, "removed")
			}
		}
	}
	return log.String()
}

func TestRun_PostfixReusesAndChangesQueueIDs(t *testing.T) {
	once := Comparison{Messages: 1}
	twice := Comparison{Messages: 2, Duplicates: 1}
	for name, tt := range map[string]struct {
		events string
		want   Comparison
	}{
		"queue ID reused":                    {"A=key A:sent 1m A=other A:sent", once},
		"queue ID of an earlier bounce":      {"-1m A=other A:bounced 0s A=key A:sent", once},
		"queue ID of a duplicated email":     {"A=key A:sent 1m A=other A:sent B=other B:sent", once},
		"queue ID reused, and a second copy": {"A=key A:sent B=key B:sent 1m A=other A:sent", twice},
		"requeued":                           {"A=key A:deferred A>B B=key B:sent", once},
		"requeued twice":                     {"A=key A:deferred A>B B=key B:deferred B>C C=key C:sent", once},
		"requeued, then bounced":             {"A=key A:deferred A>B B=key B:bounced", Comparison{Messages: 1, Failed: 1}},
		"requeued during its delivery":       {"A=key A>B B=key A:sent B:sent", twice},
	} {
		for _, collapseID := range []string{"key", "thread"} {
			n := notification(notifier.OrderClaimFirst, "sent id=A")
			n.Deliveries[0].CollapseID = collapseID
			report := runWithLog(t, n, Options{}, providerlog.Format{}, postfixLog(tt.events))
			if got := *report.Rows[0].Provider; got != tt.want || report.ViolationCount != tt.want.Duplicates {
				t.Errorf("%s, collapse ID %s: got %+v, %v; want %+v", name, collapseID, got, report.Violations, tt.want)
			}
		}
	}
}

// Postfix can relay to a provider, whose log reports the bounces and has no Message-ID.
func TestWithoutOtherEmails_KeepsOtherFormats(t *testing.T) {
	records := []record{
		{Record: providerlog.Record{Message: "A", Copy: "key"}, format: providerlog.Postfix},
		{Record: providerlog.Record{Message: "A", Copy: "other"}, format: providerlog.Postfix},
		{Record: providerlog.Record{Message: "B", Failed: true}, format: "sendgrid"},
	}
	got := withoutOtherEmails(&notifier.DeliveryState{CollapseID: "key"}, records)
	if len(got) != 2 || !got[1].Failed {
		t.Errorf("got %+v, want the delivery's Postfix record and the bounce", got)
	}
}

// No attempt has the queue ID if only a receipt reported it, so nothing identifies the delivery's Message-ID.
func TestWithoutOtherEmails_KeepsRecordsWithoutKnownMessageID(t *testing.T) {
	records := []record{{Record: providerlog.Record{Message: "A", Copy: "custom"}, format: providerlog.Postfix}}
	if got := withoutOtherEmails(&notifier.DeliveryState{CollapseID: "key"}, records); len(got) != 1 {
		t.Errorf("got %+v, want the record kept", got)
	}
}

func TestSettle_ListsEmailsThatPostfixHasNotStarted(t *testing.T) {
	const (
		received    = "smtpd[1]: A: client=app[127.0.0.1]\ncleanup[2]: A: message-id=<key@example.com>\n"
		interrupted = ": lost connection after DATA (400 bytes) from app[127.0.0.1]\n"
	)
	for name, tt := range map[string]struct {
		delivery, log string
		listed        bool
	}{
		"incoming queue":               {"pending paused", received, true},
		"hold queue":                   {"pending paused", received + "cleanup[2]: A: hold: header Subject: Hi; from=<shop@example.com>\n", true},
		"scheduled":                    {"pending", received, true},
		"held after a lost response":   {"pending lost paused", received, true},
		"other connection interrupted": {"pending paused", received + "smtpd[3]" + interrupted, true},
		"next email interrupted":       {"pending paused", received + "smtpd[1]: B: client=app[127.0.0.1]\nsmtpd[1]" + interrupted, true},
		"interrupted":                  {"pending paused", received + "smtpd[1]" + interrupted, false},
		"refused":                      {"pending paused", received + "cleanup[2]: A: milter-reject: END-OF-MESSAGE from app[127.0.0.1]: 4.7.1 try later\n", false},
		"deleted from the queue":       {"pending paused", received + "postsuper[4]: A: removed\n", false},
		"started":                      {"pending paused", received + "qmgr[4]: A: from=<shop@example.com>, size=400, nrcpt=1 (queue active)\n", false},
		"another sender's email":       {"pending paused", strings.Replace(received, "<key@", "<other@", 1), false},
		"in flight":                    {"sending in_flight", received, false},
		"finished":                     {"sent id=A", received, false},
	} {
		n := notification(notifier.OrderClaimFirst, tt.delivery)
		n.Deliveries[0].Channel = notifier.ChannelEmail
		n.Deliveries[0].CollapseID = "key"
		var log strings.Builder
		for line := range strings.Lines(tt.log) {
			fmt.Fprintf(&log, "%s mx postfix/%s", noon.Format(time.RFC3339), line)
		}
		got := runOnLedger(t, &restoredLedger{singleLedger{n}}, Options{Settle: true}, providerlog.Format{}, log.String()).Log
		var want []Unconfirmed
		if tt.listed {
			want = []Unconfirmed{{deliveryID(0), "A"}}
		}
		if !slices.Equal(got.Unconfirmed, want) || (got.Resolved > 0) != (name == "started") {
			t.Errorf("%s: got %+v, want %v listed", name, got, want)
		}
	}
}
