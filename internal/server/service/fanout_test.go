package service_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/storage/fanout"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

const postFanout = "POST /v1/fanouts"

func fanoutToAnnAndBob(key string) string {
	return fmt.Sprintf(`{"type": "claim_first", "key": %q, "recipients": [
		{"recipient": "u_ann", "to": {"email": [{"address": "ann@example.com"}]}},
		{"recipient": "u_bob", "to": {"email": [{"address": "bob@example.com"}]}}]}`, key)
}

// newMigratedStores returns a new Postgres ledger, and settings that use it with a new Redis.
func newMigratedStores(t *testing.T) (ledger, settings string) {
	t.Helper()
	ledger = servertest.SharedPostgres(t).Database(t)
	_, err := postgres.Migrate(t.Context(), ledger)
	noError(t, err)
	return ledger, fmt.Sprintf("ledger: %q\nclaims: %q\n", ledger, servertest.NewRedis(t).URL())
}

func (n *node) awaitProgress(key, counts string) {
	n.t.Helper()
	testkit.Eventually(n.t, "the fan-out's counts are "+counts, func() bool {
		return strings.Contains(n.expectResponse(`"progress"`, "GET /v1/fanouts/"+fanout.ID("default", key), ""), counts)
	})
}

// A recipient who was erased still counts in the fan-out's totals. Uploading the fan-out again neither notifies that
// recipient nor stores their data.
func TestFanout_ForgottenMember(t *testing.T) {
	t.Parallel()
	_, shared := newMigratedStores(t)
	for name, stores := range map[string]string{"sqlite": "", "postgres": shared} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			sim := startSimulator(t)
			n := startNode(t, stores+simulatedAccounts(sim, ""), "email")
			n.expectResponse(`"status":202`, postFanout, fanoutToAnnAndBob("sent"))
			n.awaitProgress("sent", `{"sent":2}`)
			tomorrow := time.Now().AddDate(0, 0, 1).Format(time.RFC3339)
			n.expectResponse(`"status":202`, postFanout, `{"send_at": "`+tomorrow+`",`+fanoutToAnnAndBob("scheduled")[1:])
			n.expectResponse(`"erased":2`, "POST /v1/erasures", `{"recipient": "u_ann"}`)

			for key, counts := range map[string]string{"sent": `{"sent":2}`, "scheduled": `{"cancelled":1,"pending":1}`} {
				if got := n.expectResponse("results", postFanout, fanoutToAnnAndBob(key)); strings.Count(got, `"replayed":true`) != 2 {
					t.Errorf("rerun %s: got %s, want two replays", key, got)
				}
				n.awaitProgress(key, counts)
				if got := n.expectResponse("u_bob", "GET /v1/notifications?fanout="+fanout.ID("default", key), ""); strings.Contains(got, "u_ann") {
					t.Errorf("the forgotten recipient is still listed: %s", got)
				}
			}
			if got := len(sim.Effects()); got != 2 {
				t.Errorf("the provider received %d messages, want 2", got)
			}
		})
	}
}
