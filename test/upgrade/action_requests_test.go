//go:build compat

package upgrade

import (
	"database/sql"
	"errors"
	"net/http"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/testkit"
)

// addActions records the responses to actions.json. Its requests need deliveries with a history, as resolve and redrive
// do, so the file groups them by the release whose SQLite ledger provides those deliveries.
func (s surface) addActions(t *testing.T) {
	t.Helper()
	var actions map[string][]request
	readRequests(t, "actions.json", &actions)
	for name, steps := range actions {
		i := slices.IndexFunc(releases, func(r release) bool { return r.name == name })
		if i < 0 {
			t.Fatalf("actions.json: release %s has no stored ledger", name)
		}
		t.Run(name, func(t *testing.T) {
			for line := range replayActions(t, releases[i], steps) {
				s.add("ledger %s: %s", name, line)
			}
		})
	}
}

// replayActions replays the steps on a copy of the release's SQLite ledger, and returns the shapes of the responses.
func replayActions(t *testing.T, r release, steps []request) surface {
	t.Helper()
	dir := r.copySQLite(t)
	ledger := filepath.Join(dir, "ledger.db")
	postponePauseChecks(t, ledger)
	o := openLedger(t, r, dir, "sqlite", "sqlite:"+ledger, "memory")
	if r.name == "0.4.0" {
		// Its gRPC response has has_more only after the server has published more events than were stored.
		testkit.Eventually(t, "a second page of events exists", func() bool {
			return o.expectStatus(http.StatusOK, "GET /v1/events?limit=27", "")["has_more"] == true
		})
	}
	responses := surface{}
	responses.replayRequests(t, steps, o.service)
	return responses
}

// postponePauseChecks moves the hourly check of a SQLite ledger's paused deliveries an hour ahead. An overdue check leases
// them briefly at startup, so a request could find them sending, and actions cannot be repeated as in awaitUnchanged.
func postponePauseChecks(t *testing.T, ledger string) {
	t.Helper()
	db, err := sql.Open("sqlite", ledger)
	must(t, err)
	const postpone = `UPDATE queue SET due = ? WHERE state = 'pending' AND reason = 'paused'`
	_, err = db.ExecContext(t.Context(), postpone, time.Now().Add(time.Hour).UnixMicro())
	must(t, errors.Join(err, db.Close()))
}
