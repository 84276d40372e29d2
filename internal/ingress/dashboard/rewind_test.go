package dashboard_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/admin"
	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/server/service"
	"github.com/notifier/notifier/internal/storage/ledger"
)

func TestNotification_AfterRewind(t *testing.T) {
	t.Parallel()
	paused := time.Date(2020, 3, 1, 12, 0, 0, 0, time.UTC)
	before := paused.Add(-10 * time.Minute)
	after := paused.Add(10 * time.Minute)
	attempted := func(state notifier.State, reason notifier.Reason, outcome string, started time.Time) notifier.DeliveryState {
		return notifier.DeliveryState{Channel: "apns", State: state, Reason: reason, PossibleEffects: 1,
			Attempts: []notifier.AttemptView{{StartedAt: &started, FinishedAt: &after, Outcome: outcome, Reason: notifier.ReasonLedgerRewound}}}
	}
	held := notifier.DeliveryState{Channel: "apns", State: "pending", Reason: "paused"}
	expired := notifier.DeliveryState{Channel: "apns", State: "expired", Reason: "too_late", EndedAt: after}
	recovered := attempted("sent", "", "sent", before)
	type deliveries = []notifier.DeliveryState
	for name, tc := range map[string]struct {
		deliveries     deliveries
		want, unwanted []string
	}{
		"held beside a sent delivery": {
			deliveries{held, recovered},
			[]string{"1 pending; more may have been sent before a restore", "The message may have arrived, because"},
			[]string{"has not arrived"},
		},
		"expired while held": {
			deliveries{expired},
			[]string{"May have been sent before a restore", "The recipient may get a duplicate"},
			[]string{"Not sent", "Nothing has reached"},
		},
		"two expired while held": {deliveries{expired, expired}, []string{"2 unknown"}, []string{"2 not sent"}},
		"sent after the resume": {
			deliveries{attempted("sent", "", "sent", after)},
			[]string{"Sent, possibly for a second time after a restore", "This attempt may be a duplicate"},
			[]string{"Sent once", "arrived once"},
		},
		"delivered after the resume": {
			deliveries{attempted("delivered", "", "sent", after)},
			[]string{"Delivered, possibly for a second time"},
			nil,
		},
		"sent tombstone": {
			deliveries{recovered},
			[]string{"Sent before a restore; accepted by APNs at 1 Mar 2020 11:50 UTC", "was not sent again"},
			[]string{"second time", "may be a duplicate", "20 min"},
		},
		"unknown tombstone": {
			deliveries{attempted("unknown", "worker_lost", "unknown", before)},
			[]string{"Outcome unknown: the ledger lost the record of an attempt", "Attempt missing from the restored ledger"},
			[]string{"crashed", "interrupted", "20 min"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFake(t)
			n := f.addNotification(notifier.Notification{Type: "price_drop", Recipient: "u_1", AcceptedAt: paused.Add(-time.Hour)}, tc.deliveries...)
			cfg := f.config()
			cfg.Inspector = fixedDetails{Inspector: cfg.Inspector, details: admin.Details{Rewinds: []notifier.Pause{{Cause: notifier.PauseRewound, Since: paused}}}}
			page := newSite(cfg).get(t, "/notifications/"+n.ID.String())
			page.wantText(t, http.StatusOK, tc.want...)
			for _, text := range tc.unwanted {
				if got := page.text("main"); strings.Contains(got, text) {
					t.Errorf("the page contains %q: %s", text, got)
				}
			}
		})
	}
}

// The doubt begins with the restore, outlasts its pause, and does not extend to later messages.
func TestNotification_PausedAcrossRestore(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	_, text := startSimulator(t, dir)
	project := loadProject(t, dir, config.FileName, fstest.MapFS{
		config.FileName:           {Data: []byte(text + "\napi_keys:\n" + apiKeyConfigLine("on-call", apiKey, "send, read, operate"))},
		"policies/note.yaml":      {Data: []byte("order: claim_first\nchannels: [sms]\n")},
		"templates/note/sms.yaml": {Data: []byte("text: hello\n")},
	})
	node := startService(t, project, service.Options{})
	send := func(key string) string {
		var n notifier.Notification
		const body = `{"type": "note", "recipient": "u_1", "to": {"sms": "+12025550123"}}`
		node.callAPI(t, apiKey, http.MethodPost, "/v1/notifications", body, &n, "Idempotency-Key", key)
		return "/notifications/" + n.ID.String()
	}
	waitForText := func(path, want string) {
		t.Helper()
		site := node.signIn(t)
		read := func() string { return site.get(t, path).text("main") }
		eventually(t, func() bool { return strings.Contains(read(), want) }, read)
	}
	const (
		ordinary = "Nothing has reached the recipient; an operator can resume it"
		doubtful = "Pending, but may have been sent before a restore: sending is paused"
	)
	node.callAPI(t, apiKey, http.MethodPost, "/v1/pauses", `{"type": "note", "why": "a test"}`, &struct{}{})
	earlier := send("earlier")
	waitForText(earlier, ordinary)

	node.end()
	node = startService(t, project, service.Options{Restored: true})
	waitForText(earlier, doubtful)

	var active struct{ Pauses []notifier.Pause }
	node.callAPI(t, apiKey, http.MethodGet, "/v1/pauses", "", &active)
	for _, p := range active.Pauses {
		if p.Cause == notifier.PauseRewound {
			node.callAPI(t, apiKey, http.MethodDelete, "/v1/pauses/"+p.ID, "", &struct{}{})
		}
	}
	waitForText(earlier, doubtful)
	waitForText(send("later"), ordinary)
}

// newRestoredSite returns a dashboard for a ledger that has been paused for a restore since the given time.
func newRestoredSite(f *fake, since time.Time) *site {
	cfg := f.config()
	cfg.Inspector = fixedDetails{Inspector: cfg.Inspector, details: admin.Details{Rewinds: []notifier.Pause{{Cause: notifier.PauseRewound, Since: since}}}}
	return newSite(cfg)
}

func TestGroup_WarnsOfDuplicatesAfterRewind(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	ended := time.Now().Add(-time.Minute)
	expired := notifier.DeliveryState{Channel: "apns", Account: "shop", State: "expired", Reason: "too_late", EndedAt: ended}
	f.addNotification(notifier.Notification{Type: "price_drop", Recipient: "u_1", AcceptedAt: ended.Add(-time.Hour)}, expired)
	// The newest row was scheduled for after the restore, so it cannot have arrived.
	f.addNotification(notifier.Notification{Type: "price_drop", Recipient: "u_2", AcceptedAt: ended.Add(-30 * time.Minute), SendAt: ended},
		expired)
	f.unresolved = []ledger.UnresolvedGroup{{Type: "price_drop", Channel: "apns", Account: "shop", State: "expired", Reason: "too_late",
		Hour: ended.Truncate(time.Hour), Oldest: ended, Count: 2}}
	s := newRestoredSite(f, ended.Add(-time.Minute))
	s.get(t, s.get(t, "/attention").link("Review")).wantText(t, http.StatusOK, "may cause duplicates")
}

func TestNotification_RedriveIsNotTheMainActionAfterRewind(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	ended := time.Now().Add(-time.Minute)
	n := f.addNotification(notifier.Notification{Type: "price_drop", Recipient: "u_1", AcceptedAt: ended.Add(-time.Hour)},
		notifier.DeliveryState{Channel: "apns", State: "expired", Reason: "too_late", EndedAt: ended})
	page := newRestoredSite(f, ended.Add(-time.Minute)).get(t, "/notifications/"+n.ID.String())
	page.wantText(t, http.StatusOK, "Redrive…")
	for _, button := range page.findElements("summary") {
		if attr(button, "class") == "button" {
			t.Errorf("%q is the main action, although the message may have arrived", textOf(button))
		}
	}
}

func TestNotification_UnknownPushWithoutContentOffersNoRedrive(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	n := f.addNotification(notifier.Notification{Type: "price_drop", Recipient: "u_1", AcceptedAt: time.Now()},
		notifier.DeliveryState{Channel: "apns", State: "unknown", Reason: "worker_lost", PossibleEffects: 1})
	cfg := f.config()
	cfg.Inspector = fixedDetails{Inspector: cfg.Inspector, details: admin.Details{ContentRemoved: true}}
	text := newSite(cfg).get(t, "/notifications/"+n.ID.String()).text("main")
	if !strings.Contains(text, "accept a possible loss") || strings.Contains(text, "risk a second alert") {
		t.Errorf("want only the advice to accept the loss: %s", text)
	}
}
