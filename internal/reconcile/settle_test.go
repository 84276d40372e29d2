package reconcile

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/reconcile/providerlog"
)

// readOnlyLedger fails every resolution with err.
type readOnlyLedger struct {
	singleLedger
	err error
}

func (l readOnlyLedger) ResolveSent(context.Context, notifier.DeliveryID) (bool, error) {
	return false, l.err
}

func TestSettle_ReturnsTheErrorOfAResolution(t *testing.T) {
	n := notification(notifier.OrderClaimFirst, "pending paused")
	want := errors.New("the API key lacks the operate scope")
	r := reconciler{ledger: readOnlyLedger{singleLedger{n}, want}, report: Report{Log: new(LogSummary)}}
	if err := r.settleUnfinished(t.Context(), n, []match{{messages: 1, arrived: true, confirmed: true}}); !errors.Is(err, want) {
		t.Errorf("got the error %v, want %v", err, want)
	}
}

func TestSettle_UnknownDeliveryWithASlowPostfixClock(t *testing.T) {
	const lines = "%s mx postfix/cleanup[1]: A: message-id=<key@example.com>\n%[1]s mx postfix/qmgr[2]: A: from=<>\n"
	n := notification(notifier.OrderClaimFirst, "unknown lost")
	n.Deliveries[0].CollapseID = "key"
	log := fmt.Sprintf(lines, noon.Add(-2*maxLogLag).Format(time.RFC3339))
	if got := runWithLog(t, n, Options{}, providerlog.Format{}, log).Log.Resolved; got != 1 {
		t.Errorf("got %d resolved deliveries, want 1", got)
	}
}
