package e2e

import (
	"net/http"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// readyWithin is how soon a node must report an unavailable ledger, with the measure build tag. It is the
// three-second target plus slack for a busy machine.
const readyWithin = 8 * time.Second

// awaitReady waits until /readyz and the notifier_ready metric report the given status. It returns how long
// /readyz took.
func (s *server) awaitReady(t *testing.T, status int) time.Duration {
	t.Helper()
	began := time.Now()
	if !testkit.Within(testkit.Timeout, func() bool { return statusOf(s.url()[len("http://"):]+"/readyz") == status }) {
		t.Fatalf("/readyz did not answer %d within %s\n%s", status, testkit.Timeout, s.logTail())
	}
	took := time.Since(began)
	says := 0.0
	if status == http.StatusOK {
		says = 1
	}
	testkit.Eventually(t, "notifier_ready says the same", func() bool { return s.metric("notifier_ready") == says })
	return took
}

// /readyz fails while the ledger cannot be written, and recovers without intervention.
func TestNodes_ReadinessFollowsTheLedger(t *testing.T) {
	t.Parallel()
	sim := startProviders(t)
	redis := servertest.NewRedis(t)
	dir := writeInstallation(t, sim, 0, map[string]string{"claim_first": chaosPolicy(notifier.OrderClaimFirst, "1m")})
	database := ledgerDatabase(t)
	proxy := servertest.NewProxy(t, servertest.SharedPostgres(t).Addr())
	c := newCluster(t, testkit.Binary(t), dir, 1, database, proxy.URL(database), redis.URL())
	s := c.nodes[0]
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
			execSQL(t, database, `CREATE FUNCTION no_room() RETURNS trigger LANGUAGE plpgsql AS $$
				BEGIN RAISE EXCEPTION 'could not extend file' USING ERRCODE = '53100'; END $$;
				CREATE TRIGGER no_room BEFORE INSERT ON notification FOR EACH ROW EXECUTE FUNCTION no_room()`)
		}, func() { execSQL(t, database, `DROP TRIGGER no_room ON notification`) }},
	} {
		s.awaitReady(t, http.StatusOK)
		f.away()
		took := s.awaitReady(t, http.StatusServiceUnavailable)
		t.Logf("%s: said after %v", f.name, took.Round(time.Millisecond))
		if measured && took > readyWithin {
			t.Errorf("%s: it took %v to say so, want about 3 s", f.name, took)
		}
		f.end()
		t.Logf("%s: over after %v", f.name, s.awaitReady(t, http.StatusOK).Round(time.Millisecond))
		if _, err := s.send(message{Key: f.name, Type: "claim_first", Recipient: "u", To: addressesFor(sim, "apns", 1), Data: map[string]string{"text": "x"}}); err != nil {
			t.Errorf("%s: afterwards: %v", f.name, err)
		}
	}
	c.checkLedger()
}
