package service_test

import (
	"encoding/json"
	"fmt"
	"html"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/fanout"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/storage/sqlite"
	"github.com/notifier/notifier/internal/testkit/ledgertest"
)

const day = 24 * time.Hour

// storeOldReminders stores three notifications that were accepted 60 days ago, each with its key as the recipient:
// "history" failed at once, "failed" did so yesterday, and "waiting" is due in 30 days.
func storeOldReminders(t *testing.T, open func(clock func() time.Time) (l store.Database, closeLedger func())) {
	t.Helper()
	clock, now := ledgertest.NewClock(), time.Now()
	clock.Add(now.Add(-60 * day).Sub(clock.Now()))
	l, closeLedger := open(clock.Now)
	defer closeLedger()
	lane := notifier.Lane{Channel: notifier.ChannelEmail, Account: "main", Priority: notifier.PriorityNormal}
	for key, due := range map[string]time.Time{"history": clock.Now(), "failed": now.Add(-day), "waiting": now.Add(30 * day)} {
		_, err := l.Accept(t.Context(), []ledger.Intent{{
			Tenant: "acme", Key: key, Type: "send_first", Recipient: key, Order: notifier.OrderSendFirst, SendAt: due, ExpiresAt: due.Add(2 * day), KeepFor: 7 * day,
			Deliveries: []notifier.Delivery{{Lane: lane, Address: notifier.Address{Value: key + "@example.com"}, EffectKey: key, Content: []byte(`{}`), Terms: notifier.Terms{Lease: time.Minute}}},
		}})
		noError(t, err)
	}
	for range 2 {
		leased, err := l.Lease(t.Context(), lane, 10, "me")
		if err != nil || len(leased) != 1 {
			t.Fatalf("got %d leases, %v; want 1", len(leased), err)
		}
		_, err = l.Complete(t.Context(), "me", []ledger.Completion{{LeaseID: leased[0].LeaseID(), State: notifier.StateDead, Reason: notifier.ReasonAttemptsUsed}})
		noError(t, err)
		clock.Add(59*day + time.Minute)
	}
}

func TestReminders(t *testing.T) {
	t.Parallel()
	for name, prepare := range map[string]func(*testing.T) (settings string){
		"sqlite": func(t *testing.T) string {
			path := filepath.Join(t.TempDir(), "ledger.db")
			storeOldReminders(t, func(clock func() time.Time) (store.Database, func()) {
				l, err := sqlite.Open(t.Context(), path, sqlite.WithClock(clock))
				noError(t, err)
				return l, func() { noError(t, l.Close()) }
			})
			return fmt.Sprintf("ledger: %q\n", "sqlite:"+path)
		},
		"postgres": func(t *testing.T) string {
			url, settings := newMigratedStores(t)
			storeOldReminders(t, func(clock func() time.Time) (store.Database, func()) {
				l, err := postgres.Open(t.Context(), url, postgres.WithClock(clock))
				noError(t, err)
				return l, l.Close
			})
			return settings
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := startNode(t, prepare(t)+tenantKeys()+simulatedAccounts(startSimulator(t), ""), "email")
			n.checkOldReminders()
			n.checkMovedReminder()
			n.checkScheduledFanout()
		})
	}
}

// wantKeys checks the idempotency keys that a search finds.
func (n *node) wantKeys(query string, want ...string) []notifier.Notification {
	n.t.Helper()
	var page struct{ Notifications []notifier.Notification }
	noError(n.t, json.Unmarshal([]byte(n.callAs("acme", `"notifications"`, "GET /v1/notifications?"+query, "")), &page))
	var got []string
	for _, found := range page.Notifications {
		got = append(got, found.Key)
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		n.t.Fatalf("%s: found %v, want %v", query, got, want)
	}
	return page.Notifications
}

// Default time ranges include a reminder that is waiting or ended recently, however long ago it was accepted.
func (n *node) checkOldReminders() {
	n.wantKeys("recipient=history")
	n.wantKeys("recipient=failed", "failed")
	n.wantKeys("address=failed@example.com&state=dead", "failed")
	n.wantKeys("state=dead", "failed")
	n.wantKeys("type=send_first", "waiting")
	n.callAs("acme", `"redriven":1`, "POST /v1/redrives", `{"filter": {"type": "send_first"}, "everyone": true, "dry_run": true, "expires_at": "`+time.Now().Add(time.Hour).Format(time.RFC3339)+`"}`)
	n.callAs("acme", `"cancelled":1`, "POST /v1/cancellations", `{"filter": {"type": "send_first"}, "everyone": true, "dry_run": true}`)

	b := newPageClient(n.t, n.URL())
	b.signIn("acme")
	follow := func(page, pattern string) string {
		n.t.Helper()
		link := regexp.MustCompile(`href="[./]*(` + pattern + `[^"]*)"`).FindStringSubmatch(page)
		if link == nil {
			n.t.Fatalf("no link matches %s:\n%s", pattern, page)
		}
		_, page = b.get("/" + html.UnescapeString(link[1]))
		return page
	}
	_, groups := b.get("/attention")
	group := follow(groups, `attention\?group=`)
	failed := follow(follow(group, `notifications\?[^"]*ended=`), "notifications/ntf_")
	follow(follow(failed, `notifications\?[^"]*q=failed`), "notifications/ntf_")
	follow(group, "notifications/ntf_")

	n.callAs("acme", `"cancelled":1`, "POST /v1/cancellations", `{"key": "waiting"}`)
	n.wantKeys("recipient=waiting&state=cancelled", "waiting")
}

// A superseded version shows at once that it will not be sent.
func (n *node) checkMovedReminder() {
	schedule := func(want string, version, days int) {
		n.t.Helper()
		body := fmt.Sprintf(`{"type": "claim_first", "key": "v%d", "recipient": "u_1", "to": {%s}, "entity": "visit", "version": %[1]d, "send_at": %[3]q}`,
			version, toEmail(""), time.Now().Add(time.Duration(days)*day).Format(time.RFC3339))
		n.expectResponse(want, postNotification, body, "Authorization", "Bearer acme", "Prefer", "wait=0")
	}
	schedule("send_at must be at most 400 days in the future", 1, 401)
	schedule(`"reason":"scheduled"`, 1, 399)
	n.wantKeys("reason=scheduled", "v1")
	schedule(`"reason":"scheduled"`, 2, 90)
	current, old := n.wantKeys("reason=scheduled", "v2")[0], n.wantKeys("state=pending&reason=stale", "v1")[0]
	if d := old.Deliveries[0]; d.Reason != notifier.ReasonStale || d.NextAttemptAt != nil || current.Deliveries[0].NextAttemptAt == nil {
		n.t.Errorf("got %+v and %+v, want a next attempt only for the newer version", d, current.Deliveries[0])
	}
	b := newPageClient(n.t, n.URL())
	b.signIn("acme")
	_, page := b.get("/notifications/" + old.ID.String())
	page = regexp.MustCompile(`(?s)<section id="versions".*?</section>`).ReplaceAllString(page, "") // it describes the newer version too
	if !strings.Contains(page, "Will not be sent: a newer") || strings.Contains(page, "next attempt") {
		n.t.Errorf("the page does not say that the version will not be sent:\n%s", page)
	}
}

// A fan-out is still open, and so reports its progress, when its members are sent.
func (n *node) checkScheduledFanout() {
	sendAt := time.Now().Add(90 * day).Truncate(time.Second)
	n.callAs("acme", `"status":202`, postFanout, strings.Replace(fanoutToAnnAndBob("f"), "{", `{"send_at": "`+sendAt.Format(time.RFC3339)+`", `, 1))
	var f fanout.Fanout
	noError(n.t, json.Unmarshal([]byte(n.callAs("acme", `"pending":2`, "GET /v1/fanouts/"+fanout.ID("acme", "f"), "")), &f))
	if open := f.ClosesAt.Sub(sendAt).Round(day); open != 7*day {
		n.t.Errorf("the fan-out closes %s after send_at, want the dedupe window", open)
	}
}
