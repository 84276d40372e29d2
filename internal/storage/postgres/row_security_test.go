package postgres_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/storage/postgres"
)

// auditRowSecurity returns the audit's warning about row-level security, if it has one.
func auditRowSecurity(t *testing.T, l *postgres.Ledger) string {
	t.Helper()
	weak, err := l.Audit(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(weak, func(w postgres.Weakness) bool { return w.Setting == "row_security" })
	if i < 0 {
		return ""
	}
	return weak[i].Text
}

func TestAudit_RowSecurity(t *testing.T) {
	t.Parallel()
	owner := privateDatabase(t)
	execSQL(t, owner, `CREATE TABLE orders (id int);
		ALTER TABLE orders ENABLE ROW LEVEL SECURITY;
		ALTER TABLE queue ENABLE ROW LEVEL SECURITY;
		ALTER TABLE suppression ENABLE ROW LEVEL SECURITY`)
	if got := auditRowSecurity(t, openTestLedger(t, owner)); got != "" {
		t.Errorf("the owner is exempt, but got %q", got)
	}
	node := openTestLedger(t, nodeRoleURL(t, owner))
	if got := auditRowSecurity(t, node); !strings.Contains(got, "every row of queue, suppression, so") {
		t.Errorf("without policies: got %q, want only the ledger's two tables", got)
	}

	execSQL(t, owner, `ALTER TABLE queue DISABLE ROW LEVEL SECURITY`)
	for policy, warns := range map[string]bool{
		"USING (true)":                    false,
		"FOR SELECT USING (true)":         false,
		"TO notifier_node USING (true)":   false,
		"TO notifier_reader USING (true)": true,
		"AS RESTRICTIVE USING (true)":     true,
		"WITH CHECK (true)":               true,
		"FOR INSERT WITH CHECK (true)":    true,
	} {
		execSQL(t, owner, `DROP POLICY IF EXISTS p ON suppression; CREATE POLICY p ON suppression `+policy)
		if got := auditRowSecurity(t, node); (got != "") != warns {
			t.Errorf("%s: got %q, want a warning: %t", policy, got, warns)
		}
	}
}

func TestOpen_RowSecurity(t *testing.T) {
	t.Parallel()
	owner := privateDatabase(t)
	node := nodeRoleURL(t, owner)
	for _, table := range []string{"schema_version", "meta", "link_secret"} {
		execSQL(t, owner, `ALTER TABLE `+table+` ENABLE ROW LEVEL SECURITY`)
		l, err := postgres.Open(t.Context(), node)
		if err == nil {
			l.Close()
			t.Fatalf("opened a ledger without %s", table)
		}
		if want := "row-level security hides every row of " + table; !strings.Contains(err.Error(), want) {
			t.Errorf("got %q, want %q", err, want)
		}
		execSQL(t, owner, `CREATE POLICY nodes ON `+table+` TO notifier_node USING (true)`)
	}
	openTestLedger(t, node)

	execSQL(t, owner, `REVOKE SELECT ON pg_policy FROM PUBLIC`)
	if got := auditRowSecurity(t, openTestLedger(t, node)); got != "" {
		t.Errorf("without access to the catalog: got %q", got)
	}
}
