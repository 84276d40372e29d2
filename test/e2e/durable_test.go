package e2e

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/fstest"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/api"
	"github.com/notifier/notifier/caps"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/webhook"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/ledger/sqlite"
	"github.com/notifier/notifier/policy"
	"github.com/notifier/notifier/templates"
)

// The server is killed right after each 202, and the next process must deliver the notification. Each round
// submits one message of each order, alternating which is last.
func TestDurable_KilledAfterEveryAnswer(t *testing.T) {
	t.Parallel()
	kills := byScale(8, 100)
	sim := startProviders(t)
	dir := writeInstallation(t, sim, 0, map[string]string{
		"claim_first": quickPolicy(notifier.OrderClaimFirst, 0),
		"send_first":  outlastKills(quickPolicy(notifier.OrderSendFirst, 0), kills),
	})
	s := newServer(t, testkit.Binary(t), dir)
	s.start()
	var ids []string
	permitted := map[string]bool{}
	for i := range kills {
		types := []string{"claim_first", "send_first"}
		if i%2 == 1 {
			slices.Reverse(types)
		}
		for j, typ := range types {
			m := message{Key: fmt.Sprintf("key-%d-%d", i, j), Type: typ, Recipient: fmt.Sprintf("u_%d", i),
				To: addressesFor(sim, []string{"apns", "webhook"}[i/2%2], 2*i+j), Data: map[string]string{"text": "hello"}}
			id, status, err := s.post(m)
			if err != nil || status != http.StatusAccepted {
				t.Fatalf("message %d of round %d was answered %d, %v", j, i, status, err)
			}
			ids = append(ids, id)
		}
		s.kill()
		for _, l := range readOpenLeases(t, s.ledgerPath()) {
			permitted[l.id] = permitted[l.id] || l.permitted
		}
		s.start()
		for _, id := range ids[2*i:] {
			if _, ok := s.getNotification(id); !ok {
				t.Fatalf("after kill %d the notification %s is gone", i, id)
			}
		}
	}
	notes := s.awaitFinished(ids)
	sent := map[notifier.Order]int{}
	for i := range notes {
		d := notes[i].Deliveries[0]
		switch {
		case d.State == notifier.StateSent:
			sent[notes[i].Order]++
		case notes[i].Order == notifier.OrderClaimFirst && d.State == notifier.StateUnknown && permitted[d.ID.String()]:
			// The kill came between the permit and the outcome, which is the only time that claim_first may lose a
			// message.
		default:
			t.Errorf("%s %s ended %s %s", notes[i].Order, d.ID, d.State, d.Reason)
		}
	}
	s.killAndCheckInvariants(sim.Effects(), notes)
	t.Logf("%d kills; sent: %v; claim-first permits open at a kill: %d", kills, sent, kills-sent[notifier.OrderClaimFirst])
}

// notSynced is checkDurable's result for a commit that is written but not yet synced.
const notSynced = "its commit was in the log and not on the disk"

// Every 202 is sent only after its commit has been synced, so it survives a power failure.
func TestDurable_SyncedBeforeEveryAnswer(t *testing.T) {
	t.Parallel()
	for _, e := range findEarlyResponses(t, registerSyncRecorder(t)) {
		t.Errorf("a 202 left too early: %s", e)
	}
}

// TestDurable_SyncedBeforeEveryAnswer must be able to fail. This test drops all syncs, as the mutant_sync_off build
// does.
func TestDurable_SeesAMissingSync(t *testing.T) {
	t.Parallel()
	recorder := registerSyncRecorder(t)
	recorder.skipSyncs = true
	early := findEarlyResponses(t, recorder)
	if !slices.ContainsFunc(early, func(e string) bool { return strings.Contains(e, notSynced) }) {
		t.Errorf("without syncs %d answers are said to have left too early: %v; want some that were not on the disk", len(early), early)
	}
}

// findEarlyResponses sends concurrent requests through the real handler, engine and ledger, and returns the
// 202s that were sent before their commit was synced.
func findEarlyResponses(t *testing.T, recorder *syncRecorder) (all []string) {
	t.Helper()
	const callers, each = 8, 10
	early := make(chan string, callers*each)
	handler := startInProcess(t, sqlite.WithVFS(recorder.name))
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		key := r.Header.Get("Idempotency-Key")
		handler.ServeHTTP(&onStatus{ResponseWriter: w, look: func(status int) {
			if why := recorder.whyNotDurable(key); status == http.StatusAccepted && why != "" {
				early <- key + ": " + why
			}
		}}, r)
	}))
	defer srv.Close()
	s := &server{t: t, base: srv.URL}
	var group sync.WaitGroup
	for c := range callers {
		group.Go(func() {
			for i := range each {
				m := message{Key: fmt.Sprintf("key-%d-%d", c, i), Type: "note", Recipient: "u_1", Data: map[string]string{"text": "hello"},
					To: map[string][]map[string]string{"webhook": {{"url": fmt.Sprintf("https://example.com/%d/%d", c, i)}}}}
				if _, status, err := s.post(m); err != nil || status != http.StatusAccepted {
					t.Errorf("%s was answered %d, %v", m.Key, status, err)
				}
			}
		})
	}
	group.Wait()
	close(early)
	for e := range early {
		all = append(all, e)
	}
	commits, writes, synced := recorder.counts()
	if commits == 0 {
		t.Errorf("the recorder saw no commit at all")
	}
	t.Logf("%d answers, %d commits, %d of %d writes to the log synced", callers*each, commits, synced, writes)
	return all
}

// onStatus is a ResponseWriter that passes the status to a callback before writing it.
type onStatus struct {
	http.ResponseWriter
	look func(status int)
}

func (w *onStatus) WriteHeader(status int) {
	w.look(status)
	w.ResponseWriter.WriteHeader(status)
}

// startInProcess starts an engine on a SQLite file, with a provider that accepts everything, and returns its
// HTTP handler.
func startInProcess(t *testing.T, opts ...sqlite.Option) http.Handler {
	t.Helper()
	ctx, stop := context.WithCancel(context.Background())
	ledger, err := sqlite.Open(ctx, filepath.Join(t.TempDir(), "ledger.db"), opts...)
	if err != nil {
		t.Fatal(err)
	}
	policies, problems := policy.Load(fstest.MapFS{"note.yaml": {Data: []byte(
		"order: send_first\nexpires_after: 1h\nchannels: [{channel: webhook, account: out}]\ndata: {text: {required: true}}\n")}}, ".")
	rendered, more := templates.Load(fstest.MapFS{"note/webhook.yaml": {Data: []byte("body: {text: \"{{.text}}\"}\n")}}, ".")
	for _, p := range append(problems, more...) {
		if !p.Warning {
			t.Fatal(p)
		}
	}
	engine, err := delivery.New(delivery.Config{
		Ledger: ledger, Claims: claims.NewMemory(), Caps: caps.NewMemory(), Policies: policies, Templates: rendered,
		Kinds:     map[notifier.Channel]channels.Kind{notifier.ChannelWebhook: webhook.Kind{}},
		Accounts:  map[notifier.Channel]map[string]delivery.Account{notifier.ChannelWebhook: {"out": {Channel: acceptingProvider{}}}},
		SoleOwner: true,
	})
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- engine.Run(ctx) }()
	t.Cleanup(func() {
		stop()
		if err := errors.Join(<-ended, ledger.Close()); err != nil {
			t.Error(err)
		}
	})
	testkit.Eventually(t, "the engine accepts", func() bool {
		_, err := engine.Ready(ctx)
		return err == nil
	})
	return api.NewHandler(api.Config{Accepter: engine, Reader: ledger, Waiter: engine, Health: engine})
}

type acceptingProvider struct{}

func (acceptingProvider) Send(_ context.Context, c *channels.Call) channels.Result {
	if err := c.Guard.Pass(); err != nil {
		return channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonGate}
	}
	return channels.Result{Outcome: notifier.OutcomeSent, ProviderStatus: "200"}
}

func (acceptingProvider) Close() error { return nil }
