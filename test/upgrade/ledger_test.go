//go:build compat

package upgrade

import (
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"
	_ "modernc.org/sqlite"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// recording holds the API responses that a release returned when its ledger was saved.
type recording struct {
	Notifications map[string]map[string]any // by key
	Suppressions  []map[string]any
	Pauses        []map[string]any
	// Link is the unsubscribe link from an fx_mail email to reader@example.com.
	Link string
	// Pause is the ID of the pause that blocks the group "paused".
	Pause string
	// Groups lists the notification IDs by scenario.
	Groups map[string][]string
	// States counts the deliveries of each group by "state/reason".
	States map[string]map[string]int
	// Requests holds request bodies by name. A group's entry is the request of its first notification.
	Requests map[string]map[string]any
	// Searches maps each query to the notification IDs that it returned, in order.
	Searches map[string][]string

	// These fields are set only in recordings from 0.3.0 onwards.
	Recorded  int64                      // Unix time
	IDs       map[string]string          // by the names in Requests
	Receipts  map[string]json.RawMessage // provider events, by the same names
	Responses map[string]map[string]any  // by path
	Events    []any
	Cursors   map[string]int // the number of events before each saved cursor
	Hook      eventBatch     // the batch that the webhook had not acknowledged

	// These fields are set only in recordings from 0.4.0 onwards.
	Views     map[string]recording                      // the Responses and Searches of each tenant
	Tenants   map[string]string                         // by the names in Requests, like the following fields
	Links     map[string]string                         // unsubscribe URLs
	Callbacks map[string]struct{ URL, Delivery string } // where the SMS gateway posts receipts
	Webhooks  map[string][]map[string]any               // the requests that the release sends for each delivery

	// Replies lists the incoming SMS in order. It is set only in recordings from 0.5.0 onwards.
	Replies []incomingSMS

	// These fields are set only in recordings from 0.6.0 onwards.
	Numbers map[string]string         // phone numbers by scenario
	Resends map[string]recordedResend // by the names in IDs

	// These fields are set only in recordings from 0.7.0 onwards.
	Replays          []recordedReplay
	BlockedSpellings []string         // spellings of numbers that have a STOP or a suppression
	Removable        string           // the ID of the suppression of unblocked@example.com
	Outdated         int64            // a Unix time before the recipients rejoined their groups and topics
	Cutoffs          map[string]int64 // by the names in IDs: a Unix time after the last outcome of that notification's day
	Hello            map[string]any   // the first notification of project.txtar

	// These fields are set only in recordings from 0.8.0 onwards.
	Addresses map[string]string         // by the names in IDs, as the provider logs them
	Statuses  map[string]recordedStatus // by the same names
	Bounces   []json.RawMessage         // forwarded reports
	Redrives  []struct{ Body, Response map[string]any }

	// Failing lists the types that were failing, in order. It is set only in recordings from 0.11.0 onwards.
	Failing []string

	// Secrets lists the secrets with which the release signed each webhook, by the names in IDs. It is set only in
	// recordings from 0.12.0 onwards.
	Secrets map[string][]string

	// Pushes holds the requests that the release sent to APNs and Expo, by the names in IDs, without the fields that
	// depend on the time of the attempt. It is set only in recordings from 0.14.0 onwards.
	Pushes map[string]map[string]any

	// Counts holds the statistics of the fx_counted types, by their kind and "type/state/reason". It is set only in
	// recordings from 0.22.0 onwards.
	Counts map[string]map[string]int64
}

// finishedGroups names the groups whose deliveries have all finished and must not change.
var finishedGroups = []string{"sent", "many", "mail", "unknown", "unknowns_used", "rejected", "dead", "undelivered", "suppressed", "capped", "expired", "repeated"}

// opened is a server built from the current source, running on a copy of a release's ledger.
type opened struct {
	*testing.T
	*service
	release  release
	provider *provider
	recording
	ledger   string // its URL
	claims   string
	postgres bool
	moved    bool // the Postgres ledger was moved from SQLite
}

func TestLedger(t *testing.T) {
	t.Parallel()
	for _, r := range releases {
		if r.checkLedger == nil {
			continue
		}
		t.Run(r.name+"/sqlite", func(t *testing.T) {
			t.Parallel()
			r.checkLedger(openSQLite(t, r))
		})
		t.Run(r.name+"/postgres", func(t *testing.T) {
			t.Parallel()
			dir := r.copyConfig(t, "config")
			server := servertest.SharedPostgres(t)
			database := server.Database(t)
			if server.RestoreDump(database, r.file("ledger.dump")) != nil {
				t.FailNow()
			}
			disableRetention(t, filepath.Join(dir, "notifier.yaml"))
			r.checkLedger(openLedger(t, r, dir, "postgres", database, servertest.NewRedis(t).URL(), "-migrate"))
		})
	}
}

// openSQLite starts a server on a copy of the release's SQLite ledger.
func openSQLite(t *testing.T, r release) *opened {
	t.Helper()
	dir := r.copySQLite(t)
	return openLedger(t, r, dir, "sqlite", "sqlite:"+filepath.Join(dir, "ledger.db"), "memory")
}

// copySQLite returns a temporary folder with the release's SQLite ledger and its configuration.
func (r release) copySQLite(t *testing.T) string {
	t.Helper()
	dir := r.copyConfig(t, "config")
	b, err := os.ReadFile(r.file("ledger.sqlite"))
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dir, "ledger.db"), b, 0o600))
	return dir
}

// disableRetention keeps the stored notifications from being deleted as they age.
func disableRetention(t *testing.T, config string) {
	t.Helper()
	setRetention(t, config, 876000*time.Hour)
}

// setRetention appends retention.records to a configuration file, or replaces the value that it appended earlier.
func setRetention(t *testing.T, config string, records time.Duration) {
	t.Helper()
	b, err := os.ReadFile(config)
	must(t, err)
	settings, _, _ := strings.Cut(string(b), "retention: ")
	must(t, os.WriteFile(config, fmt.Appendf(nil, "%sretention: {records: %s}\n", settings, records), 0o600))
}

// openLedger starts a server on ledger. kind selects the recording: sqlite or postgres.
func openLedger(t *testing.T, r release, dir, kind, ledger, claims string, args ...string) *opened {
	t.Helper()
	o := &opened{T: t, release: r, provider: newProvider(t, dir), ledger: ledger, claims: claims, postgres: !strings.HasPrefix(ledger, "sqlite:")}
	o.moved = o.postgres && kind == "sqlite"
	o.recording = r.readRecording(t, kind)
	if !o.moved {
		o.renew(t, ledger)
	}
	o.service = startServer(t, dir, ledgerEnv(o.provider, ledger, claims), args...)
	o.key = r.key
	return o
}

func (r release) readRecording(t *testing.T, kind string) (rec recording) {
	t.Helper()
	b, err := os.ReadFile(r.file(kind + ".json"))
	must(t, err)
	must(t, json.Unmarshal(b, &rec))
	return rec
}

// renew makes a ledger's events and statistics as recent as they were at the recording. It must precede the migration, which
// omits old statistics.
func (r *recording) renew(t *testing.T, ledger string) {
	t.Helper()
	if r.Events == nil {
		return
	}
	file, isSQLite := strings.CutPrefix(ledger, "sqlite:")
	db, err := sql.Open(map[bool]string{true: "sqlite", false: "pgx"}[isSQLite], file)
	must(t, err)
	_, err = db.Exec(r.renewEventsSQL(!isSQLite))
	if err == nil && (r.Failing != nil || r.Counts != nil) {
		_, err = db.Exec(r.renewTalliesSQL())
	}
	must(t, errors.Join(err, db.Close()))
}

// ledgerEnv returns the variables that the releases' configurations refer to.
func ledgerEnv(p *provider, ledger, claims string) []string {
	const unused = "127.0.0.1:1" // the ledgers that use these accounts have no outstanding deliveries for them
	return []string{
		"FX_LISTEN=127.0.0.1:0", "FX_LEDGER=" + ledger, "FX_CLAIMS=" + claims, "FX_APNS=" + unused, "FX_FCM=" + unused,
		"FX_PUSH=" + p.push.Listener.Addr().String(),
		"FX_HTTP=" + p.web.Listener.Addr().String(), "FX_SMTP=smtp://" + p.mail.Addr().String(), "FX_SMTP_TLS=none", "FX_REGION=eu",
		"FX_SNS=" + p.signer.sns.Listener.Addr().String(), "FX_SENDGRID_KEY=" + p.signer.sendGridPublicKey,
	}
}

// checkRecovery checks a ledger that was copied while deliveries were in flight.
func (o *opened) checkRecovery() {
	o.compareRecording()
	o.awaitSent("due", o.Groups["due"])
	o.replayEmails()
	o.followUnsubscribeLink()

	// Deliveries that were in flight are retried under send_first, but never under
	// claim_first. The SMS deliveries already have receipts.
	var again []string
	never := slices.Concat(o.Groups["bad"], o.scheduledIDs())
	for _, name := range finishedGroups {
		never = append(never, o.Groups[name]...)
	}
	for _, id := range o.Groups["onwire"] {
		n := o.getNotification(id)
		if o.awaitRecovery(id, n) {
			again = append(again, id)
		} else {
			never = append(never, id)
		}
	}
	o.awaitSent("in flight", again)

	if got := o.countSent(o.Groups["paused"]); got != 0 {
		o.Errorf("%d paused notifications were sent", got)
	}
	if response, _ := o.sendRequest(o.T, "DELETE /v1/pauses/"+o.Pause+"?why=checked", ""); response.StatusCode != http.StatusOK {
		o.Errorf("resume: got %s", response.Status)
	}
	o.awaitSent("paused", o.Groups["paused"])
	o.checkFinishedGroups()
	o.flushAndStop()

	for _, id := range slices.Concat(o.Groups["due"], again, o.Groups["paused"]) {
		if got := o.provider.countMessages(id); got != 1 {
			o.Errorf("%s was sent %d times, want once", id, got)
		}
	}
	for _, id := range never {
		if got := o.provider.countMessages(id); got != 0 {
			o.Errorf("%s was sent %d times, want never", id, got)
		}
	}
}

// compareRecording compares the notifications, suppressions and pauses with the recorded ones.
func (o *opened) compareRecording() {
	o.awaitUnchanged(func() (changes []string) {
		for key, want := range o.Notifications {
			changes = append(changes, listChanges(key, want, o.getNotification(want["id"].(string)))...)
		}
		return changes
	})
	for name, want := range map[string][]map[string]any{"suppressions?limit=500": o.Suppressions, "pauses": o.Pauses} {
		_, got := o.sendRequest(o.T, "GET /v1/"+name, "")
		name, _, _ = strings.Cut(name, "?")
		byID := map[any]any{}
		for _, x := range got.(map[string]any)[name].([]any) {
			byID[x.(map[string]any)["id"]] = x
		}
		if len(byID) != len(want) {
			o.Errorf("got %d %s, want %d", len(byID), name, len(want))
		}
		for _, w := range want {
			o.compareJSON(fmt.Sprint(name, " ", w["id"]), w, byID[w["id"]])
		}
	}
}

// compareJSON reports values that are missing or changed. New fields are allowed.
func (o *opened) compareJSON(at string, was, is any) {
	o.Helper()
	for _, change := range listChanges(at, was, is) {
		o.Error(change)
	}
}

// awaitUnchanged reports the changes that compare keeps finding. Every comparison of stored deliveries with the recording
// must use it: paused deliveries are due for their hourly check at startup, and are briefly leased for that.
func (o *opened) awaitUnchanged(compare func() (changes []string)) {
	o.Helper()
	var changes []string
	if !testkit.Within(testkit.Timeout, func() bool {
		changes = compare()
		return len(changes) == 0
	}) {
		slices.Sort(changes)
		o.Error(strings.Join(changes, "\n"))
	}
}

// compareResponses compares the response for each path with the recorded one.
func (o *opened) compareResponses(recorded map[string]map[string]any) {
	o.awaitUnchanged(func() (changes []string) {
		for path, want := range recorded {
			changes = append(changes, listChanges(path, want, o.expectStatus(http.StatusOK, "GET "+path, ""))...)
		}
		return changes
	})
}

func listChanges(at string, was, is any) (changes []string) {
	switch was := was.(type) {
	case map[string]any:
		now, _ := is.(map[string]any)
		for name, value := range was {
			if _, ok := now[name]; !ok {
				changes = append(changes, fmt.Sprintf("%s.%s is gone", at, name))
				continue
			}
			changes = append(changes, listChanges(at+"."+name, value, now[name])...)
		}
	case []any:
		now, _ := is.([]any)
		if len(now) != len(was) {
			return []string{fmt.Sprintf("%s: got %d items, want %d", at, len(now), len(was))}
		}
		for i := range was {
			changes = append(changes, listChanges(fmt.Sprintf("%s[%d]", at, i), was[i], now[i])...)
		}
	default:
		if !reflect.DeepEqual(was, is) {
			return []string{fmt.Sprintf("%s was %#v, is %#v", at, was, is)}
		}
	}
	return changes
}

func (o *opened) getNotification(id string) map[string]any {
	o.Helper()
	response, n := o.sendRequest(o.T, "GET /v1/notifications/"+id, "")
	if response.StatusCode != http.StatusOK {
		o.Fatalf("GET /v1/notifications/%s: %s, %v", id, response.Status, n)
	}
	return n.(map[string]any)
}

// replayEmails replays the stored email requests, which must return their original IDs.
func (o *opened) replayEmails() {
	for key, n := range o.Notifications {
		number, ok := strings.CutPrefix(key, "mail-")
		if !ok {
			continue
		}
		body := fmt.Sprintf(`{"type": %q, "recipient": %q, "to": {"email": [{"address": "u%s@example.com"}]}, "data": {"n": %q}}`, n["type"], n["recipient"], number, number)
		response, got := o.sendRequest(o.T, "POST /v1/notifications", body, "Idempotency-Key", key)
		if response.StatusCode != http.StatusOK || got.(map[string]any)["id"] != n["id"] {
			o.Errorf("replay of %s: got %s, %v", key, response.Status, got)
		}
	}
}

// followUnsubscribeLink opens the recorded link and submits its form.
func (o *opened) followUnsubscribeLink() {
	for _, method := range []string{"GET ", "POST "} {
		if response, page := o.sendRequest(o.T, method+o.Link, ""); response.StatusCode != http.StatusOK {
			o.Errorf("%s%s: %s\n%s", method, o.Link, response.Status, page)
		}
	}
	_, got := o.sendRequest(o.T, "GET /v1/suppressions?address=reader@example.com&channel=email&type=fx_mail&cause=unsubscribe", "")
	if list, _ := got.(map[string]any)["suppressions"].([]any); len(list) != 1 {
		o.Errorf("after unsubscribing there is %v, want one suppression", got)
	}
}

// awaitRecovery waits until a delivery that was in flight reaches its expected state, and
// reports whether it is retried.
func (o *opened) awaitRecovery(id string, n map[string]any) (again bool) {
	d := n["deliveries"].([]any)[0].(map[string]any)
	want := []string{"unknown"}
	switch {
	case d["channel"] == "sms":
		want = []string{"delivered"}
	case n["order"] == "send_first":
		want, again = []string{"sent"}, true
	case o.postgres && !o.moved:
		want = append(want, "pending") // an email's send timeout is twelve minutes
	}
	testkit.Eventually(o.T, fmt.Sprintf("%s is %v", id, want), func() bool { return slices.Contains(want, o.getNotification(id)["state"].(string)) })
	return again
}

// scheduledIDs returns the notifications whose send_at is still in the future.
func (o *opened) scheduledIDs() []string {
	for key, n := range o.Notifications {
		if strings.HasPrefix(key, "far-") && n["send_at"].(string) > time.Now().UTC().Format(time.RFC3339) {
			return o.Groups["far"]
		}
	}
	return nil
}

// countSent returns how many of the notifications reached the provider.
func (o *opened) countSent(ids []string) (n int) {
	for _, id := range ids {
		n += min(1, o.provider.countMessages(id))
	}
	return n
}

func (o *opened) awaitSent(group string, ids []string) {
	o.Helper()
	testkit.Eventually(o.T, fmt.Sprintf("all %d notifications of the group %q are sent", len(ids), group), func() bool { return o.countSent(ids) == len(ids) })
}

// deliveryStates returns "state/reason", or only the state, for each delivery of a notification.
func (o *opened) deliveryStates(id string) (states []string) {
	for _, d := range o.getNotification(id)["deliveries"].([]any) {
		d := d.(map[string]any)
		states = append(states, strings.TrimSuffix(fmt.Sprint(d["state"], "/", d["reason"]), "/"))
	}
	return states
}

// checkFinishedGroups checks that finished deliveries kept their states.
func (o *opened) checkFinishedGroups() {
	for _, group := range finishedGroups {
		got := map[string]int{}
		for _, id := range o.Groups[group] {
			for _, state := range o.deliveryStates(id) {
				got[state]++
			}
		}
		if want := o.States[group]; !maps.Equal(got, want) {
			o.Errorf("%s: got %v, want %v", group, got, want)
		}
	}
}

// flushAndStop sends one more message through each account, waits for them and stops the
// server. Anything else that is due is sent first, so unwanted sends cannot go unnoticed.
func (o *opened) flushAndStop() (last []string) {
	for _, to := range []string{`"email": [{"address": "last@example.com"}]`, `"sms": [{"number": "+15555550100"}]`, `"webhook": [{"url": "https://hooks.example.com/last"}]`} {
		body := fmt.Sprintf(`{"type": "fx_later", "recipient": "last", "to": {%s}, "data": {"n": "1"}, "send_at": %q}`, to, time.Now().Add(time.Second).Format(time.RFC3339Nano))
		response, n := o.sendRequest(o.T, "POST /v1/notifications", body, "Idempotency-Key", fmt.Sprint("last-", len(last)))
		if response.StatusCode != http.StatusAccepted {
			o.Fatalf("send one more: %s, %v", response.Status, n)
		}
		last = append(last, n.(map[string]any)["id"].(string))
	}
	o.awaitSent("sent last", last)
	o.stop(o.T)
	return last
}
