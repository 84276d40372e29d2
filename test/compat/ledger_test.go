//go:build compat

package compat

import (
	"encoding/json"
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

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/servertest"
)

// stored is what a release answered about a ledger when that was stored.
type stored struct {
	Notifications map[string]map[string]any // by key
	Suppressions  []map[string]any
	Pauses        []map[string]any
	// Link is how reader@example.com ends the type fx_mail, from a mail that was sent.
	Link string
	// Pause is the id of the one that holds the group paused.
	Pause string
	// Groups are the ids of all notifications by what had become of them.
	Groups map[string][]string
	// States counts the deliveries of each group by "state/reason".
	States map[string]map[string]int
	// Requests holds the request body of each group's first notification.
	Requests map[string]map[string]any
	// Searches maps each query to the notification IDs that it returned, in order.
	Searches map[string][]string
}

// ended are the groups whose deliveries had all ended: they stay as they are.
var ended = []string{"sent", "many", "mail", "unknown", "unknowns_used", "rejected", "dead", "undelivered", "suppressed", "capped", "expired", "repeated"}

// opened is a ledger of then that the notifier of now has opened.
type opened struct {
	*testing.T
	*service
	provider *provider
	stored
	shared bool // over Postgres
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
			dir := r.config(t, "config")
			server := servertest.SharedPostgres(t)
			database := server.Database(t)
			if server.RestoreDump(database, r.file("ledger.dump")) != nil {
				t.FailNow()
			}
			// Nothing is old enough to be dropped, whatever the day.
			keepRecords(t, filepath.Join(dir, "notifier.yaml"))
			r.checkLedger(open(t, r, dir, "postgres", database, servertest.NewRedis(t).URL(), "-migrate"))
		})
	}
}

// openSQLite starts a server on a copy of the release's SQLite ledger.
func openSQLite(t *testing.T, r release) *opened {
	t.Helper()
	dir := r.config(t, "config")
	b, err := os.ReadFile(r.file("ledger.sqlite"))
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dir, "ledger.db"), b, 0o600))
	return open(t, r, dir, "sqlite", "sqlite:ledger.db", "memory")
}

func keepRecords(t *testing.T, config string) {
	t.Helper()
	b, err := os.ReadFile(config)
	if err == nil {
		err = os.WriteFile(config, append(b, "retention: {records: 876000h}\n"...), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func open(t *testing.T, r release, dir, kind, ledger, claims string, args ...string) *opened {
	t.Helper()
	o := &opened{T: t, provider: newProvider(t), shared: kind == "postgres"}
	b, err := os.ReadFile(r.file(kind + ".json"))
	if err == nil {
		err = json.Unmarshal(b, &o.stored)
	}
	if err != nil {
		t.Fatal(err)
	}
	const nobody = "127.0.0.1:1" // what was sent by push is not due again
	o.service = serve(t, dir, []string{
		"FX_LISTEN=127.0.0.1:0", "FX_LEDGER=" + ledger, "FX_CLAIMS=" + claims, "FX_APNS=" + nobody, "FX_FCM=" + nobody,
		"FX_HTTP=" + o.provider.web.Listener.Addr().String(), "FX_SMTP=smtp://" + o.provider.mail.Addr().String(), "FX_SMTP_TLS=none",
	}, args...)
	return o
}

// checkRecovery checks a ledger that was copied while deliveries were in flight.
func (o *opened) checkRecovery() {
	o.answers()
	o.await("due", o.Groups["due"])
	o.repeat()
	o.unsubscribe()

	// What was on the wire goes out once more under send-first, and never under
	// claim-first. Of the text messages receipts had come.
	var again []string
	never := slices.Concat(o.Groups["bad"], o.far())
	for _, name := range ended {
		never = append(never, o.Groups[name]...)
	}
	for _, id := range o.Groups["onwire"] {
		n := o.notification(id)
		if o.onWire(id, n) {
			again = append(again, id)
		} else {
			never = append(never, id)
		}
	}
	o.await("on the wire", again)

	if got := o.sent(o.Groups["paused"]); got != 0 {
		o.Errorf("%d of those that are paused were sent", got)
	}
	if answer, _ := o.ask(o.T, "DELETE /v1/pauses/"+o.Pause+"?why=checked", ""); answer.StatusCode != http.StatusOK {
		o.Errorf("resume: got %s", answer.Status)
	}
	o.await("paused", o.Groups["paused"])
	o.unchanged()
	o.settle()

	for _, id := range slices.Concat(o.Groups["due"], again, o.Groups["paused"]) {
		if got := o.provider.times(id); got != 1 {
			o.Errorf("%s was sent %d times, want once", id, got)
		}
	}
	for _, id := range never {
		if got := o.provider.times(id); got != 0 {
			o.Errorf("%s was sent %d times, want never", id, got)
		}
	}
}

// answers compares what is answered with what was.
func (o *opened) answers() {
	for _, key := range slices.Sorted(maps.Keys(o.Notifications)) {
		want := o.Notifications[key]
		o.differ(key, want, o.notification(want["id"].(string)))
	}
	for name, want := range map[string][]map[string]any{"suppressions?limit=500": o.Suppressions, "pauses": o.Pauses} {
		_, got := o.ask(o.T, "GET /v1/"+name, "")
		name, _, _ = strings.Cut(name, "?")
		byID := map[any]any{}
		for _, x := range got.(map[string]any)[name].([]any) {
			byID[x.(map[string]any)["id"]] = x
		}
		if len(byID) != len(want) {
			o.Errorf("got %d %s, want %d", len(byID), name, len(want))
		}
		for _, w := range want {
			o.differ(fmt.Sprint(name, " ", w["id"]), w, byID[w["id"]])
		}
	}
}

// differ reports what was answered and is not any more. New fields are fine.
func (o *opened) differ(at string, was, is any) {
	switch was := was.(type) {
	case map[string]any:
		now, _ := is.(map[string]any)
		for name, value := range was {
			if _, ok := now[name]; !ok {
				o.Errorf("%s.%s is gone", at, name)
				continue
			}
			o.differ(at+"."+name, value, now[name])
		}
	case []any:
		now, _ := is.([]any)
		if len(now) != len(was) {
			o.Errorf("%s: %d were there, %d are", at, len(was), len(now))
			return
		}
		for i := range was {
			o.differ(fmt.Sprintf("%s[%d]", at, i), was[i], now[i])
		}
	default:
		if !reflect.DeepEqual(was, is) {
			o.Errorf("%s was %#v, is %#v", at, was, is)
		}
	}
}

func (o *opened) notification(id string) map[string]any {
	o.Helper()
	answer, n := o.ask(o.T, "GET /v1/notifications/"+id, "")
	if answer.StatusCode != http.StatusOK {
		o.Fatalf("GET /v1/notifications/%s: %s, %v", id, answer.Status, n)
	}
	return n.(map[string]any)
}

// repeat says again what was said before the ledger was stored.
func (o *opened) repeat() {
	for key, n := range o.Notifications {
		number, ok := strings.CutPrefix(key, "mail-")
		if !ok {
			continue
		}
		body := fmt.Sprintf(`{"type": %q, "recipient": %q, "to": {"email": [{"address": "u%s@example.com"}]}, "data": {"n": %q}}`, n["type"], n["recipient"], number, number)
		answer, got := o.ask(o.T, "POST /v1/notifications", body, "Idempotency-Key", key)
		if answer.StatusCode != http.StatusOK || got.(map[string]any)["id"] != n["id"] {
			o.Errorf("a repeat of %s: got %s, %v", key, answer.Status, got)
		}
	}
}

// unsubscribe follows the link of a mail, and presses the button there.
func (o *opened) unsubscribe() {
	for _, method := range []string{"GET ", "POST "} {
		if answer, page := o.ask(o.T, method+o.Link, ""); answer.StatusCode != http.StatusOK {
			o.Errorf("%s%s: %s\n%s", method, o.Link, answer.Status, page)
		}
	}
	_, got := o.ask(o.T, "GET /v1/suppressions?address=reader@example.com&channel=email&type=fx_mail&cause=unsubscribe", "")
	if list, _ := got.(map[string]any)["suppressions"].([]any); len(list) != 1 {
		o.Errorf("after unsubscribing there is %v, want one suppression", got)
	}
}

// onWire waits until a delivery that was on the wire is where it belongs, and
// reports whether it is sent again.
func (o *opened) onWire(id string, n map[string]any) (again bool) {
	d := n["deliveries"].([]any)[0].(map[string]any)
	want := []string{"unknown"}
	switch {
	case d["channel"] == "sms":
		want = []string{"delivered"}
	case n["order"] == "send_first":
		want, again = []string{"sent"}, true
	case o.shared:
		want = append(want, "pending") // a mail may be under way for twelve minutes
	}
	testkit.Eventually(o.T, fmt.Sprintf("%s is %v", id, want), func() bool { return slices.Contains(want, o.notification(id)["state"].(string)) })
	return again
}

// far are the notifications that are scheduled for later than now.
func (o *opened) far() []string {
	for key, n := range o.Notifications {
		if strings.HasPrefix(key, "far-") && n["send_at"].(string) > time.Now().UTC().Format(time.RFC3339) {
			return o.Groups["far"]
		}
	}
	return nil
}

// sent counts those that were sent at least once.
func (o *opened) sent(ids []string) (n int) {
	for _, id := range ids {
		n += min(1, o.provider.times(id))
	}
	return n
}

func (o *opened) await(group string, ids []string) {
	o.Helper()
	testkit.Eventually(o.T, fmt.Sprintf("all %d are sent that were %s", len(ids), group), func() bool { return o.sent(ids) == len(ids) })
}

// unchanged compares the states of all that had ended.
func (o *opened) unchanged() {
	for _, group := range ended {
		got := map[string]int{}
		for _, id := range o.Groups[group] {
			for _, d := range o.notification(id)["deliveries"].([]any) {
				d := d.(map[string]any)
				got[strings.TrimSuffix(fmt.Sprint(d["state"], "/", d["reason"]), "/")]++
			}
		}
		if want := o.States[group]; !maps.Equal(got, want) {
			o.Errorf("%s: got %v, want %v", group, got, want)
		}
	}
}

// settle sends one more message to each account and ends the notifier. They are
// due last, so that whatever else is due goes out before them.
func (o *opened) settle() (last []string) {
	for _, to := range []string{`"email": [{"address": "last@example.com"}]`, `"sms": [{"number": "+15555550100"}]`, `"webhook": [{"url": "https://hooks.example.com/last"}]`} {
		body := fmt.Sprintf(`{"type": "fx_later", "recipient": "last", "to": {%s}, "data": {"n": "1"}, "send_at": %q}`, to, time.Now().Add(time.Second).Format(time.RFC3339Nano))
		answer, n := o.ask(o.T, "POST /v1/notifications", body, "Idempotency-Key", fmt.Sprint("last-", len(last)))
		if answer.StatusCode != http.StatusAccepted {
			o.Fatalf("send one more: %s, %v", answer.Status, n)
		}
		last = append(last, n.(map[string]any)["id"].(string))
	}
	o.await("sent last", last)
	o.end(o.T)
	return last
}
