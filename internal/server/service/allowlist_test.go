package service_test

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/server/service"
	"github.com/notifier/notifier/ledger/postgres"
	"github.com/notifier/notifier/servertest"
)

func TestAllowlist(t *testing.T) {
	t.Parallel()
	sim := startSimulator(t)
	accounts, to := simulatedAccounts(sim, ""), addressesWithWebPush(sim)
	n := startNode(t, accounts+`only: ["*@example.com", "+1555*"]`, allChannels...)
	for _, typ := range []string{"claim_first", "send_first"} {
		n.expectResponse(`"counts":{"sent":2,"suppressed":4}`, postNotification, notificationJSON(typ, typ, to))
	}

	// Queued deliveries are checked against the allowlist that is active when they are sent.
	var pause struct{ ID string }
	noError(t, json.Unmarshal([]byte(n.expectResponse(`"id"`, "POST /v1/pauses", `{"type": "send_first"}`)), &pause))
	backlog := notificationJSON("send_first", "backlog", `"email": [{"address": "ann@example.com"}]`)
	n.expectResponse(`"counts":{"pending":1}`, postNotification, backlog, "Prefer", "")
	n.reload(accounts + `only: ["*@example.org"]`)
	n.expectResponse(pause.ID, "DELETE /v1/pauses/"+pause.ID, "")
	n.expectResponse(`"reason":"not_allowed"`, postNotification, backlog)
	if got := len(sim.Effects()); got != 4 {
		t.Errorf("the provider received %d messages, want 4", got)
	}

	// No reload turns the allowlist off.
	for i, setting := range []string{"", "only: []", `only: ""`} {
		n.reload(accounts+setting, "only")
		n.expectResponse(`"counts":{"suppressed":6}`, postNotification, notificationJSON("claim_first", fmt.Sprint("restricted-", i), to))
	}
}

func TestEmptyRestrictions_AreLogged(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), config.FileName)
	keys := strings.Replace(apiKeySettings("secret"), "scopes", "types: [], scopes", 1)
	noError(t, os.WriteFile(file, []byte(anyPorts+"only: []\n"+keys), 0o600))
	p, err := config.Load(config.Sources{File: file}, os.Getenv)
	noError(t, err)
	var log strings.Builder
	s, err := service.Open(t.Context(), p, service.Options{Log: slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))})
	noError(t, err)
	noError(t, s.Close())
	if got := log.String(); len(p.Problems) > 0 || !strings.Contains(got, "field=only") || !strings.Contains(got, "field=api_keys[0].types") {
		t.Errorf("got the problems %v and the log:\n%s", p.Problems, got)
	}
}

func TestAllowlist_RequiresFinishedUpgrade(t *testing.T) {
	t.Parallel()
	ctx, ledger := t.Context(), servertest.SharedPostgres(t).Database(t)
	_, err := postgres.Migrate(ctx, ledger)
	noError(t, err)
	db, err := pgx.Connect(ctx, ledger)
	noError(t, err)
	defer db.Close(ctx)
	_, err = db.Exec(ctx, `DELETE FROM schema_version WHERE version > 1000`)
	noError(t, err)

	sim, stores := startSimulator(t), fmt.Sprintf("ledger: %q\nclaims: %q\n", ledger, servertest.SharedRedis(t).URL())
	n := startNode(t, stores+simulatedAccounts(sim, ""), "apns")
	noError(t, os.WriteFile(n.active.Source, []byte(anyPorts+stores+simulatedAccounts(sim, "")+"only: [sms]\n"), 0o600))
	next, _, err := n.active.Reload(os.Getenv)
	noError(t, err)
	_, openErr := service.Open(ctx, next, service.Options{Log: slog.New(slog.DiscardHandler)})
	for _, err := range []error{openErr, n.Reload(ctx, next)} {
		if err == nil || !strings.Contains(err.Error(), "migrate -finish") {
			t.Errorf("got %v, want an error that names the command", err)
		}
	}
	n.expectResponse(`"counts":{"sent":1}`, postNotification, notificationJSON("claim_first", "a", toAPNs))
}
