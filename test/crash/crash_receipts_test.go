package crash

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// A node is killed during a batch of receipts, and again as soon as it has acknowledged the provider's retry. Every
// receipt, suppression, fallback and event then exists exactly once.
func TestCrash_ReceiptBatch(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	for _, tc := range []struct{ ledger, point string }{
		{"sqlite", "advance.before"},
		{"postgres", "advance.after"},
		{"pgbouncer session", "advance.before"},
		{"pgbouncer transaction", "advance.after"},
	} {
		t.Run(tc.ledger, func(t *testing.T) {
			t.Parallel()
			testReceiptBatchCrash(t, tc.ledger, tc.point)
		})
	}
}

// finalEvent returns the event that follows "processed" for message i.
func finalEvent(i int) string {
	switch i % 20 {
	case 5:
		return "bounce"
	case 10:
		return "spamreport"
	}
	return "delivered"
}

func testReceiptBatchCrash(t *testing.T, ledger, point string) {
	const emails = 600
	bounces, complaints := emails/20, emails/20
	const routed = e2e.QuickRetries + "order: send_first\nlease: 2m\nroute: first\n" +
		"channels: [{channel: email, template: note, give_up_after: 30m, send_timeout: 1m}, {channel: apns, template: note, send_timeout: 1m}]\n"
	sim := e2e.StartProviders(t)
	dir := e2e.WriteInstallation(t, sim, 8, map[string]string{"note": e2e.QuickPolicy(notifier.OrderSendFirst, 0), "routed": routed})
	webhook := e2e.AddSendGridWebhook(t, dir)
	e2e.ReplaceInConfig(t, dir, "channels:\n", "tenants: {default: {events: {}}}\nchannels:\n")
	faults := t.TempDir()
	s := e2e.NewServer(t, testkit.Binary(t, "faultpoint"), folderWithEventLedger(t, dir, ledger), "NOTIFIER_FAULT_DIR="+faults)
	s.Start()

	messages := make([]e2e.Message, emails)
	for i := range messages {
		messages[i] = e2e.MessageTo(sim, "note", "email", i)
		if finalEvent(i) == "bounce" {
			messages[i].Type = "routed"
			maps.Copy(messages[i].To, e2e.AddressesFor(sim, "apns", i))
		}
	}
	ids := s.MustSendBatch(messages)
	sent := s.AwaitFinished(ids)
	events := e2e.SendGridEvents("processed", sent...)
	for i, n := range sent {
		events = append(events, e2e.SendGridEvents(finalEvent(i), n)...)
	}

	// The fallbacks are paused, so that a kill cannot interrupt one and cause a retry.
	e2e.NewCLI(t, nil).MustRun("pause", "-server", s.URL(), "-channel", "apns", "-why", "test")
	testkit.WriteFiles(t, faults, map[string]string{"any." + point: "kill"})
	testkit.Eventually(t, "the batch kills the node", func() bool {
		if webhook.Post(s, events) == nil {
			t.Fatal("the batch was acknowledged before its routes had advanced")
		}
		return e2e.StatusOf(strings.TrimPrefix(s.URL(), "http://")+"/healthz") != http.StatusOK
	})
	s.AwaitDeath()
	s.Start()
	testkit.Eventually(t, "the retry is acknowledged", func() bool { return webhook.Post(s, events) == nil })
	s.Kill()
	s.Start()
	pause, _, _ := strings.Cut(e2e.NewCLI(t, nil).MustRun("pauses", "-server", s.URL()), " ")
	e2e.NewCLI(t, nil).MustRun("resume", pause, "-server", s.URL(), "-why", "test")

	finished := s.AwaitFinished(ids)
	for i, n := range finished {
		wantState, wantEffects := notifier.StateDelivered, 1
		if finalEvent(i) == "bounce" {
			wantState, wantEffects = notifier.StateRejected, 2
		}
		if email := &n.Deliveries[0]; email.State != wantState || len(email.Receipts) != 2 {
			t.Errorf("message %d: got %s with %+v, want %s with two receipts", i, email.State, email.Receipts, wantState)
		}
		if got := e2e.CountEffects(e2e.EffectsOf(sim, messages[i].Addresses())); got != wantEffects {
			t.Errorf("message %d: the providers got %d messages, want %d", i, got, wantEffects)
		}
	}
	if got := len(testkit.Suppressions(t, s.URL(), "channel=email&limit=100")); got != bounces+complaints {
		t.Errorf("got %d suppressions, want %d", got, bounces+complaints)
	}
	wantEachEventOnce(s, finished)
}

// folderWithEventLedger returns the installation in dir, or a copy that uses Postgres and captures events.
func folderWithEventLedger(t *testing.T, dir, ledger string) string {
	if ledger == "sqlite" {
		return dir
	}
	url := e2e.LedgerDatabase(t)
	if err := postgres.CaptureEvents(t.Context(), url, true); err != nil {
		t.Fatal(err)
	}
	if mode, pooled := strings.CutPrefix(ledger, "pgbouncer "); pooled {
		url = servertest.NewPgBouncer(t, servertest.SharedPostgres(t), "pool_mode = "+mode).URL(url)
	}
	return e2e.NodeFolder(t, dir, url, servertest.SharedRedis(t).URL())
}

// wantEachEventOnce waits until the feed has the final state of every delivery, and checks that no event is repeated.
func wantEachEventOnce(s *e2e.Server, finished []notifier.Notification) {
	var events []notifier.Event
	var cursor string
	for _, n := range finished {
		for _, d := range n.Deliveries {
			testkit.Eventually(s.T, "the feed has the final state of "+d.ID.String(), func() bool {
				if slices.ContainsFunc(events, func(e notifier.Event) bool { return e.Delivery == d.ID && e.State == d.State }) {
					return true
				}
				var page notifier.EventPage
				_, _ = s.RequestJSON(http.MethodGet, "/v1/events?limit=1000&cursor="+cursor, "", &page) // an error is retried
				events = append(events, page.Events...)
				cursor = cmp.Or(page.NextCursor, cursor)
				return false
			})
		}
	}
	for i, e := range events {
		isSame := func(other notifier.Event) bool {
			return other.Delivery == e.Delivery && other.State == e.State
		}
		if slices.ContainsFunc(events[:i], isSame) {
			s.T.Errorf("the feed repeats %+v", e)
		}
	}
}
