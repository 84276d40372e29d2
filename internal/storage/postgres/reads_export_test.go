package postgres

import "testing"

// OccupyReadConnections takes every connection for API and dashboard queries until the test ends.
func OccupyReadConnections(t *testing.T, l *Ledger) {
	t.Helper()
	for range l.urgentReads.conns.Config().MaxConns {
		c, err := l.urgentReads.Acquire(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Release)
	}
}
