package postgres_test

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// gapTest is a ledger that writes after its newest mark. Deleting rows and restarting the server stands for a failover
// that loses those rows, but keeps the mark.
type gapTest struct {
	*testing.T
	server *servertest.Postgres
	url    string
	ledger *postgres.Ledger
	mark   string
	// clockOffset is added to the ledger's clock.
	clockOffset atomic.Int64
}

func newGapTest(t *testing.T) *gapTest {
	g := &gapTest{T: t, server: servertest.NewPostgres(t)}
	g.url = createMigratedDatabase(t, g.server)
	clock := postgres.WithClock(func() time.Time { return time.Now().Add(time.Duration(g.clockOffset.Load())) })
	g.ledger = openTestLedger(t, g.url, clock)
	g.mark = wantKnownMark(t, g.ledger, "")
	return g
}

func optOutOf(recipient string) notifier.Suppression {
	return notifier.Suppression{Tenant: "default", Recipient: recipient, Cause: notifier.CauseUnsubscribe, By: "test"}
}

func (g *gapTest) suppress(recipient string) {
	g.Helper()
	if _, err := g.ledger.Suppress(g.Context(), optOutOf(recipient)); err != nil {
		g.Fatal(err)
	}
}

// restart restarts the server, and waits until the ledger has connected to it.
func (g *gapTest) restart() {
	g.Helper()
	before := g.ledger.Changes()
	if err := g.server.Restart(); err != nil {
		g.Fatal(err)
	}
	testkit.Eventually(g, "the ledger reconnects", func() bool {
		_, err := g.ledger.Used(g.Context())
		return err == nil && g.ledger.Changes() > before
	})
}

func (g *gapTest) wantNoLoss() {
	g.Helper()
	g.mark = wantKnownMark(g.T, g.ledger, g.mark)
}

// wantLossUntilResumed checks that a loss is reported on every check, until an operator resumes its pause.
func (g *gapTest) wantLossUntilResumed() {
	g.Helper()
	wantUnknownMark(g.T, g.ledger, g.mark)
	p, err := g.ledger.Pause(g.Context(), notifier.Pause{Order: notifier.OrderClaimFirst, Cause: notifier.PauseRewound})
	if err != nil {
		g.Fatal(err)
	}
	wantUnknownMark(g.T, g.ledger, g.mark)
	if _, _, err := g.ledger.Resume(g.Context(), p.ID, "ann", ""); err != nil {
		g.Fatal(err)
	}
	g.wantNoLoss()
	g.wantNoLoss()
}

func TestMark_WriteAfterTheMark(t *testing.T) {
	t.Parallel()
	g := newGapTest(t)
	for kind, write := range map[string]func(name string) error{
		"notification": func(name string) error {
			_, err := g.ledger.Accept(t.Context(), newIntents(name, 1, notifier.OrderSendFirst))
			return err
		},
		"suppression": func(name string) error {
			_, err := g.ledger.Suppress(t.Context(), optOutOf(name))
			return err
		},
		"unsubscribe": func(name string) error {
			_, err := g.ledger.Unsubscribe(t.Context(), optOutOf(name), notifier.DeliveryID{})
			return err
		},
		"import": func(name string) error {
			return g.ledger.SuppressMany(t.Context(), []notifier.Suppression{optOutOf(name), optOutOf(name + " too")})
		},
	} {
		for _, isLost := range []bool{false, true} {
			name := fmt.Sprintf("%s, lost: %t", kind, isLost)
			t.Log(name)
			if err := write(name); err != nil {
				t.Fatal(err)
			}
			if isLost {
				execSQL(t, g.url, `TRUNCATE notification, suppression`)
			}
			g.restart()
			if isLost {
				g.wantLossUntilResumed()
			} else {
				g.wantNoLoss()
			}
		}
	}
}

// Only retention explains a missing notification, and it deletes none on the day of its acceptance.
func TestMark_SlowFailoverHidesNoLoss(t *testing.T) {
	t.Parallel()
	g := newGapTest(t)
	acceptOne(t, g.ledger, "lost")
	execSQL(t, g.url, `TRUNCATE notification`)
	g.clockOffset.Store(int64(11 * time.Hour))
	g.restart()
	g.wantLossUntilResumed()
}

func TestMark_LaterWritesHideNoLoss(t *testing.T) {
	t.Parallel()
	g := newGapTest(t)

	t.Log("repeated opt-outs, which return or update a row from before the gap")
	bounce := notifier.Suppression{Tenant: "default", Channel: notifier.ChannelEmail, Address: notifier.Address{Value: "ann@example.com"}, Cause: notifier.CauseInvalidAddress}
	repeatOptOuts := func() {
		g.suppress("ann")
		_, err := g.ledger.Unsubscribe(t.Context(), optOutOf("ann"), notifier.DeliveryID{})
		if err := errors.Join(err, g.ledger.SuppressMany(t.Context(), []notifier.Suppression{bounce})); err != nil {
			t.Fatal(err)
		}
	}
	repeatOptOuts()
	acceptOne(t, g.ledger, "lost")
	for range 20 {
		repeatOptOuts()
	}
	execSQL(t, g.url, `TRUNCATE notification`)
	g.restart()
	g.wantLossUntilResumed()

	t.Log("writes to the new server before its check")
	acceptOne(t, g.ledger, "also lost")
	execSQL(t, g.url, `TRUNCATE notification`)
	g.restart()
	for i := range 40 {
		g.suppress(fmt.Sprint("user", i))
	}
	g.wantLossUntilResumed()
}

func TestMark_DeletionIsNoLoss(t *testing.T) {
	t.Parallel()
	g := newGapTest(t)

	t.Log("by the owner, without a restart")
	g.suppress("ann")
	execSQL(t, g.url, `DELETE FROM suppression`)
	g.wantNoLoss()

	t.Log("by the owner, some time before a restart")
	<-time.After(6 * time.Second)
	g.wantNoLoss()
	g.restart()
	g.wantNoLoss()

	t.Log("by retention, while the process is disconnected")
	acceptOne(t, g.ledger, "old")
	execSQL(t, g.url, `TRUNCATE notification`)
	g.clockOffset.Store(int64(24 * time.Hour))
	g.restart()
	g.wantNoLoss()
}

// A node that starts while Redis is unavailable checks no mark until Redis returns.
func TestMark_DeletionBeforeTheFirstCheckIsNoLoss(t *testing.T) {
	t.Parallel()
	g := newGapTest(t)
	g.ledger = openTestLedger(t, g.url)
	g.suppress("ann")
	execSQL(t, g.url, `DELETE FROM suppression`)
	g.restart()
	g.wantNoLoss()

	g.suppress("bob")
	execSQL(t, g.url, `DELETE FROM suppression`)
	g.restart()
	g.wantLossUntilResumed()
}

func TestMark_FailedLookupIsNoLoss(t *testing.T) {
	t.Parallel()
	g := newGapTest(t)
	g.suppress("ann")
	g.restart()
	execSQL(t, g.url, `ALTER TABLE suppression RENAME TO unreadable`)
	if _, known, err := g.ledger.Mark(t.Context(), g.mark); err == nil {
		t.Fatalf("got known %t, want an error", known)
	}
	execSQL(t, g.url, `ALTER TABLE unreadable RENAME TO suppression`)
	g.wantNoLoss()
}

func TestMark_FailedCommitIsNoLoss(t *testing.T) {
	t.Parallel()
	g := newGapTest(t)
	// A deferred trigger fails the commit after the statement has returned its rows.
	execSQL(t, g.url, `CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'the commit fails'; END $$;
		CREATE CONSTRAINT TRIGGER fail AFTER INSERT ON notification INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION fail();
		CREATE CONSTRAINT TRIGGER fail AFTER INSERT ON suppression INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION fail()`)
	_, acceptErr := g.ledger.Accept(t.Context(), newIntents("failed", 1, notifier.OrderSendFirst))
	_, suppressErr := g.ledger.Suppress(t.Context(), optOutOf("ann"))
	_, unsubscribeErr := g.ledger.Unsubscribe(t.Context(), optOutOf("ann"), notifier.DeliveryID{})
	importErr := g.ledger.SuppressMany(t.Context(), []notifier.Suppression{optOutOf("ann")})
	for i, err := range []error{acceptErr, suppressErr, unsubscribeErr, importErr} {
		if err == nil {
			t.Fatalf("write %d succeeded", i+1)
		}
	}
	g.restart()
	g.wantNoLoss()
}

// A standby that has yet to replay the last write must cause an error, and not a pause.
func TestMark_ReadOnlyServerReportsNoLoss(t *testing.T) {
	t.Parallel()
	g := newGapTest(t)
	g.suppress("ann")
	execSQL(t, g.url, `CREATE TABLE unreplayed AS SELECT * FROM suppression; TRUNCATE suppression`)
	g.restart()
	execSQL(t, g.url, `CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE read_only_sql_transaction; END $$;
		CREATE TRIGGER fail BEFORE UPDATE ON mark EXECUTE FUNCTION fail()`)
	if _, known, err := g.ledger.Mark(t.Context(), g.mark); err == nil {
		t.Fatalf("got known %t, want an error", known)
	}
	execSQL(t, g.url, `DROP TRIGGER fail ON mark; INSERT INTO suppression SELECT * FROM unreplayed`)
	g.wantNoLoss()
}
