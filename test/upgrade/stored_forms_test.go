//go:build compat

package upgrade

import (
	"cmp"
	"database/sql"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// The login codes whose erasure the ledgers of 0.22.0 have scheduled.
const (
	expiredCode   = "31415926"
	scheduledCode = "27182818"
)

// storedForm is a fact that 0.22.0 encodes in another field, or stores in the format of an older release.
type storedForm struct {
	name string
	// from is the FROM clause of a query that must find a row. postgres replaces it for that ledger. A form without from
	// exists only on Postgres.
	from, postgres string
}

// storedForms lists the forms in the ledgers of 0.22.0.
//
// That release wrote the ledgers, and was killed during two sends. The forms that only older releases wrote were made with
// SQL: the former keys and fingerprint, the opt-out without an account, the route without a position, and the rows and
// constraints of a finished upgrade.
func storedForms() []storedForm {
	const (
		record   = `suppression WHERE tenant = '' AND placed_by = '(choice)' AND `
		listed   = `suppression WHERE tenant = 'shop' AND placed_by = 'provider' AND `
		operator = `suppression WHERE tenant = 'shop' AND placed_by = 'shop' AND `
	)
	formerKey := notifier.Child(mainTenant, "address", strings.Repeat("FEED", 16))
	forms := []storedForm{
		{name: "STOP", from: record + `cause = 'opt_out' AND type = ', via account main' AND evidence LIKE '% (sender +15005550006)'`},
		{name: "informal STOP", from: record + `cause = 'opt_out_except_codes' AND evidence LIKE '% (codes exempt)'`},
		{name: "doubtful STOP", from: record + `cause = 'opt_out_of_backups'`},
		{name: "START", from: record + `cause = 'opt_in' AND type = ', via account main' AND channel = 'sms'`},
		{name: "STOP from a short Brazilian number", from: record + `address = '+554188880142'`},
		{name: "STOP to a renamed account", from: record + `type = ', via account former'`},
		{name: "STOP to a former number", from: record + `type = ', via account moved' AND evidence LIKE '% (sender +15005550008)'`},
		{name: "STOP to a removed account", from: record + `type = ', via account retired'`},
		{name: "opt-out of a list", from: record + `cause = 'opt_out' AND type = ', via account main, list news'`},
		{name: "opt-in to a list", from: record + `cause = 'opt_in' AND type = ', via account main, list news' AND evidence = 'shop'`},
		{name: "opt-in to a topic", from: record + `cause = 'opt_in' AND type = ', via account ses, list news (topic offers)'`},
		{name: "listed STOP", from: listed + `evidence LIKE '% (sender +15005550006); dlv_%, via account main'`},
		{name: "listed informal STOP", from: listed + `evidence LIKE '% (codes exempt); dlv_%'`},
		{name: "listed STOP that a START ended", from: listed + `cause = 'stop' AND ended_by = 'provider'`},
		{name: "listed opt-out of a list", from: listed + `evidence LIKE '%; dlv_%, via account main, list news'`},
		{name: "listed opt-out of a topic", from: listed + `evidence LIKE '% (topic 7); dlv_%, via account sendgrid%'`},
		{name: "refusal in a response", from: listed + `cause = 'stop' AND evidence LIKE '%; dlv_%, attempt 1 (sender %), via account main'`},
		{name: "refusal in a receipt", from: listed + `cause = 'stop' AND evidence LIKE '%; dlv_%, by receipt (sender %), via account main'`},
		{name: "opt-out without an account", from: listed + `cause = 'stop' AND evidence NOT LIKE '%via account%'`},
		{name: "source of an invalid address", from: listed + `cause = 'invalid_address' AND evidence LIKE '%; dlv_%, attempt 1'`},
		{name: "source of a complaint", from: listed + `cause = 'complaint' AND evidence LIKE '%; dlv_%, by receipt'`},
		{name: "source of a click", from: `suppression WHERE placed_by = 'recipient' AND evidence LIKE 'the link in dlv_%'`},
		{name: "free text like a STOP", from: operator + `evidence LIKE '% (codes exempt); dlv_%, via account main'`},
		{name: "free text like a refusal", from: operator + `evidence LIKE '% (STOP); dlv_%, attempt 1, via account main'`},
		{name: "free text like a topic", from: operator + `evidence LIKE '% (topic 7); dlv_%, via account sendgrid%'`},
		{name: "free text like a START", from: listed + `ended_by = 'shop' AND ended_why LIKE '%, via account main'`},
		{name: "free text in a resolution", from: `evidence WHERE person = 'shop' AND why LIKE '% (STOP)'`},
		{name: "STOP in an outcome", from: `outcome WHERE provider_status LIKE '% (STOP)'`},
		{name: "STOP in a receipt", from: `evidence WHERE provider_status LIKE '% (STOP)'`},
		{name: "redrive's expiry", from: `evidence WHERE kind = 'redrive' AND provider_id = '2076-12-01T00:00:00Z'`},
		{name: "former suppression key", from: operator + `subject = '` + formerKey + `'`},
		{name: "former key of a number", from: operator + `address = '+1 (202) 555-0101' AND subject = '` + notifier.Child(mainTenant, "address", "+1 (202) 555-0101") + `'`},
		{name: "lowercase recipient", from: operator + `recipient = 'lowercased@example.com'`},
		{name: "suppression of a declared former type", from: `suppression WHERE type = 'fx_weekly'`},
		{name: "suppression of an undeclared former type", from: `suppression WHERE type = 'fx_letter'`},
		{name: "pause of a renamed type", from: `pause WHERE type = 'fx_bulletin' AND why LIKE '%renamed_from%'`},
		{name: "secret in a key", from: `notification WHERE key LIKE 'reset/9f8e%'`},
		{name: "address in a key", from: `notification WHERE key = 'welcome/address_key@example.com' AND recipient <> ''`},
		{name: "erased person's address in a key", from: `notification WHERE key = 'welcome/erased_key@example.com' AND recipient = ''`},
		{name: "histogram bucket", from: `tally WHERE state = 'time_to_send' AND reason <> ''`},
		{name: "replays", from: `tally WHERE tenant = 'shop' AND state = ''`},
		{name: "outcomes of all tenants", from: `tally WHERE tenant = ' (outcomes)'`},
		{
			name:     "former fingerprint",
			from:     `notification WHERE key = 'null_data' AND lower(hex(fingerprint)) LIKE 'db18561406df4e6b%'`,
			postgres: `notification WHERE key = 'null_data' AND encode(fingerprint, 'hex') LIKE 'db18561406df4e6b%'`,
		},
		{
			name:     "route without a position",
			from:     `queue WHERE reason = 'next_channel' AND nid NOT IN (SELECT nid FROM route)`,
			postgres: `later WHERE reason = 'next_channel' AND nid NOT IN (SELECT nid FROM route)`,
		},
		{name: "feature level of a lease", postgres: `q WHERE status = 1 AND ended = 'level5'`},
		{name: "feature level of a permit", postgres: `q WHERE status = 2 AND ended = 'gated'`},
		{name: "constraint on feature levels", postgres: `pg_constraint WHERE conname = 'upgrade_this_node'`},
		{name: "version of a finished upgrade", postgres: `schema_version WHERE version >= 898`},
		{name: "negative version", postgres: `schema_version WHERE version < 0`},
	}
	for _, cause := range []string{"stop", "invalid_address", "unsubscribe", "complaint", "address_cap"} {
		forms = append(forms, storedForm{name: "suppressed by " + cause, from: fmt.Sprintf(`outcome WHERE state = 'suppressed' AND attempt_reason = '%s'`, cause)})
	}
	for tenant, states := range map[string][]string{
		"shop (supplementary)": {"notifications", "key_conflicts", "rejected_requests", "resolved_not_sent", "possibly_duplicated", "possibly_lost", "time_to_send"},
		"shop (outcomes)":      {"ok", "failed", "routine", "late", "late_routine"},
	} {
		for _, state := range states {
			forms = append(forms, storedForm{name: "count of " + state, from: fmt.Sprintf(`tally WHERE tenant = '%s' AND state = '%s'`, tenant, state)})
		}
	}
	for _, code := range []string{expiredCode, scheduledCode} {
		forms = append(forms, storedForm{
			name: "erasure of the code " + code,
			from: fmt.Sprintf(`retention_deferred JOIN notification USING (nid) JOIN delivery ON d = n
				WHERE job = 'secrets' AND instr(content, CAST('%s' AS BLOB)) > 0`, code),
			postgres: fmt.Sprintf(`retention_deferred JOIN delivery USING (nid) WHERE since > '2200-01-01' AND position('%s' IN content) > 0`, code),
		})
	}
	return forms
}

// TestStoredForms reads the ledgers of 0.22.0 without migrating them. It shows that checkEncodedFacts tests each form.
func TestStoredForms(t *testing.T) {
	t.Parallel()
	r := release{name: "0.22.0"}
	check := func(t *testing.T, driver, ledger string, from func(storedForm) string) {
		db, err := sql.Open(driver, ledger)
		must(t, err)
		defer db.Close()
		for _, form := range storedForms() {
			if from(form) == "" {
				continue
			}
			var rows int
			if err := db.QueryRowContext(t.Context(), `SELECT count(*) FROM `+from(form)).Scan(&rows); err != nil || rows == 0 {
				t.Errorf("%s: got %d rows, %v; want at least one", form.name, rows, err)
			}
		}
	}
	t.Run("sqlite", func(t *testing.T) {
		check(t, "sqlite", filepath.Join(r.copySQLite(t), "ledger.db"), func(f storedForm) string { return f.from })
	})
	t.Run("postgres", func(t *testing.T) {
		server := servertest.SharedPostgres(t)
		database := server.Database(t)
		must(t, server.RestoreDump(database, r.file("ledger.dump")))
		check(t, "pgx", database, func(f storedForm) string { return cmp.Or(f.postgres, f.from) })
	})
}
