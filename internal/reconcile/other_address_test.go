package reconcile

import (
	"fmt"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/reconcile/providerlog"
)

func TestSettle_BounceOfAnotherAddress(t *testing.T) {
	// Each event is its kind, an address and a message ID. The delivery's own address is Owner's, and owner2 is redacted alike.
	for events, resolved := range map[string]int{
		"delivered:archive:a bounce:owner:a":            0,
		"delivered:owner:a bounce:archive:a":            1,
		"delivered:owner:a bounce:owner2:a":             1,
		"delivered:team:a bounce:member:a":              1,
		"bounce:archive:a delivered:ann:a":              1,
		"delivered:team:a bounce:member:":               1,
		"delivered:ann:a bounce:Ann:a":                  0,
		"delivered:ann:a bounce:ann:":                   0,
		"delivered:ann:a bounce:ann:a bounce:archive:a": 0,
		"processed:ann:a bounce:archive:a":              0,
		"delivered:ann:a bounce:ann:a delivered:ann:b":  1,
		"delivered:ann:a bounce:ann:a bounce:archive:b": 0,
	} {
		var log strings.Builder
		for event := range strings.FieldsSeq(events) {
			f := strings.Split(event, ":")
			fmt.Fprintf(&log, `[{"event": %q, "email": "%s@example.com", "sg_message_id": %q, "delivery": "$0", "timestamp": %d}]`+"\n", f[0], f[1], f[2], noon.Unix())
		}
		n := notification(notifier.OrderClaimFirst, "pending paused")
		n.Deliveries[0].Address = notifier.Redact("Owner@example.com")
		ledger := &restoredLedger{singleLedger{n}}
		report := runOnLedger(t, ledger, Options{Settle: true}, providerlog.Format{Name: "sendgrid"}, log.String())
		if got := report.Log; got.Resolved != resolved || got.Records != len(strings.Fields(events)) {
			t.Errorf("%s: got %+v, want %d resolved", events, got, resolved)
		}
	}
}
