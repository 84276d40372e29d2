//go:build measure

package crash

import (
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit/e2e"
)

// testFailingRequests makes Postgres reject a tenth of the sends. The write probe passes, so the nodes stay ready.
func (d *drill) testFailingRequests(t *testing.T) {
	e2e.ExecSQL(t, d.Database, `ALTER TABLE idem ADD CONSTRAINT drill_fault CHECK (key NOT LIKE 'drill-%7') NOT VALID`)
	d.awaitAlerts("NotifierRequestsFail")
	d.checkRunbookOutput(t, "NotifierRequestsFail", `notifier_failed_requests_total{code="ledger_unavailable",source="http"}`)
	for i, s := range d.Nodes {
		if log := s.ReadLog(); !strings.Contains(log, "request failed") || !strings.Contains(log, "drill_fault") {
			t.Errorf("the log of node %d lacks the error from Postgres", i+1)
		}
	}
	e2e.ExecSQL(t, d.Database, `ALTER TABLE idem DROP CONSTRAINT drill_fault`)
	d.awaitAlerts()
}
