package dashboard_test

import (
	"database/sql"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/server/service"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/storage/sqlite"
	"github.com/notifier/notifier/internal/testkit/servertest"
	"github.com/notifier/notifier/redisscript"
)

// Each function in this file produces a delivery with one reason, and returns once the API reports that reason.

// waitForReason waits until the delivery or one of its attempts has r.reason.
func (n *tracked) waitForReason(t *testing.T, r *reasonRow) {
	t.Helper()
	n.waitUntil(t, "the reason is "+string(r.reason), func(d *notifier.DeliveryState) bool {
		return d.Reason == r.reason || slices.ContainsFunc(d.Attempts, func(a notifier.AttemptView) bool { return a.Reason == r.reason })
	})
}

func hasEnded(d *notifier.DeliveryState) bool { return d.State.Finished() }

func sendAndWaitForReason(t *testing.T, s *reasonEnv, r *reasonRow) {
	s.send(t, s.running, r, message{}).waitForReason(t, r)
}

func sendSecondNotification(t *testing.T, s *reasonEnv, r *reasonRow) {
	s.send(t, s.running, r, message{key: string(r.reason) + "/first"}).waitUntil(t, "the first has ended", hasEnded)
	sendAndWaitForReason(t, s, r)
}

func scheduleForTomorrow(t *testing.T, s *reasonEnv, r *reasonRow) {
	s.send(t, s.running, r, message{more: `, "send_at": "` + time.Now().Add(24*time.Hour).Format(time.RFC3339) + `"`}).waitForReason(t, r)
}

func sendSMS(t *testing.T, s *reasonEnv, r *reasonRow) {
	s.send(t, s.running, r, message{number: "+4930123456"}).waitForReason(t, r)
}

func sendSecondSMS(t *testing.T, s *reasonEnv, r *reasonRow) {
	s.send(t, s.running, r, message{key: string(r.reason) + "/first", number: "+4930123456"}).waitUntil(t, "the first has ended", hasEnded)
	sendSMS(t, s, r)
}

// sendManySMS causes more retries than the retry budget allows in a minute.
func sendManySMS(t *testing.T, s *reasonEnv, r *reasonRow) {
	n := s.send(t, s.running, r, message{number: "+4930123456", copies: 90})
	eventually(t, func() bool {
		var now notifier.Notification
		s.callAPI(t, apiKey, http.MethodGet, "/v1/notifications/"+n.id, "", &now)
		waiting := slices.DeleteFunc(now.Deliveries, func(d notifier.DeliveryState) bool { return d.Reason != r.reason })
		return len(waiting) > 20
	}, func() string { return "many retries wait for the budget" })
}

// storeUnknownFormat changes the address of a paused delivery to one that only a later release could read.
func storeUnknownFormat(t *testing.T, s *reasonEnv, r *reasonRow) {
	pause := s.pause(t, r)
	n := s.send(t, s.running, r, message{number: "+4930123456"})
	s.execSQL(t, `UPDATE delivery SET address = '{"value":["a"]}' WHERE d = (SELECT n FROM notification WHERE key = ?)`, string(r.reason))
	s.callAPI(t, apiKey, http.MethodDelete, "/v1/pauses/"+pause.ID+"?why=a+test", "", &struct{}{})
	n.waitForReason(t, r)
}

func (s *reasonEnv) execSQL(t *testing.T, statement string, args ...any) {
	t.Helper()
	db, err := sql.Open("sqlite", "file:"+filepath.Join(s.dir, "notifier.db")+"?_pragma=busy_timeout(60000)")
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if _, err := db.Exec(statement, args...); err != nil {
		t.Fatal(err)
	}
}

// sendAfterPossibleRename stores a possible rename as another node would, because a reload would affect the other rows.
func sendAfterPossibleRename(t *testing.T, s *reasonEnv, r *reasonRow) {
	s.callAPI(t, apiKey, http.MethodPost, "/v1/suppressions", `{"recipient": "`+string(r.reason)+`", "type": "due"}`, &notifier.Suppression{})
	s.execSQL(t, `INSERT INTO type_rename (type, former, declared) VALUES (?, 'due', false)`, string(r.reason))
	time.Sleep(time.Second) // the node's copy of the renames expires
	sendAndWaitForReason(t, s, r)
}

func sendToUntrustedServer(t *testing.T, s *reasonEnv, r *reasonRow) {
	stranger := s.newStalledReceiver(t)
	stranger.open()
	s.send(t, s.running, r, message{url: stranger.URL}).waitForReason(t, r)
}

func (s *reasonEnv) pause(t *testing.T, r *reasonRow) (p notifier.Pause) {
	t.Helper()
	s.callAPI(t, apiKey, http.MethodPost, "/v1/pauses", `{"type": "`+string(r.reason)+`", "why": "a test"}`, &p)
	return p
}

func sendWhilePaused(t *testing.T, s *reasonEnv, r *reasonRow) {
	s.pause(t, r)
	sendAndWaitForReason(t, s, r)
}

func sendAfterSuppression(t *testing.T, s *reasonEnv, r *reasonRow) {
	s.callAPI(t, apiKey, http.MethodPost, "/v1/suppressions", `{"recipient": "`+string(r.reason)+`"}`, &notifier.Suppression{})
	sendAndWaitForReason(t, s, r)
}

// cancelWithKey cancels a scheduled notification with an API key.
func cancelWithKey(key string) func(*testing.T, *reasonEnv, *reasonRow) {
	return func(t *testing.T, s *reasonEnv, r *reasonRow) {
		n := s.send(t, s.running, r, message{more: `, "send_at": "` + time.Now().Add(time.Hour).Format(time.RFC3339) + `"`})
		s.callAPI(t, key, http.MethodDelete, "/v1/notifications/"+n.id+"?why=a+test", "", &struct{}{})
		n.waitForReason(t, r)
	}
}

// pauseDuringHandshake pauses a type after the attempt has its permit but before the request is
// written.
func pauseDuringHandshake(t *testing.T, s *reasonEnv, r *reasonRow) {
	receiver := s.newStalledReceiver(t)
	n := s.send(t, s.running, r, message{url: receiver.URL})
	eventually(t, func() bool { return receiver.waiting.Load() > 0 }, func() string { return "the receiver is called" })
	s.pause(t, r)
	receiver.open()
	n.waitForReason(t, r)
}

// waitForReasonFromEarlierProcess waits for a reason that runEarlierProcesses caused.
func waitForReasonFromEarlierProcess(t *testing.T, s *reasonEnv, r *reasonRow) {
	s.latestNotification(r).waitForReason(t, r)
}

// permits is the size of an account's permit window.
const permits = 32

// runEarlierProcesses simulates two earlier processes. The first starts on a restored ledger
// and shuts down while deliveries wait for permits. The second leases those, records one
// permit and crashes.
func (s *reasonEnv) runEarlierProcesses(t *testing.T, p *config.Project, gateway *stalledReceiver) {
	t.Helper()
	const number = "+4930123456"
	first := startService(t, p, service.Options{Restored: true})
	s.sendAfterRestore(t, first)

	drained := rowOf(notifier.ReasonDrain)
	s.send(t, first, drained, message{key: "before", recipient: "others", number: number, copies: permits})
	eventually(t, func() bool { return gateway.waiting.Load() == permits }, func() string { return "all permits are ahead of their calls" })
	for _, r := range []notifier.Reason{notifier.ReasonDrain, notifier.ReasonLeaseLapsed, notifier.ReasonWorkerLost} {
		s.send(t, first, rowOf(r), message{number: number}).waitUntil(t, "it is leased", func(d *notifier.DeliveryState) bool { return d.State == notifier.StateSending })
	}
	first.stop()
	eventually(t, func() bool {
		return first.callAPI(t, apiKey, http.MethodGet, "/readyz", "", nil) == http.StatusServiceUnavailable
	}, func() string { return "the engine drains" })
	gateway.open()
	first.end()

	l, err := sqlite.Open(t.Context(), p.LedgerFile)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	const second ledger.Owner = "the second process"
	leased, err := l.Lease(t.Context(), notifier.Lane{Channel: notifier.ChannelSMS, Account: "late", Priority: notifier.PriorityNormal}, permits, second)
	if err != nil {
		t.Fatal(err)
	}
	at := slices.IndexFunc(leased, func(d ledger.Leased) bool { return d.Type == string(notifier.ReasonWorkerLost) })
	if len(leased) != 3 || at < 0 {
		t.Fatalf("got %d leases, want those of the three that were handed back", len(leased))
	}
	if ok, err := l.Permit(t.Context(), second, []ledger.Permit{{LeaseID: leased[at].LeaseID(), For: time.Minute}}); err != nil || !ok[0] {
		t.Fatalf("got no permit: %v, %v", ok, err)
	}
}

// sendAfterRestore sends a notification during the pause that follows a restore, then resumes.
func (s *reasonEnv) sendAfterRestore(t *testing.T, by *running) {
	t.Helper()
	n := s.send(t, by, rowOf(notifier.ReasonLedgerRewound), message{})
	var paused struct{ Pauses []notifier.Pause }
	by.callAPI(t, apiKey, http.MethodGet, "/v1/pauses", "", &paused)
	if len(paused.Pauses) != 1 {
		t.Fatalf("got the pauses %+v, want one", paused)
	}
	by.callAPI(t, apiKey, http.MethodDelete, "/v1/pauses/"+paused.Pauses[0].ID+"?why=a+test", "", &struct{}{})
	n.waitUntil(t, "it is sent", hasEnded)
}

func rowOf(reason notifier.Reason) *reasonRow {
	return &reasonRows[slices.IndexFunc(reasonRows, func(r reasonRow) bool { return r.reason == reason })]
}

// startNode starts a service on Postgres and Redis.
func (s *reasonEnv) startNode(t *testing.T, redis *servertest.Redis) (*running, *config.Project) {
	t.Helper()
	text := strings.Replace(s.config, "ledger: sqlite:notifier.db", "ledger: "+servertest.SharedPostgres(t).Database(t)+"\nclaims: "+redis.URL(), 1)
	name := filepath.Base(t.Name()) + ".yaml"
	p := loadProject(t, s.dir, name, fstest.MapFS{name: {Data: []byte(text)}})
	if _, err := service.Migrate(t.Context(), p.Settings, func(string) {}); err != nil {
		t.Fatal(err)
	}
	return startService(t, p, service.Options{}), p
}

func sendWithoutRedis(t *testing.T, s *reasonEnv, r *reasonRow) {
	redis := servertest.NewRedis(t)
	node, _ := s.startNode(t, redis)
	if err := redis.Kill(); err != nil {
		t.Fatal(err)
	}
	s.send(t, node, r, message{}).waitForReason(t, r)
}

func sendAgainstHeldClaim(t *testing.T, s *reasonEnv, r *reasonRow) {
	redis := servertest.NewRedis(t)
	node, p := s.startNode(t, redis)
	n := s.send(t, node, r, message{})
	n.waitUntil(t, "one attempt has ended", func(d *notifier.DeliveryState) bool { return len(d.Attempts) > 0 && d.State == notifier.StatePending })

	l, err := postgres.Open(t.Context(), p.Ledger)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	store := claims.NewRedis(redisscript.NewRunner(redis.Client()), l.LedgerID())
	claim := claims.Claim{Key: notifier.EffectKey("default", string(r.reason), notifier.ChannelWebhook, s.providers.HTTPURL()+"/"+string(r.reason)), Fence: 1, Owner: "a node that died"}
	eventually(t, func() bool {
		a, err := store.Acquire(t.Context(), claim, time.Hour)
		return err == nil && a.Status == claims.StatusGranted
	}, func() string { return "the claim is free" })
	n.waitForReason(t, r)
}

func eraseScheduled(t *testing.T, s *reasonEnv, r *reasonRow) {
	n := s.send(t, s.running, r, message{more: `, "send_at": "` + time.Now().Add(time.Hour).Format(time.RFC3339) + `"`})
	s.callAPI(t, apiKey, http.MethodPost, "/v1/erasures", `{"recipient": "forgotten"}`, &struct{}{})
	n.waitForReason(t, r)
}

// sendToUnlistedHost sends to a host name that is not on the allowlist.
func sendToUnlistedHost(t *testing.T, s *reasonEnv, r *reasonRow) {
	s.send(t, s.running, r, message{url: strings.Replace(s.providers.HTTPURL(), "127.0.0.1", "localhost", 1)}).waitForReason(t, r)
}
