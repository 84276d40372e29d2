package postgres_test

import (
	"strings"
	"sync"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// Every write runs at READ COMMITTED, whatever the database's default, the URL and the pooler.
func TestIsolation_WhateverTheDefault(t *testing.T) {
	t.Parallel()
	const guard = `CREATE FUNCTION require_level() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
			ASSERT current_setting('transaction_isolation') = 'read committed', 'wrote to ' || TG_TABLE_NAME || ' at another level';
			RETURN NULL;
		END $$;
		CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'failed at commit'; END $$;
		DO $$ DECLARE name text; BEGIN
			FOREACH name IN ARRAY ARRAY['idem', 'lane', 'queue', 'outcome', 'evidence', 'pause', 'mark', 'receipt'] LOOP
				EXECUTE format('CREATE TRIGGER require_level BEFORE INSERT OR UPDATE OR DELETE ON %I EXECUTE FUNCTION require_level()', name);
			END LOOP;
			EXECUTE format('ALTER DATABASE %I SET default_transaction_isolation = %L', current_database(), 'LEVEL');
		END $$`
	for name, c := range map[string]struct{ level, pooling, parameters string }{
		"direct":                       {"repeatable read", "", "&default_transaction_isolation=serializable"},
		"session pooler":               {"serializable", "session", ""},
		"transaction pooler":           {"serializable", "transaction", ""},
		"transaction pooler, no cache": {"repeatable read", "transaction", "&default_query_exec_mode=describe_exec&pool_max_conns=1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, direct := t.Context(), privateDatabase(t)
			execSQL(t, direct, strings.Replace(guard, "LEVEL", c.level, 1))
			url := direct
			if c.pooling != "" {
				url = servertest.NewPgBouncer(t, servertest.SharedPostgres(t), "pool_mode = "+c.pooling).URL(url)
			}
			l := openTestLedger(t, url+c.parameters)

			var all sync.WaitGroup
			for range 8 {
				all.Go(func() {
					if _, err := l.Pause(ctx, notifier.Pause{Type: "digest", Cause: notifier.PauseOperator}); err != nil {
						t.Error(err)
					}
				})
			}
			all.Wait()
			if pauses, err := l.Pauses(ctx); err != nil || len(pauses) != 1 {
				t.Errorf("got %d pauses, %v; want one for identical requests", len(pauses), err)
			}
			sent := sendAll(t, l, "a", 2, notifier.OrderClaimFirst)
			if err := l.AddEvidenceMany(ctx, "me", []ledger.Evidence{{LeaseID: sent[0].LeaseID(), Kind: "late"}}); err != nil {
				t.Error(err)
			}
			writes := map[string]func() error{
				"idem":    func() error { _, err := l.Accept(ctx, newIntents("b", 1, notifier.OrderClaimFirst)); return err },
				"mark":    func() error { _, _, err := l.Mark(ctx, ""); return err },
				"receipt": func() error { return l.KeepReceipt(ctx, notifier.Receipt{Delivery: sent[0].ID}) },
			}
			// These use Query, QueryRow and Exec. Each must report an error that follows its result.
			for table, write := range writes {
				execSQL(t, direct, `CREATE CONSTRAINT TRIGGER fail AFTER INSERT OR UPDATE ON `+table+` INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION fail()`)
				if err := write(); err == nil || !strings.Contains(err.Error(), "failed at commit") {
					t.Errorf("%s: got %v, want the error of the commit", table, err)
				}
				execSQL(t, direct, `DROP TRIGGER fail ON `+table)
				if err := write(); err != nil {
					t.Errorf("%s: %v", table, err)
				}
			}

			var level string
			if err := connectDirectly(t, url+"&default_query_exec_mode=exec").QueryRow(ctx, `SHOW transaction_isolation`).Scan(&level); err != nil || level != c.level {
				t.Errorf("another client got %q, %v; want the default, %q", level, err, c.level)
			}
		})
	}
}
