package features

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// Batches of both orders mix caps that fill within a group, suppressions, a paused type, replays and invalid items, on two
// nodes. Each recipient gets exactly what single sends would have given them.
func TestGroups_RandomBatches(t *testing.T) {
	t.Parallel()
	const limit, recipients, suppressed = 3, 25, 0
	sim, database := e2e.StartProviders(t), e2e.LedgerDatabase(t)
	types := []string{"once", "again", "held"}
	policies := map[string]string{}
	for i, typ := range types { // caps with the same name would share a counter
		policies[typ] = strings.Replace(e2e.QuickPolicy(e2e.BothOrders[i%2], limit), "hourly", typ, 1)
	}
	dir := e2e.WriteInstallation(t, sim, 0, policies)
	c := e2e.NewCluster(t, testkit.Binary(t), dir, 2, database, database, servertest.SharedRedis(t).URL())
	cli := e2e.CLIFor(t, c.Nodes[0])
	cli.MustRun("suppress", "-recipient", fmt.Sprint("u_", suppressed))
	cli.MustRun("pause", "-type", "held")
	c.Nodes[1].Stop() // a node that learned of the pause during an attempt could suppress a message before its refund
	c.Nodes[1].Start()

	random := rand.New(rand.NewPCG(1, 2))
	accepted := map[string]e2e.Message{}
	for round := range 6 {
		messages := make([]e2e.Message, 80)
		for i := range messages {
			n := random.IntN(400)
			messages[i] = e2e.MessageTo(sim, types[n%len(types)], "apns", n)
			messages[i].Recipient = fmt.Sprint("u_", n%recipients)
			if n%17 == 0 {
				messages[i].Data = nil
			}
		}
		for i, result := range c.Nodes[round%2].PostBatch(messages) {
			m, status := messages[i], http.StatusAccepted
			switch _, isReplay := accepted[m.Address()]; {
			case isReplay:
				status = http.StatusOK
			case m.Data == nil:
				status = http.StatusBadRequest
			default:
				accepted[m.Address()] = m
			}
			if result.Status != status {
				t.Fatalf("round %d, item %d: got status %d, want %d", round, i, result.Status, status)
			}
		}
	}
	for _, id := range activePauseIDs(t, c.Nodes[0]) {
		cli.MustRun("resume", id)
	}
	c.AwaitAllFinished()
	want := map[string]int{}
	for _, m := range accepted {
		if counter := m.Type + " " + m.Recipient; m.Recipient != fmt.Sprint("u_", suppressed) {
			want[counter] = min(want[counter]+1, limit)
		}
	}
	got, seen := map[string]int{}, map[string]bool{}
	for _, e := range sim.Effects() {
		if seen[e.Address] {
			t.Errorf("%s got a duplicate", e.Address)
		}
		seen[e.Address] = true
		got[accepted[e.Address].Type+" "+accepted[e.Address].Recipient]++
	}
	if diff := cmp.Diff(want, got); diff != "" || len(want) == 0 {
		t.Errorf("messages by type and recipient (-want +got):\n%s", diff)
	}
	c.CheckLedger()
}

func activePauseIDs(t *testing.T, s *e2e.Server) (ids []string) {
	var list struct{ Pauses []struct{ ID string } }
	_, err := s.RequestJSON(http.MethodGet, "/v1/pauses", "", &list)
	e2e.RequireNoError(t, err)
	for _, p := range list.Pauses {
		ids = append(ids, p.ID)
	}
	return ids
}
