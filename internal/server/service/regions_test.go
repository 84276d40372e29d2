package service_test

import (
	"regexp"
	"strings"
	"testing"
)

const homeElsewhere = "region: us\nregions: {eu: {url: 'https://eu.invalid'}, us: {url: 'https://us.invalid'}}\ntenants: {default: {home: eu}}\n"

// A region that is no longer the home still replays the batch and fan-out items that it has stored, and returns 421
// for the others. The test stores items by setting "home" explicitly, as if the home had not moved yet.
func TestRegions_FormerHomeReplays(t *testing.T) {
	t.Parallel()
	_, postgres := newMigratedStores(t)
	for _, stores := range []string{"", postgres} {
		sim := startSimulator(t)
		n := startNode(t, homeElsewhere+stores+simulatedAccounts(sim, ""), "email", "apns")
		atUS := func(body string) string { return `{"home": "us", ` + body[1:] }
		expectMixed := func(route, body string) {
			t.Helper()
			got := n.expectResponse(`"results":[{"status":200,`, route, body)
			if !strings.Contains(got, `"replayed":true},{"status":421,`) {
				t.Errorf("%s: got %s, want a replay and a 421", route, got)
			}
		}
		n.expectResponse(`"wrong_region"`, "POST /v1/erasures", `{"recipient": "u_9"}`)

		old, fresh := notificationJSON("claim_first", "old", toAPNs), notificationJSON("claim_first", "new", toAPNs)
		n.expectResponse(`"state":"sent"`, postNotification, atUS(old))
		expectMixed("POST /v1/batches", `{"notifications": [`+old+`, `+fresh+`]}`)

		fanout := fanoutToAnnAndBob("f")
		n.expectResponse(`"status":202`, postFanout, atUS(fanout))
		expectMixed(postFanout, strings.Replace(fanout, "u_bob", "u_eve", 1))
		for _, nothingStored := range []string{fanoutToAnnAndBob("g"), strings.ReplaceAll(fanout, "u_", "v_")} {
			if got := n.expectResponse(`"wrong_region"`, postFanout, nothingStored); strings.Contains(got, "results") {
				t.Errorf("got %s, want 421 for the whole call", got)
			}
		}
		n.expectResponse(`"erased":0`, "POST /v1/erasures", `{"recipient": "u_9"}`)
		awaitEffects(t, sim, 3)
	}
}

func TestRegions_DashboardRejectsOptOutOutsideTheHome(t *testing.T) {
	t.Parallel()
	n := startNode(t, homeElsewhere+simulatedAccounts(startSimulator(t), ""), "email")
	token := regexp.MustCompile(`name="token" value="([^"]+)"`).FindStringSubmatch(n.expectResponse(`name="token"`, "GET /suppressions", ""))
	if token == nil {
		t.FailNow()
	}
	n.expectResponse("https://eu.invalid", "POST /suppressions", "recipient=u_1&token="+token[1], "Content-Type", "application/x-www-form-urlencoded")
	n.expectResponse(`"suppressions":[]`, "GET /v1/suppressions", "")
}
