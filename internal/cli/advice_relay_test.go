package cli

import (
	"bytes"
	"context"
	"io"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

func TestAdvice_RelayedCorrectionNeedsANewKey(t *testing.T) {
	t.Parallel()
	source := servertest.NewPostgres(t).URL()
	in := newIncident(t)
	in.mustRun("suppress", "-recipient", "left", "-cause", "unsubscribe")
	db, err := pgx.Connect(t.Context(), source)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close(t.Context())
	if _, err := db.Exec(t.Context(), in.mustRun("relay", "-schema")); err != nil {
		t.Fatal(err)
	}

	var log bytes.Buffer
	var relay sync.WaitGroup
	defer relay.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	relay.Go(func() { execute(ctx, in.newProcess(io.Discard, &log), []string{"relay", "-source", source}) })
	forward := func(message string) {
		if _, err := db.Exec(ctx, `INSERT INTO notifier_outbox (message) VALUES ($1)`, message); err != nil {
			t.Fatal(err)
		}
		testkit.Eventually(t, "the record is accepted", func() bool {
			var accepted bool
			err := db.QueryRow(ctx, `SELECT bool_and(state = 'accepted') FROM notifier_outbox`).Scan(&accepted)
			return err == nil && accepted
		})
	}

	forward(noteJSON("first", "ann", "typo"))
	forward(noteJSON("first", "ann", "ann"))
	in.wantReceived("typo")
	forward(noteJSON("second", "ann", "ann"))
	forward(noteJSON("third", "left", "left"))
	in.wantReceived("typo", "ann")
	stop()
	relay.Wait()
	if want := "a corrected message needs a new key"; !strings.Contains(log.String(), want) {
		t.Errorf("got the log %q, want %q", &log, want)
	}
}
