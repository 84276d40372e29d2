//go:build compat

package upgrade

import (
	"cmp"
	"crypto/rand"
	"database/sql"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"net/mail"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
)

// recordedReplay is a POST request that must change nothing, and fields of its response.
type recordedReplay struct {
	Path     string
	Body     json.RawMessage
	Response map[string]any
}

// checkLinksAndSenders checks a ledger with linked resends, short forms of addresses, and opt-outs that name a sender,
// group or topic.
func (o *opened) checkLinksAndSenders() {
	o.compareResponses(o.Responses)
	o.compareEvents("", o.Events)
	o.compareSearches()
	o.checkReplaysChangeNothing()

	// The restore pause holds even suppressed deliveries. After it, only the type that ignores unsubscribes passes an imported list.
	o.awaitAddresses(nil)
	o.expectStatus(http.StatusOK, "DELETE /v1/suppressions/"+o.Removable+"?why=checked", "")
	o.endPauses()
	want := []string{"imported@example.com", "unblocked@example.com", "third_try@example.com", "replies@example.com", "string@example.com",
		o.Numbers["own_zero"], o.Numbers["two_spellings"]}
	o.awaitAddresses(want)
	o.awaitDeliveries(o.IDs["reset"], sent)
	o.awaitDeliveries(o.IDs["news"], blocked)
	o.awaitDeliveries(o.IDs["reset_named"], blocked)

	want = slices.Concat(want, o.extendResendChain(), o.checkStopsBySender(), o.checkGroupsAndTopics())
	if o.Cutoffs != nil {
		o.checkRetentionContinues()
	}
	want = append(want, o.checkFirstProject()...)
	o.stop(o.T)
	o.awaitAddresses(want)
}

// shortEmail matches an email address in a request that is written as a string.
var shortEmail = regexp.MustCompile(`"email":("[^"]+")`)

// checkReplaysChangeNothing replays the recorded requests and resends, and posts outdated unsubscribes.
func (o *opened) checkReplaysChangeNothing() {
	for _, r := range o.Replays {
		long := shortEmail.ReplaceAllString(string(r.Body), `"email":[{"address":$1}]`)
		for _, body := range []string{string(r.Body), long} {
			got := o.expectStatus(http.StatusOK, "POST "+r.Path, body)
			o.compareJSON("replay of "+body, r.Response, got)
			o.compareJSON("ignored fields of "+body, []any{}, got["ignored"])
		}
	}
	for name, r := range o.Resends {
		id := o.IDs[r.Original]
		replay := o.expectStatus(http.StatusOK, fmt.Sprint("POST /v1/deliveries/", o.lastDelivery(id)["id"], "/resend"), string(r.Body))
		o.compareJSON("replay of "+name, o.IDs[name], replay["id"])
		o.compareJSON(r.Original+" after the replay", o.Responses["/v1/notifications/"+id]["deliveries"], o.getNotification(id)["deliveries"])
	}
	o.postTopicEvent("rejoined", "OptIn", "OptOut", time.Unix(o.Outdated, 0))
	o.postGroupEvent("back_in_group", "group_unsubscribe", time.Unix(o.Outdated, 0))
	for _, path := range []string{"/v1/suppressions", "/v1/suppressions?ended=true"} {
		o.compareJSON(path+" after outdated unsubscribes", o.Responses[path], o.expectStatus(http.StatusOK, "GET "+path, ""))
	}
}

// extendResendChain resends a stored resend. Its events must lead to the first request, and no reply address may be lost.
func (o *opened) extendResendChain() (reached []string) {
	o.awaitDeliveries(o.IDs["third_try"], sent)
	o.resend(http.StatusAccepted, "third_try", `{"key": "new", "address": "fourth_try@example.com"}`)
	for _, name := range []string{"second_try", "third_try"} {
		original := o.lastDelivery(o.IDs[name])["id"]
		testkit.Eventually(o.T, "the resend of "+name+" has an event with the first key", func() bool {
			return slices.ContainsFunc(o.listEvents(""), func(event any) bool {
				e := event.(map[string]any)
				return e["resend_of"] == original && e["state"] == sent && e["original_key"] == "first_try"
			})
		})
	}
	want := []*mail.Address{{Name: "Host", Address: "host@example.com"}, {Name: "Müller, Ann", Address: "guest@example.com"}, {Address: "desk@example.com"}}
	for _, name := range []string{"replies", "third_try", "fourth_try"} {
		message, err := mail.ReadMessage(strings.NewReader(o.provider.email(name + "@example.com")))
		must(o.T, err)
		got, err := message.Header.AddressList("Reply-To")
		must(o.T, err)
		o.compareJSON("Reply-To of "+name, fmt.Sprint(want), fmt.Sprint(got))
	}
	return []string{"fourth_try@example.com"}
}

// sendNew sends a message to the addresses in to, and waits for the result unless it is held. It returns the ID.
func (o *opened) sendNew(typ, to, want string) string {
	o.Helper()
	body := fmt.Sprintf(`{"key": %q, "recipient": %[1]q, "type": %q, "to": %s, "data": {"n": "123456"}}`, rand.Text(), typ, to)
	id := o.expectStatus(http.StatusAccepted, "POST /v1/notifications", body)["id"].(string)
	o.Logf("%s: %s to %s", id, typ, to)
	if want != held {
		o.awaitDeliveries(id, want)
	}
	return id
}

// checkStopsBySender checks that a STOP follows its sender's number to a renamed or twin account, and its account to a
// new number. So must the START that ends it.
func (o *opened) checkStopsBySender() (reached []string) {
	check := func(name, typ, account, want string) {
		number := cmp.Or(o.Numbers[name], name)
		o.sendNew(typ, fmt.Sprintf(`{"sms": [{"number": %q, "account": %q}]}`, number, account), want)
		if want == sent {
			reached = append(reached, number)
		}
	}
	check("renamed", "fx_sms", "renamed", blocked)
	check("renamed", "fx_code", "main", sent)
	check("informal", "fx_sms", "renamed", blocked)
	check("informal", "fx_code", "renamed", sent)
	check("standby", "fx_sms", "primary", blocked)
	check("standby", "fx_code", "primary", sent)
	check("started", "fx_sms", "renamed", sent)
	check("twin_started", "fx_sms", "main", sent)
	for i, stop := range []struct{ name, account, sender string }{
		{"listed", "renamed", "+15005550007"},
		{"twin", "twin", "+15005550006"},
		{"moved", "moved", "+15005550009"},
	} {
		check(stop.name, "fx_sms", stop.account, blocked)
		o.postIncomingSMSTo(stop.account, stop.sender, incomingSMS{From: o.Numbers[stop.name], Body: "START", SID: 100 + i})
		check(stop.name, "fx_sms", stop.account, sent)
	}
	for _, number := range o.BlockedSpellings {
		check(number, "fx_sms", "main", blocked)
	}
	return reached
}

// checkGroupsAndTopics checks that rejoining a group or topic ends only its own opt-out, even if the email is erased.
// Leaving another group prevents a failover.
func (o *opened) checkGroupsAndTopics() (reached []string) {
	check := func(name, typ, want string) string {
		address := name + "@example.com"
		if want == sent {
			reached = append(reached, address)
		}
		return o.sendNew(typ, fmt.Sprintf(`{"email": %q}`, address), want)
	}
	waiting := check("other_group", "fx_group", held)
	check("back_in_group", "fx_group", sent)
	check("left_group", "fx_group", blocked)
	o.postGroupEvent("left_group", "group_resubscribe", time.Now())
	check("left_group", "fx_group", sent)

	check("left_topics", "fx_offers", blocked)
	o.postTopicEvent("left_topics", "OptOut", "OptIn", time.Now())
	for _, name := range []string{"left_topics", "rejoined"} {
		check(name, "fx_offers", sent)
		check(name, "fx_tips", blocked)
	}
	o.awaitState("pending", []string{waiting})
	o.expectStatus(http.StatusOK, "DELETE /v1/notifications/"+waiting, "")
	return reached
}

// checkRetentionContinues checks that Postgres finishes a partly dropped day, and keeps a reminder until the retention
// period has passed since its outcome.
func (o *opened) checkRetentionContinues() {
	const count = `SELECT count(*) FROM (SELECT nid FROM notification UNION ALL SELECT nid FROM delivery UNION ALL SELECT nid FROM outcome
		UNION ALL SELECT nid FROM attempt_end UNION ALL SELECT nid FROM evidence) stored WHERE nid = $1::text::uuid`
	db, err := sql.Open("pgx", o.ledger)
	must(o.T, err)
	defer db.Close()
	for _, step := range []struct{ deleted, kept string }{{"dropped", "reminder"}, {"reminder", "first_try"}} {
		id, err := notifier.ParseID(o.IDs[step.deleted])
		must(o.T, err)
		o.stop(o.T)
		setRetention(o.T, filepath.Join(o.dir, "notifier.yaml"), time.Since(time.Unix(o.Cutoffs[step.deleted], 0)).Truncate(time.Hour))
		o.service = startServer(o.T, o.dir, o.cmd.Env)
		o.key = mainTenant
		testkit.Eventually(o.T, "no row of "+step.deleted+" is left", func() bool {
			var rows int
			must(o.T, db.QueryRowContext(o.Context(), count, hex.EncodeToString(id[:])).Scan(&rows))
			return rows == 0
		})
		kept := o.IDs[step.kept]
		o.compareJSON(step.kept+" after retention", o.Responses["/v1/notifications/"+kept]["deliveries"], o.getNotification(kept)["deliveries"])
	}
}

// checkFirstProject serves the ledger with the files that "init -smtp" wrote. They must find their first email, and send
// another under the same policy version.
func (o *opened) checkFirstProject() (reached []string) {
	o.stop(o.T)
	dir := o.release.copyConfig(o.T, "project")
	config := filepath.Join(dir, "notifier.yaml")
	b, err := os.ReadFile(config)
	must(o.T, err)
	settings := strings.Replace(string(b), ":8080", ":0", 1)
	if o.postgres {
		settings += fmt.Sprintf("ledger: %q\nclaims: %q\n", o.ledger, o.claims)
	} else {
		must(o.T, os.Rename(filepath.Join(o.dir, "ledger.db"), filepath.Join(dir, "notifier.db")))
	}
	must(o.T, os.WriteFile(config, []byte(settings), 0o600))
	must(o.T, os.WriteFile(filepath.Join(dir, "smtp.secret"), []byte("smtp://"+o.provider.mail.Addr().String()), 0o600))
	if o.postgres { // without the setting, SQLite must keep its records forever
		disableRetention(o.T, config)
	}
	o.service = startServer(o.T, dir, nil)

	o.compareJSON("the first email", o.Hello, o.getNotification(o.Hello["id"].(string)))
	return o.sendHello()
}

// sendHello sends the project's message type, which must keep its policy version and content.
func (o *opened) sendHello() (reached []string) {
	n := o.expectStatus(http.StatusAccepted, "POST /v1/notifications",
		`{"key": "hello/newcomer", "type": "hello", "recipient": "me", "to": {"email": "newcomer@example.com"}, "data": {"name": "Ann"}}`)
	id := n["id"].(string)
	o.awaitDeliveries(id, sent)
	o.compareJSON("policy version", o.Hello["policy_version"], o.getNotification(id)["policy_version"])
	email := o.provider.email("newcomer@example.com")
	for _, want := range []string{"<shop@example.com>", "Subject: Hello from notifier", "Hello Ann,"} {
		if !strings.Contains(email, want) {
			o.Errorf("the project's email lacks %q:\n%s", want, email)
		}
	}
	return []string{"newcomer@example.com"}
}
