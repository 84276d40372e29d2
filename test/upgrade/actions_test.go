//go:build compat

package upgrade

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"

	"github.com/notifier/notifier/internal/testkit"
)

// checkActions checks a ledger that contains cancellations, resolutions and redrives.
// Replaying them must send nothing, and new actions must work on the stored deliveries.
func (o *opened) checkActions() {
	o.compareRecording()
	o.compareSearches()

	for group, body := range o.Requests {
		o.compareJSON("replay of "+group, o.Groups[group][0], o.sendNotification(http.StatusOK, body))
	}
	o.applyAction(http.StatusOK, "redrive", `{}`, "redriven_unknown", "redriven_paused", "redriven_cancelled", "redriven_send_first", "redriven_dead")
	o.applyAction(http.StatusConflict, "redrive", `{}`, "unknown", "resolved_sent", "cancelled_by_id")
	o.applyAction(http.StatusConflict, "resolve", `{"sent": false, "force": true, "redrive": true}`, "resolved_sent")
	o.awaitState("sent", o.Groups["due"])
	o.checkSentExactly(o.Groups["due"])

	o.expectStatus(http.StatusOK, "DELETE /v1/pauses/"+o.Pause+"?why=checked", "")
	o.applyAction(http.StatusOK, "redrive", `{}`, "dead", "resolved_not_sent")
	o.applyAction(http.StatusOK, "resolve", `{"sent": true, "force": true}`, "unknown")
	o.compareJSON("cancelled", 1.0, o.expectStatus(http.StatusOK, "DELETE /v1/notifications/"+o.Groups["scheduled"][0], "")["cancelled"])
	sendNew := func(group string) string {
		body := o.Requests[group]
		body["key"] = "new-" + group
		return o.sendNotification(http.StatusAccepted, body)
	}
	o.awaitState("suppressed", []string{sendNew("suppressed_file"), sendNew("suppressed_person"), sendNew("suppressed_number")})
	want := append(o.groupIDs("due", "paused", "redriven_paused", "dead", "resolved_not_sent"), sendNew("unsuppressed"))
	o.awaitState("sent", slices.Concat(want, o.Groups["unknown"]))
	o.checkSentExactly(append(want, o.flushAndStop()...))
}

func (o *opened) groupIDs(groups ...string) (ids []string) {
	for _, group := range groups {
		if len(o.Groups[group]) == 0 {
			o.Fatalf("the ledger has no group %q", group)
		}
		ids = append(ids, o.Groups[group]...)
	}
	return ids
}

// expectStatus makes a request that must return the given status and a JSON object.
func (o *opened) expectStatus(status int, request, body string) map[string]any {
	o.Helper()
	response, value := o.sendRequest(o.T, request, body)
	if response.StatusCode != status {
		o.Fatalf("%s: got %s, %v; want %d", request, response.Status, value, status)
	}
	return value.(map[string]any)
}

func (o *opened) postJSON(status int, path string, body map[string]any) map[string]any {
	o.Helper()
	b, err := json.Marshal(body)
	must(o.T, err)
	return o.expectStatus(status, "POST "+path, string(b))
}

func (o *opened) sendNotification(status int, body map[string]any) string {
	o.Helper()
	return o.postJSON(status, "/v1/notifications", body)["id"].(string)
}

// applyAction applies an action to the first delivery of each notification in the groups.
func (o *opened) applyAction(status int, action, body string, groups ...string) {
	o.Helper()
	for _, id := range o.groupIDs(groups...) {
		first := o.getNotification(id)["deliveries"].([]any)[0].(map[string]any)
		o.expectStatus(status, "POST /v1/deliveries/"+first["id"].(string)+"/"+action, body)
	}
}

func (o *opened) compareSearches() {
	o.awaitUnchanged(func() (changes []string) {
		for query, want := range o.Searches {
			if got := o.searchIDs(query); !slices.Equal(got, want) {
				changes = append(changes, fmt.Sprintf("search %s: got %v, want %v", query, got, want))
			}
		}
		return changes
	})
}

// searchIDs returns the notification IDs on all pages of a query.
func (o *opened) searchIDs(query string) (ids []string) {
	for cursor := ""; ; {
		page := o.expectStatus(http.StatusOK, "GET /v1/notifications?"+query+"&limit=7&cursor="+cursor, "")
		for _, n := range page["notifications"].([]any) {
			ids = append(ids, n.(map[string]any)["id"].(string))
		}
		if cursor = page["next_cursor"].(string); cursor == "" {
			return ids
		}
	}
}

func (o *opened) awaitState(state string, ids []string) {
	o.Helper()
	for _, id := range ids {
		testkit.Eventually(o.T, id+" is "+state, func() bool { return o.getNotification(id)["state"] == state })
	}
}

// checkSentExactly checks that the provider received each of ids once, and nothing else.
func (o *opened) checkSentExactly(ids []string) {
	o.Helper()
	for _, id := range ids {
		if got := o.provider.countMessages(id); got != 1 {
			o.Errorf("%s was sent %d times, want once", id, got)
		}
	}
	for _, id := range o.provider.receivedIDs() {
		if !slices.Contains(ids, id) {
			o.Errorf("%s was sent, want never", id)
		}
	}
}
