//go:build measure

package e2e

import (
	"strings"
	"testing"
)

// testFailingRequests makes Postgres reject a tenth of the sends. The write probe passes, so the nodes stay ready.
func (d *drill) testFailingRequests(t *testing.T) {
	execSQL(t, d.database, `ALTER TABLE idem ADD CONSTRAINT drill_fault CHECK (key NOT LIKE 'drill-%7') NOT VALID`)
	d.awaitAlerts("NotifierRequestsFail")
	d.checkRunbookOutput(t, "NotifierRequestsFail", `notifier_failed_requests_total{code="ledger_unavailable",source="http"}`)
	for i, s := range d.nodes {
		if log := s.readLog(); !strings.Contains(log, "request failed") || !strings.Contains(log, "drill_fault") {
			t.Errorf("the log of node %d lacks the error from Postgres", i+1)
		}
	}
	execSQL(t, d.database, `ALTER TABLE idem DROP CONSTRAINT drill_fault`)
	d.awaitAlerts()
}
