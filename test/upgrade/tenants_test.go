//go:build compat

package upgrade

import (
	"fmt"
	"html"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/notifier/notifier/internal/testkit"
)

// mainTenant owns the recorded requests that recording.Tenants does not list. Each tenant's API key is its name.
const mainTenant = "shop"

// checkTenants checks a ledger of three tenants with sub-lanes, compressed content, attempts of a backup account, paired
// hops, redrives, unsubscribes and multipart SMS.
func (o *opened) checkTenants() {
	for tenant, view := range o.Views {
		o.key, o.Searches = tenant, view.Searches
		o.compareResponses(view.Responses)
		o.compareSearches()
	}
	o.key = "blog"
	o.expectStatus(http.StatusNotFound, "GET /v1/notifications/"+o.IDs["held_shop"], "")
	o.key, o.Responses = mainTenant, o.Views[mainTenant].Responses
	o.compareEvents("", o.Events)

	o.replayTenantRequests()
	o.replayActions()
	want := slices.DeleteFunc(o.webhookPaths("lane_", "fan_shop", "fan_blog"), func(path string) bool { return path == "/hook/lane_first" })
	o.awaitAddresses(want)
	o.checkNoNewEvents("unsubscribed", "unsubscribed_waiting")

	o.useCallbackURLs()
	o.useUnsubscribeLinks()
	o.resumeStoredWork()
	want = slices.Concat(want, o.webhookPaths("held_", "fan_held", "redrive_", "created_early", "large_held"), []string{
		"/hook/fan_added", "+15555550113", "large_held@example.com", "large_held_2@example.com", "large_bounced@example.com",
		"fcm:push_both", "/push/push_both", "fcm:push_neither_gone", "/push/push_neither_gone", "push_neither@example.com",
		"/push/push_second", "fallback@example.com",
	})
	o.awaitAddresses(want)
	o.checkSentContent()
	o.checkFinalStates()
	o.checkNewEvents()
	o.stop(o.T)
	o.awaitAddresses(want)
}

// replayTenantRequests resends the recorded requests, which must return their original IDs.
func (o *opened) replayTenantRequests() {
	for name, body := range o.Requests {
		path := "/v1/notifications"
		if body["recipients"] != nil {
			path = "/v1/fanouts"
		}
		if tenant, ok := o.Tenants[name]; ok {
			o.key = tenant
		}
		o.compareJSON("replay of "+name, o.IDs[name], o.postJSON(http.StatusOK, path, body)["id"])
		o.key = mainTenant
	}
	replay := o.postJSON(http.StatusOK, "/v1/notifications", o.copyRequest("created_early", map[string]any{"created_at": "2026-01-01T00:00:00Z"}))
	o.compareJSON("expiry of a replay with another created_at", o.Responses["/v1/notifications/"+o.IDs["created_early"]]["expires_at"], replay["expires_at"])
}

// replayActions repeats stored redrives, receipts and unsubscribes. This must change nothing.
func (o *opened) replayActions() {
	o.actOnDelivery("redrive_new", 0, "redrive", `{}`)
	o.actOnDelivery("redrive_kept", 0, "redrive", `{}`)
	o.postPartReceipt("parts_one", 1, "delivered", "0")
	o.postPartReceipt("parts_failed", 1, "delivered", "0")
	o.postPartReceipt("parts_failed", 2, "failed", "3")
	o.unsubscribe("unsubscribed")
	o.checkUnchanged("redrive_new", "redrive_kept", "parts_one", "parts_failed")
	o.compareJSON("suppressions after the replays", o.Responses["/v1/suppressions"], o.expectStatus(http.StatusOK, "GET /v1/suppressions", ""))
}

// useCallbackURLs posts new receipts for stored SMS, including those that the backup account sent.
func (o *opened) useCallbackURLs() {
	for part := range 3 {
		o.postPartReceipt("parts_none", part+1, "delivered", "0")
	}
	o.awaitDeliveries(o.IDs["parts_none"], "delivered")
	o.postPartReceipt("parts_one", 2, "delivered", "0")
	o.postPartReceipt("parts_one", 3, "failed", "1")
	o.awaitDeliveries(o.IDs["parts_one"], "rejected/refused")
	o.postPartReceipt("parts_failed_first", 2, "delivered", "0")
	o.awaitDeliveries(o.IDs["parts_failed_first"], "rejected/refused")
	o.postPartReceipt("fallback", 1, "failed", "1")
	for _, name := range []string{"backup_sent", "backup_unknown", "backup_retry_dropped"} {
		o.postPartReceipt(name, 1, "delivered", "0")
	}
}

// useUnsubscribeLinks follows an unused link, and ends a delivery whose unsubscribe event is waiting for that.
func (o *opened) useUnsubscribeLinks() {
	o.unsubscribe("subscribed")
	want := map[string]any{"cause": "unsubscribe", "delivery": o.storedDeliveryID("subscribed", 0), "delivery_recipient": "subscribed"}
	o.compareJSON("new suppression", []any{want}, o.listSuppressions("recipient=subscribed"))
	o.compareJSON("cancelled", 1.0, o.expectStatus(http.StatusOK, "DELETE /v1/notifications/"+o.IDs["unsubscribed_waiting"], "")["cancelled"])
	after := o.sendNotification(http.StatusAccepted, o.copyRequest("unsubscribed", map[string]any{"key": "after_unsubscribe"}))
	o.awaitDeliveries(after, "suppressed/suppression")
}

// resumeStoredWork redrives stored deliveries, extends and cancels fan-outs, and ends the pauses.
func (o *opened) resumeStoredWork() {
	for _, s := range o.listSuppressions("recipient=large_bounced&cause=invalid_address") {
		o.expectStatus(http.StatusOK, fmt.Sprint("DELETE /v1/suppressions/", s.(map[string]any)["id"], "?why=checked"), "")
	}
	o.actOnDelivery("large_bounced", 0, "redrive", `{}`)
	o.actOnDelivery("redrive_twice", 1, "resolve", `{"sent": false, "force": true, "redrive": true}`)
	added := map[string]any{"recipient": "fan_added", "to": map[string]any{"webhook": []any{map[string]any{"url": "https://example.com/hook/fan_added"}}}}
	extended := o.postJSON(http.StatusOK, "/v1/fanouts", o.copyRequest("fan_shop_a", map[string]any{"recipients": []any{added}}))
	o.compareJSON("extended fan-out", o.IDs["fan_shop_a"], extended["id"])
	o.compareJSON("cancelled", 2.0, o.expectStatus(http.StatusOK, "POST /v1/cancellations", `{"filter": {"fanout": "`+o.IDs["fan_far"]+`"}}`)["cancelled"])
	o.endPauses()
}

// checkSentContent checks that large content is intact, and that redrives have the keys that the release would have sent.
func (o *opened) checkSentContent() {
	data := o.Requests["large_held"]["data"].(map[string]any)
	o.compareJSON("large webhook", data, o.provider.webhook("/hook/large_held")["body"])
	for _, name := range []string{"large_held", "large_held_2", "large_bounced"} {
		parts := decodeParts(o.T, o.provider.email(name+"@example.com"))
		if text := data["text"].(string); strings.TrimSpace(parts["text/plain"]) != text || !strings.Contains(html.UnescapeString(parts["text/html"]), "<p>"+text+"</p>") {
			o.Errorf("the email to %s changed: %.200q", name, parts)
		}
	}
	for name, sent := range o.Webhooks {
		o.compareJSON("webhook of "+name, sent[len(sent)-1], o.provider.webhook("/hook/"+name))
	}
}

func (o *opened) checkFinalStates() {
	o.awaitDeliveries(o.IDs["push_both"], "sent", "sent", "suppressed/gave_up")
	o.awaitDeliveries(o.IDs["push_second"], "rejected/invalid_address", "sent", "suppressed/gave_up")
	o.awaitDeliveries(o.IDs["push_neither"], "rejected/invalid_address", "rejected/invalid_address", "sent")
	o.awaitDeliveries(o.IDs["fallback"], "rejected/refused", "suppressed/gave_up", "sent")
	checkAttempts := func(name, state string, accounts ...string) {
		o.awaitDeliveries(o.IDs[name], state)
		var attempts []any
		for _, account := range accounts {
			attempts = append(attempts, map[string]any{"account": account})
		}
		o.compareJSON(name, []any{map[string]any{"attempts": attempts}}, o.getNotification(o.IDs[name])["deliveries"])
	}
	checkAttempts("backup_sent", "delivered", "backup")
	checkAttempts("backup_unknown", "delivered", "backup")
	checkAttempts("backup_retry_dropped", "delivered", "backup")
	checkAttempts("backup_retry", "sent", "backup", "main")
	o.checkUnchanged("large_sent", "created_late", "blocked")
}

// checkNewEvents checks that the feed reports the changes, and continues from a saved cursor without a gap.
func (o *opened) checkNewEvents() {
	want := map[string]string{
		"backup_unknown": "backup delivered", "backup_retry": "main sent",
		"subscribed": "main sent unsubscribed", "unsubscribed_waiting": "main cancelled unsubscribed",
	}
	var got map[string]string
	if !testkit.Within(testkit.Timeout, func() bool {
		got = o.latestNewEvents()
		maps.DeleteFunc(got, func(name, _ string) bool { return want[name] == "" })
		return maps.Equal(got, want)
	}) {
		o.Errorf("got the events %v, want %v", got, want)
	}
	o.checkNoNewEvents("unsubscribed")
	for cursor, skipped := range o.Cursors {
		o.compareEvents(cursor, o.listEvents("")[skipped:])
		for i, e := range o.listEvents(cursor) {
			o.compareJSON("event sequence", float64(skipped+i+1), e.(map[string]any)["sequence"])
		}
	}
}

// latestNewEvents describes the latest event of each notification that has had one since the recording, by key.
func (o *opened) latestNewEvents() map[string]string {
	latest := map[string]string{}
	for _, e := range o.listEvents("")[len(o.Events):] {
		e := e.(map[string]any)
		text := fmt.Sprint(e["account"], " ", e["state"])
		if e["unsubscribed"] == true {
			text += " unsubscribed"
		}
		latest[fmt.Sprint(e["key"])] = text
	}
	return latest
}

func (o *opened) checkNoNewEvents(names ...string) {
	o.Helper()
	latest := o.latestNewEvents()
	for _, name := range names {
		if event, ok := latest[name]; ok {
			o.Errorf("%s: got the event %q, want none", name, event)
		}
	}
}

// webhookPaths returns the webhook path of every recipient of the requests whose names have one of the prefixes.
func (o *opened) webhookPaths(prefixes ...string) (paths []string) {
	for name, body := range o.Requests {
		if !slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(name, p) }) {
			continue
		}
		recipients, ok := body["recipients"].([]any)
		if !ok {
			recipients = []any{body}
		}
		for _, r := range recipients {
			paths = append(paths, fmt.Sprint("/hook/", r.(map[string]any)["recipient"]))
		}
	}
	return paths
}

func (o *opened) storedDeliveries(name string) []any {
	return o.Responses["/v1/notifications/"+o.IDs[name]]["deliveries"].([]any)
}

func (o *opened) storedDeliveryID(name string, index int) string {
	return o.storedDeliveries(name)[index].(map[string]any)["id"].(string)
}

func (o *opened) checkUnchanged(names ...string) {
	o.awaitUnchanged(func() (changes []string) {
		for _, name := range names {
			changes = append(changes, listChanges(name, o.storedDeliveries(name), o.getNotification(o.IDs[name])["deliveries"])...)
		}
		return changes
	})
}

func (o *opened) actOnDelivery(name string, index int, action, body string) {
	o.Helper()
	o.expectStatus(http.StatusOK, "POST /v1/deliveries/"+o.storedDeliveryID(name, index)+"/"+action, body)
}

func (o *opened) listSuppressions(query string) []any {
	return o.expectStatus(http.StatusOK, "GET /v1/suppressions?"+query, "")["suppressions"].([]any)
}

// postPartReceipt posts Vonage's receipt for one part of an SMS to the callback URL that was sent with it.
func (o *opened) postPartReceipt(name string, part int, status, code string) {
	o.Helper()
	c := o.Callbacks[name]
	o.postForm(c.URL, url.Values{"client-ref": {c.Delivery}, "messageId": {fmt.Sprint("part-", part)}, "status": {status}, "err-code": {code}})
}

func (o *opened) unsubscribe(name string) {
	o.Helper()
	o.postForm(o.Links[name], url.Values{"List-Unsubscribe": {"One-Click"}})
}

// postForm posts a form, without an API key, to the server's path for a public URL.
func (o *opened) postForm(public string, form url.Values) {
	o.Helper()
	u, err := url.Parse(public)
	must(o.T, err)
	response, err := http.PostForm(o.url+u.RequestURI(), form)
	must(o.T, err)
	if response.Body.Close(); response.StatusCode != http.StatusOK {
		o.Errorf("POST %s with %v: got %s", public, form, response.Status)
	}
}
