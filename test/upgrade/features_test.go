//go:build compat

package upgrade

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"maps"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier/internal/testkit"
)

// checkFeatures checks a ledger with fan-outs, routes, entity versions, attachments, receipts, erasures and events. The
// API must return the stored data as it was recorded, and that data must still apply to new requests.
func (o *opened) checkFeatures() {
	o.checkRegionIsFixed()
	o.compareResponses(o.Responses)
	o.compareSearches()
	o.compareEvents("", o.Events)
	for cursor, skipped := range o.Cursors {
		o.compareEvents(cursor, o.Events[skipped:])
	}

	o.replayRequestsAndReceipts()
	atStartup := []string{"files_due@example.com", "files_cc@example.com", "files_bcc@example.com"}
	o.awaitAddresses(atStartup)
	for _, address := range atStartup {
		o.checkStoredEmail(address)
	}

	o.useStoredWork()
	all := append(atStartup, "version_6@example.com", "superseding@example.com", "fan_added@example.com", "fan_held_0@example.com",
		"fan_held_1@example.com", "+15555550110", "+15555550111", "hop3_claim@example.com", "hop3_send@example.com")
	o.awaitAddresses(all)
	o.checkEventsContinue()
	o.stop(o.T)
	o.awaitAddresses(all)
}

// checkRegionIsFixed checks that a node of another region cannot start with this ledger.
func (o *opened) checkRegionIsFixed() {
	ctx, cancel := context.WithTimeout(o.Context(), testkit.Timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, testkit.Binary(o.T), "serve", "-config", filepath.Join(o.dir, "notifier.yaml"))
	cmd.Env = slices.Concat(o.cmd.Env, []string{"FX_REGION=us"})
	if !o.postgres { // the running server has locked its copy
		cmd.Env = append(cmd.Env, "FX_LEDGER=sqlite:"+filepath.Join(o.release.copySQLite(o.T), "ledger.db"))
	}
	if out, _ := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != 1 || !bytes.Contains(out, []byte("region")) {
		o.Errorf("region us on a ledger of region eu: got %s, want an error about the region\n%s", cmd.ProcessState, out)
	}
}

func (o *opened) listEvents(cursor string) []any {
	return o.expectStatus(http.StatusOK, "GET /v1/events?limit=1000&cursor="+cursor, "")["events"].([]any)
}

// compareEvents checks that the feed after a cursor starts with want.
func (o *opened) compareEvents(cursor string, want []any) {
	got := o.listEvents(cursor)
	o.compareJSON("events after "+cursor, want, got[:min(len(got), len(want))])
}

// replayRequestsAndReceipts resends the recorded requests and receipts. This must change nothing, even for an erased
// recipient.
func (o *opened) replayRequestsAndReceipts() {
	for name, body := range o.Requests {
		switch {
		case body["recipients"] == nil:
			o.compareJSON("replay of "+name, o.IDs[name], o.sendNotification(http.StatusOK, body))
		case name == "fan_cancelled" || name == "fan_closed":
			o.postJSON(http.StatusConflict, "/v1/fanouts", body)
		default:
			o.postJSON(http.StatusOK, "/v1/fanouts", body)
		}
	}
	o.postJSON(http.StatusUnprocessableEntity, "/v1/fanouts", o.copyRequest("fan_open", map[string]any{"data": map[string]any{"n": "changed"}}))
	for _, name := range []string{"delivered", "bounced", "complained"} {
		o.postReceipt(name)
		o.compareJSON("replayed receipt of "+name, o.Responses["/v1/notifications/"+o.IDs[name]]["deliveries"], o.getNotification(o.IDs[name])["deliveries"])
	}
}

// useStoredWork extends, cancels, erases and resumes stored notifications. It also sends new ones, to check that the
// stored entity versions and suppressions still apply.
func (o *opened) useStoredWork() {
	emailTo := func(name string) any {
		return map[string]any{"email": []any{map[string]any{"address": name + "@example.com"}}}
	}
	sendVersion := func(key, like string, version int) string {
		return o.sendNotification(http.StatusAccepted, o.copyRequest(like, map[string]any{"key": key, "version": version, "to": emailTo(key)}))
	}
	o.awaitDeliveries(sendVersion("again_4", "version_5", 4), "suppressed/stale")
	o.awaitDeliveries(sendVersion("again_5", "version_5", 5), "suppressed/stale")
	sendVersion("version_6", "version_5", 6)
	sendVersion("superseding", "version_held", 9)
	for _, name := range []string{"bounced", "complained"} {
		o.awaitState("suppressed", []string{o.sendNotification(http.StatusAccepted, o.copyRequest(name, map[string]any{"key": "after_" + name}))})
	}

	added := o.copyRequest("fan_open", map[string]any{"recipients": []any{map[string]any{"recipient": "fan_added", "to": emailTo("fan_added")}}})
	o.compareJSON("extended fan-out", o.IDs["fan_open"], o.postJSON(http.StatusOK, "/v1/fanouts", added)["id"])
	o.compareJSON("cancelled", 2.0, o.expectStatus(http.StatusOK, "POST /v1/cancellations", `{"filter": {"fanout": "`+o.IDs["fan_scheduled"]+`"}}`)["cancelled"])
	o.compareJSON("erased", 1.0, o.expectStatus(http.StatusOK, "POST /v1/erasures", `{"recipient": "files_far"}`)["erased"])
	o.postReceipt("sent")
	o.endPauses()

	o.awaitDeliveries(o.IDs["sent"], "delivered")
	o.awaitDeliveries(o.IDs["version_held"], "suppressed/stale")
	o.awaitDeliveries(o.IDs["files_far"], "cancelled/forgotten")
	for _, name := range []string{"hop2_claim", "hop2_send"} {
		o.awaitDeliveries(o.IDs[name], "rejected/invalid_address", "sent", "suppressed/gave_up")
	}
}

func (o *opened) endPauses() {
	for _, pause := range o.Responses["/v1/pauses"]["pauses"].([]any) {
		o.expectStatus(http.StatusOK, fmt.Sprint("DELETE /v1/pauses/", pause.(map[string]any)["id"], "?why=checked"), "")
	}
}

// checkEventsContinue checks that new events follow the stored ones without a gap, and that the
// webhook resumes with the batch that was not acknowledged.
func (o *opened) checkEventsContinue() {
	var feed []any
	for _, name := range []string{"sent", "hop3_send"} {
		testkit.Eventually(o.T, "the feed has a new event for "+name, func() bool {
			feed = o.listEvents("")
			return slices.ContainsFunc(feed[len(o.Events):], func(e any) bool { return e.(map[string]any)["notification"] == o.IDs[name] })
		})
	}
	for i, e := range feed {
		o.compareJSON("event sequence", float64(i+1), e.(map[string]any)["sequence"])
	}
	unacknowledged := feed[int(o.Hook.Events[0].(map[string]any)["sequence"].(float64))-1:]
	var pushed []any
	testkit.Eventually(o.T, "the webhook has received every event", func() bool {
		pushed = nil
		for _, batch := range o.provider.eventBatches() {
			pushed = append(pushed, batch.Events...)
		}
		return len(pushed) >= len(unacknowledged)
	})
	o.compareJSON("pushed events", unacknowledged, pushed[:len(unacknowledged)])
	first := o.provider.eventBatches()[0]
	o.compareJSON("first webhook", []any{o.Hook.ID, o.Hook.Events}, []any{first.ID, first.Events})
}

// checkStoredEmail checks the headers and attachments of one copy of the scheduled email.
func (o *opened) checkStoredEmail(address string) {
	email := o.provider.email(address)
	header, body, _ := strings.Cut(email, "\r\n\r\n")
	for _, want := range []string{"To: <files_due@example.com>", "Cc: <files_cc@example.com>", "X-Order-Id: files_due"} {
		if !slices.Contains(strings.Split(header, "\r\n"), want) {
			o.Errorf("the email to %s lacks the header %q:\n%s", address, want, header)
		}
	}
	if strings.Contains(header, "files_bcc") {
		o.Errorf("the email to %s reveals the bcc:\n%s", address, header)
	}
	want := []string{"<logo>"}
	for _, a := range o.Requests["files_due"]["attachments"].([]any) {
		a := a.(map[string]any)
		want = append(want, a["content"].(string), a["content_type"].(string), strings.Fields(a["filename"].(string))[0])
	}
	body = strings.ReplaceAll(body, "\r\n", "") // base64 is wrapped
	for _, text := range want {
		if !strings.Contains(body, text) {
			o.Errorf("the email to %s lacks %.40q", address, text)
		}
	}
}

// copyRequest returns a recorded request with some fields replaced.
func (o *opened) copyRequest(name string, changes map[string]any) map[string]any {
	body := maps.Clone(o.Requests[name])
	maps.Copy(body, changes)
	return body
}

func (o *opened) postReceipt(name string) {
	o.Helper()
	credentials := base64.StdEncoding.EncodeToString([]byte("fixture:not-a-secret-at-all"))
	response, value := o.sendRequest(o.T, "POST /v1/receipts/email.main", string(o.Receipts[name]), "Authorization", "Basic "+credentials)
	if response.StatusCode >= http.StatusMultipleChoices {
		o.Errorf("receipt of %s: got %s, %v", name, response.Status, value)
	}
}

// awaitDeliveries waits until a notification's deliveries have the given "state/reason" values.
func (o *opened) awaitDeliveries(id string, want ...string) {
	o.Helper()
	if !testkit.Within(testkit.Timeout, func() bool { return slices.Equal(o.deliveryStates(id), want) }) {
		o.Fatalf("%s: got deliveries %v, want %v", id, o.deliveryStates(id), want)
	}
}

// awaitAddresses waits for one message to each address, and checks that no other arrived.
func (o *opened) awaitAddresses(want []string) {
	o.Helper()
	testkit.Within(testkit.Timeout, func() bool { return len(o.provider.receivedAddresses()) >= len(want) })
	if got, want := o.provider.receivedAddresses(), slices.Sorted(slices.Values(want)); !slices.Equal(got, want) {
		o.Fatalf("got messages to %v, want %v", got, want)
	}
}

// renewEventsSQL returns statements that move the feed's timestamps forward by the age of the
// recording, because events expire after a fixed seven days.
func (r *recording) renewEventsSQL(postgres bool) string {
	age := fmt.Sprint(time.Since(time.Unix(r.Recorded, 0)).Microseconds())
	if postgres {
		age = "interval '" + age + " microseconds'"
	}
	return strings.ReplaceAll(`UPDATE event SET published_at = published_at + AGE;
		UPDATE event_feed SET active_until = active_until + AGE, lease_until = lease_until + AGE`, "AGE", age)
}
