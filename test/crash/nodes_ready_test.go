package crash

import (
	"net/http"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// readyWithin is how soon a node must report an unavailable ledger, with the measure build tag. It is the
// three-second target plus slack for a busy machine.
const readyWithin = 8 * time.Second

// /readyz fails while neither the ledger nor the journal can be written, and recovers without intervention.
func TestNodes_ReadinessFollowsTheLedger(t *testing.T) {
	t.Parallel()
	sim := e2e.StartProviders(t)
	redis := servertest.NewRedis(t)
	dir := e2e.WriteInstallation(t, sim, 0, map[string]string{"claim_first": chaosPolicy(notifier.OrderClaimFirst, "1m")})
	database := e2e.LedgerDatabase(t)
	proxy := servertest.NewProxy(t, servertest.SharedPostgres(t).Addr())
	c := e2e.NewCluster(t, testkit.Binary(t), dir, 1, database, proxy.URL(database), redis.AsNode(t, "../../deploy/redis.conf"))
	allowStreams(t, redis, false)
	s := c.Nodes[0]
	refuse := func(on bool) {
		if err := proxy.Refuse(on); err != nil {
			t.Fatal(err)
		}
		proxy.Cut()
	}
	for _, f := range []struct {
		name      string
		away, end func()
	}{
		{"its answers do not come", func() { proxy.Blackhole(true) }, func() { proxy.Blackhole(false) }},
		{"it refuses connections", func() { refuse(true) }, func() { refuse(false) }},
		{"its disk is full", func() {
			e2e.ExecSQL(t, database, `CREATE FUNCTION no_room() RETURNS trigger LANGUAGE plpgsql AS $$
				BEGIN RAISE EXCEPTION 'could not extend file' USING ERRCODE = '53100'; END $$;
				CREATE TRIGGER no_room BEFORE INSERT ON notification FOR EACH ROW EXECUTE FUNCTION no_room()`)
		}, func() { e2e.ExecSQL(t, database, `DROP TRIGGER no_room ON notification`) }},
	} {
		s.AwaitReady(t, http.StatusOK)
		f.away()
		took := s.AwaitReady(t, http.StatusServiceUnavailable)
		t.Logf("%s: said after %v", f.name, took.Round(time.Millisecond))
		if e2e.Measured && took > readyWithin {
			t.Errorf("%s: it took %v to say so, want about 3 s", f.name, took)
		}
		f.end()
		t.Logf("%s: over after %v", f.name, s.AwaitReady(t, http.StatusOK).Round(time.Millisecond))
		if _, err := s.Send(e2e.Message{Key: f.name, Type: "claim_first", Recipient: "u", To: e2e.AddressesFor(sim, "apns", 1), Data: map[string]string{"text": "x"}}); err != nil {
			t.Errorf("%s: afterwards: %v", f.name, err)
		}
	}
	c.CheckLedger()
}
