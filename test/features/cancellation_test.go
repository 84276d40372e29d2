package features

import (
	"encoding/json"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// reminders sends versions of each recipient's booking through the command line.
type reminders struct {
	*testing.T
	server *e2e.Server
}

func (r reminders) run(wantCode int, recipient, version string, flags ...string) (n notifier.Notification) {
	r.Helper()
	args := []string{"send", "-json", "-type", "reminder", "-recipient", recipient, "-entity", "booking", "-version", version}
	stdout, stderr, code := r.server.Command(r.T, append(args, flags...)...)
	if err := json.Unmarshal([]byte(stdout), &n); err != nil || code != wantCode {
		r.Fatalf("%v: got exit code %d, want %d:\n%s%s", flags, code, wantCode, stdout, stderr)
	}
	return n
}

func (r reminders) send(recipient, version string, flags ...string) notifier.Notification {
	r.Helper()
	key := recipient + "/" + version
	return r.run(0, recipient, version, append(flags, "-key", key, "-to", "email="+recipient+"@example.com", "-data", "text="+key)...)
}

func (r reminders) cancel(wantCode int, recipient, version string) notifier.Notification {
	r.Helper()
	return r.run(wantCode, recipient, version, "-key", recipient+"/cancel/"+version, "-cancel")
}

const reminderPolicy = e2e.QuickRetries + "order: send_first\nchannels: [{channel: email, template: note}]\nrequire_entity: true\n"

func TestCancellation_ThroughPauseAndRestart(t *testing.T) {
	t.Parallel()
	onBothLedgers(t, func(t *testing.T, place func(string) string) {
		sim := e2e.StartProviders(t)
		s := e2e.NewServer(t, testkit.Binary(t), place(e2e.WriteInstallation(t, sim, 0, map[string]string{"reminder": reminderPolicy})))
		s.Start()
		r := reminders{t, s}
		pause := regexp.MustCompile(`pau_\w+`).FindString(s.WantCommand(t, 0, "", "pause", "-type", "reminder", "-why", "test"))

		stopped := r.send("before", "1")
		cancellation := r.cancel(0, "before", "2")
		if want := `"action":"cancel","tenant":"default","target":"` + stopped.ID.String(); !strings.Contains(s.ReadLog(), want) {
			t.Errorf("the log lacks %s, which a restore needs", want)
		}
		r.cancel(0, "after", "2")
		r.cancel(0, "rebooked", "1")
		ids := []string{stopped.ID.String(), r.send("after", "2").ID.String(), r.send("rebooked", "2").ID.String(), r.send("higher", "5").ID.String()}
		if late := r.cancel(3, "higher", "4"); late.Deliveries[0].Reason != notifier.ReasonStale {
			t.Errorf("a cancellation below the highest version is %+v, want stale", late.Deliveries)
		}
		s.Stop()
		s.Start()
		if replay := r.cancel(0, "before", "2"); replay.ID != cancellation.ID || !replay.Cancel || replay.State != notifier.StateCancelled {
			t.Errorf("the replay is %+v, want the cancellation %s", replay, cancellation.ID)
		}
		s.WantCommand(t, 0, "", "resume", pause)
		s.AwaitFinished(ids)

		s.WantCommand(t, 1, "key_reused", "send", "-type", "reminder", "-recipient", "higher", "-entity", "booking", "-version", "5", "-key", "higher/5", "-cancel")
		for _, n := range []notifier.Notification{stopped, cancellation} {
			delivery := n.Deliveries[0].ID.String()
			s.Command(t, "redrive", delivery, "-why", "test") // whether or not these are refused, nothing may arrive
			s.Command(t, "resend", delivery, "-key", "again", "-why", "test", "-wait", "30s")
		}
		s.AwaitFinished(append(ids, cancellation.ID.String()))
		var got []string
		for _, entry := range sim.Inbox() {
			got = append(got, entry.Address)
		}
		if slices.Sort(got); !slices.Equal(got, []string{"higher@example.com", "rebooked@example.com"}) {
			t.Errorf("emails went to %v, want only higher and rebooked", got)
		}
		for _, id := range []notifier.ID{stopped.ID, cancellation.ID} {
			page := s.ReadPage("/notifications/" + id.String())
			if !strings.Contains(page, "Version 1") || !strings.Contains(page, "Version 2") {
				t.Errorf("the page of %s does not list both versions:\n%s", id, page)
			}
		}
	})
}

func TestCancellation_RejectsPartsOfAMessage(t *testing.T) {
	t.Parallel()
	s := e2e.NewServer(t, testkit.Binary(t), e2e.WriteInstallation(t, e2e.StartProviders(t), 0, map[string]string{"reminder": reminderPolicy}))
	s.Start()
	const versioned = `"entity": "booking", "version": 1, "cancel": true`
	for fields, want := range map[string]string{
		`"cancel": true`:                                       "entity",
		`"entity": "booking", "cancel": true`:                  "version",
		`"entity": "booking", "version": 1, "cancel": "yes"`:   "cancel",
		versioned + `, "to": {"email": "ann@example.com"}`:     "to",
		versioned + `, "data": {"text": "a"}`:                  "data",
		versioned + `, "send_at": "2026-01-01T00:00:00Z"`:      "send_at",
		versioned + `, "created_at": "2020-01-01T00:00:00Z"`:   "",
		versioned + `, "to": null, "data": {}, "locale": "fr"`: "",
	} {
		var problem struct{ Field string }
		resp, err := s.RequestJSON(http.MethodPost, "/v1/notifications", `{"key": "k", "type": "reminder", "recipient": "u_1", `+fields+`}`, &problem)
		if err != nil || problem.Field != want || (resp.StatusCode == http.StatusBadRequest) != (want != "") {
			t.Errorf("%s: got %v, %+v, %v; want the field %q", fields, resp, problem, err, want)
		}
	}
}

// A cancel reports the notifications that had replaced an unsent version, and no others.
func TestCancel_ReportsReplacedVersions(t *testing.T) {
	t.Parallel()
	onBothLedgers(t, func(t *testing.T, place func(string) string) {
		s := e2e.NewServer(t, testkit.Binary(t), place(e2e.WriteInstallation(t, e2e.StartProviders(t), 0, map[string]string{"reminder": reminderPolicy})))
		s.Start()
		r := reminders{t, s}
		later := []string{"-send-at", time.Now().Add(time.Hour).Format(time.RFC3339)}
		r.send("sent", "1", "-wait", "30s")
		r.cancel(0, "cancelled", "1")
		for _, recipient := range []string{"moved", "single"} {
			r.send(recipient, "1", later...)
		}
		for _, recipient := range []string{"moved", "single", "sent", "cancelled", "new"} {
			r.send(recipient, "2", later...)
		}
		s.WantCommand(t, 0, "1 of these replaced earlier versions", "cancel", "-key", "single/2")
		for _, dryRun := range []string{"true", "false"} {
			var got struct{ Cancelled, Replaced int }
			_, err := s.RequestJSON(http.MethodPost, "/v1/cancellations", `{"filter": {"type": "reminder"}, "everyone": true, "dry_run": `+dryRun+`}`, &got)
			if err != nil || got.Cancelled != 6 || got.Replaced != 1 {
				t.Errorf("dry run %s: got %+v, %v; want four newest and two stale versions, of which one replaced another", dryRun, got, err)
			}
		}
	})
}
