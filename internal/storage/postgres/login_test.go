package postgres_test

import (
	"strings"
	"testing"
)

// Package service tests the rotation of passwords.
func TestSetLogin_AnotherRole(t *testing.T) {
	t.Parallel()
	owner := privateDatabase(t)
	node := nodeRoleURL(t, owner)
	execSQL(t, owner, createRoleSQL("login_first", "LOGIN IN ROLE notifier_node"))
	execSQL(t, owner, createRoleSQL("login_reader", "LOGIN IN ROLE notifier_reader"))
	execSQL(t, owner, createRoleSQL("login_elsewhere", "LOGIN IN ROLE notifier_node"))
	execSQL(t, owner, `GRANT SELECT ON meta TO login_reader;
		CREATE SCHEMA AUTHORIZATION login_elsewhere CREATE VIEW meta AS SELECT 'another' AS ledger_id`)
	l := openTestLedger(t, withUser(t, "login_first", owner))

	for role, want := range map[string]string{
		"login_missing":   "does not exist",
		"login_reader":    "lacks privileges",
		"login_elsewhere": "reaches the ledger another",
	} {
		if err := l.SetLogin(t.Context(), withUser(t, role, owner)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", role, err, want)
		}
		acceptOne(t, l, role)
	}

	if err := l.SetLogin(t.Context(), node); err != nil {
		t.Fatal(err)
	}
	execSQL(t, owner, `DROP ROLE login_first`)
	acceptOne(t, l, "rotated")
	if _, err := l.Pauses(t.Context()); err != nil {
		t.Errorf("read after dropping the previous role: %v", err)
	}
}
