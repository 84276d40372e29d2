package relay

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/relay/relaytest"
	"github.com/notifier/notifier/internal/testkit"
)

// Only first attempts count toward the alarm for rejected records.
func TestPostgres_RecognizesFirstAttempts(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		setUp       string
		wantWarning bool
	}{
		"rows start with an empty error": {setUp: `ALTER TABLE notifier_outbox ALTER error SET DEFAULT ''`},
		"no grant on the column error": {wantWarning: true, setUp: `REVOKE SELECT ON notifier_outbox FROM RELAY;
			GRANT SELECT (id, message, created_at, due_at, state, notification_id) ON notifier_outbox TO RELAY`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db := relaytest.NewPostgres(t)
			role := db.CreateRole()
			role.Exec(tc.setUp)
			db.Publish(bodyWithKey("a"))
			var log strings.Builder
			source, err := Open(t.Context(), role.URL, slog.New(slog.NewTextHandler(&log, nil)))
			check(t, err)
			defer source.Close()
			if strings.Contains(log.String(), "SELECT on the column error") != tc.wantWarning {
				t.Errorf("got the log %q, want a warning: %t", &log, tc.wantWarning)
			}

			var retried []bool
			reject := func(records []record) []verdict {
				retried = append(retried, records[0].retried)
				return []verdict{{state: pending, reason: "unknown_type", delay: time.Millisecond}}
			}
			testkit.Eventually(t, "the row is attempted twice", func() bool {
				check(t, source.processBatch(t.Context(), reject))
				return len(retried) == 2
			})
			if !slices.Equal(retried, []bool{false, true}) {
				t.Errorf("got retried %v, want only the second attempt", retried)
			}
		})
	}
}
