//go:build compat

package upgrade

import (
	"database/sql"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/tally"
	"github.com/notifier/notifier/internal/testkit"
)

// checkEncodedFacts checks the behavior that each of storedForms causes.
func (o *opened) checkEncodedFacts() {
	o.compareResponses(o.Responses)
	o.compareEvents("", o.Events)
	o.compareSearches()
	for _, name := range []string{"secret_key", "address_key"} {
		found := o.expectStatus(http.StatusOK, fmt.Sprint("GET /v1/notifications?key=", o.Requests[name]["key"]), "")
		o.compareJSON("search for "+name, []any{map[string]any{"id": o.IDs[name]}}, found["notifications"])
	}
	for name, body := range o.Requests {
		o.compareJSON("replay of "+name, o.IDs[name], o.sendNotification(http.StatusOK, body))
	}
	if o.postgres && !o.moved {
		o.resumeLoadedDump()
	}

	want := o.finishStoredDeliveries()
	want = append(want, o.checkWhoIsBlocked()...)
	want = append(want, o.checkOptIns()...)
	want = append(want, o.checkEmailConsent()...)
	o.checkSecretsAreErasedOnTime()
	o.awaitState("pending", []string{o.IDs["undeclared"]}) // its recipient left the type under its former name
	o.stop(o.T)
	o.awaitAddresses(want)
	o.compareCounts()
}

// resumeLoadedDump ends the pause with which a dump starts on a new Redis.
func (o *opened) resumeLoadedDump() {
	found := false
	testkit.Eventually(o.T, "the loaded dump is paused", func() bool {
		o.resumeMatching(func(p map[string]any) bool {
			isRestore := p["cause"] == "ledger_rewound"
			found = found || isRestore
			return isRestore
		})
		return found
	})
}

// finishStoredDeliveries checks the deliveries that were in flight, and two routes that had expired and were redriven.
func (o *opened) finishStoredDeliveries() (reached []string) {
	o.awaitState("unknown", []string{o.IDs["in_flight_claim"]})
	reached = o.awaitStoredSent("in_flight_send")

	o.expectStatus(http.StatusOK, "DELETE /v1/pauses/"+o.Pause+"?why=checked", "")
	// Only the redrive's stored expiry lets a failure receipt start the next hop.
	o.postStatus("redriven")
	for _, name := range []string{"redriven", "no_position"} {
		testkit.Eventually(o.T, "the fallback of "+name+" is sent", func() bool { return o.lastDelivery(o.IDs[name])["state"] == sent })
		reached = append(reached, name+"@example.com")
	}
	return reached
}

// probe is a new message to one of the recorded addresses, and its expected result.
type probe struct {
	name, typ string
	account   string // of an SMS, unless it is the policy's
	want      string
}

// sendProbes sends each probe, waits for its result, and returns the addresses that must get a message.
func (o *opened) sendProbes(probes ...probe) (reached []string) {
	o.Helper()
	for _, p := range probes {
		address := o.Addresses[p.name]
		to := fmt.Sprintf(`{"sms": [{"number": %q, "account": %q}]}`, address, p.account)
		if strings.Contains(address, "@") {
			to = fmt.Sprintf(`{"email": %q}`, address)
		}
		id := o.sendNew(p.typ, to, held)
		var got string
		testkit.Eventually(o.T, fmt.Sprintf("%+v has finished", p), func() bool {
			got = o.deliveryStates(id)[0]
			return !strings.HasPrefix(got, "pending") && !strings.HasPrefix(got, "sending")
		})
		if got != p.want {
			o.Errorf("%+v: got %s", p, got)
		}
		if p.want == sent {
			reached = append(reached, address)
		}
	}
	return reached
}

// checkWhoIsBlocked sends to the numbers that have replied or are suppressed, and to the subjects of older releases' keys.
func (o *opened) checkWhoIsBlocked() (reached []string) {
	reached = o.sendProbes(
		probe{"stopped", "fx_sms", "", blocked},
		probe{"stopped", "fx_code", "", blocked},
		probe{"stopped", "fx_text", "renamed", sent},
		probe{"unlisted", "fx_code", "", blocked},
		probe{"informal", "fx_sms", "", blocked},
		probe{"informal", "fx_code", "", sent},
		probe{"informal_listed", "fx_sms", "", blocked},
		probe{"informal_listed", "fx_code", "", sent},
		probe{"backups_only", "fx_sms", "", sent},
		probe{"started", "fx_sms", "", sent},
		probe{"stopped_again", "fx_text", "", blocked},
		probe{"removed", "fx_sms", "", sent},
		probe{"renamed", "fx_code", "main", sent},
		probe{"renamed", "fx_code", "renamed", blocked},
		probe{"moved", "fx_code", "moved", blocked},
		probe{"retired", "fx_text", "", blocked},
		probe{"retired", "fx_code", "", sent},
		probe{"refused", "fx_sms", "", blocked},
		probe{"refused", "fx_text", "", sent},
		probe{"refused_by_receipt", "fx_sms", "", blocked},
		probe{"no_account", "fx_sms", "", blocked},
		probe{"no_account", "fx_text", "", sent},
		probe{"invalid", "fx_sms", "", blocked},
		probe{"invalid", "fx_code", "", sent},
		probe{"imitated_stop", "fx_code", "", blocked},
		probe{"imitated_refusal", "fx_code", "", blocked},
	)
	for _, number := range []string{o.Addresses["brazilian"], "+5541988880142"} {
		o.sendNew("fx_sms", fmt.Sprintf(`{"sms": %q}`, number), blocked)
	}
	o.sendNew("fx_sms", `{"sms": "+1 (202) 555-0101"}`, blocked)
	o.sendNew("fx_push", fmt.Sprintf(`{"apns": %q}`, o.Addresses["former_key"]), blocked)
	fanout := o.expectStatus(http.StatusOK, "POST /v1/fanouts", `{"key": "mailing", "type": "fx_news", "data": {"n": "1"},
		"recipients": [{"recipient": "Lowercased@Example.com", "to": {"email": "other@example.com"}}]}`)
	o.awaitDeliveries(o.searchIDs(fmt.Sprint("fanout=", fanout["id"]))[0], blocked)

	// A reply applies to every tenant that uses the number. An operator's suppression or removal applies only to its own.
	o.key = "blog"
	defer func() { o.key = mainTenant }()
	return append(reached, o.sendProbes(
		probe{"stopped", "fx_sms", "", blocked},
		probe{"removed", "fx_sms", "", blocked},
		probe{"started", "fx_sms", "", sent},
		probe{"retired", "fx_sms", "", sent},
		probe{"imitated_stop", "fx_sms", "", sent},
	)...)
}

// checkOptIns checks that a START ends the STOPs to its own account, and never an operator's suppression.
func (o *opened) checkOptIns() (reached []string) {
	for i, step := range []struct{ name, account, sender, want string }{
		{"stopped", "renamed", "+15005550007", blocked},
		{"stopped", "main", "+15005550006", sent},
		{"refused", "main", "+15005550006", sent},
		{"no_account", "renamed", "+15005550007", blocked},
		{"no_account", "main", "+15005550006", sent},
		{"brazilian", "main", "+15005550006", sent},
		{"taken_over", "main", "+15005550006", blocked},
		{"imitated_stop", "main", "+15005550006", blocked},
		{"imitated_refusal", "main", "+15005550006", blocked},
	} {
		o.postIncomingSMSTo(step.account, step.sender, incomingSMS{From: o.Addresses[step.name], Body: "START", SID: i})
		reached = append(reached, o.sendProbes(probe{step.name, "fx_sms", "", step.want})...)
	}
	return reached
}

// checkEmailConsent checks the unsubscribes at providers and through links, also under a type's former name.
func (o *opened) checkEmailConsent() (reached []string) {
	// This recipient left another group, which is listed nowhere. It still prevents the account's forced failover.
	waiting := o.sendNew("fx_group", `{"email": "other_group@example.com"}`, held)
	o.postGroupEvent("rejoined_group", "group_unsubscribe", time.Unix(o.Outdated, 0))
	o.postTopicEvent("rejoined_topic", "OptIn", "OptOut", time.Unix(o.Outdated, 0))
	// The release paused both new types, because fx_letter had disappeared without a successor.
	o.resumeMatching(func(p map[string]any) bool { return p["type"] == "fx_digest" })
	reached = o.sendProbes(
		probe{name: "rejoined_topic", typ: "fx_offers", want: sent},
		probe{name: "rejoined_topic", typ: "fx_tips", want: blocked},
		probe{name: "left_list", typ: "fx_news", want: blocked},
		probe{name: "left_list", typ: "fx_digest", want: sent},
		probe{name: "rejoined_list", typ: "fx_news", want: sent},
		probe{name: "left_group", typ: "fx_group", want: blocked},
		probe{name: "rejoined_group", typ: "fx_group", want: sent},
		probe{name: "clicked", typ: "fx_news", want: blocked},
		probe{name: "bounced", typ: "fx_reset", want: blocked},
		probe{name: "complained", typ: "fx_digest", want: blocked},
		probe{name: "left_weekly", typ: "fx_digest", want: blocked},
		probe{name: "left_weekly", typ: "fx_news", want: sent},
		probe{name: "reads_weekly", typ: "fx_digest", want: sent},
	)
	o.postCallback(o.Links["reads_weekly"], "List-Unsubscribe=One-Click", "Content-Type", "application/x-www-form-urlencoded")
	for _, name := range []string{"left_group", "imitated_group"} {
		o.postGroupEvent(name, "group_resubscribe", time.Now())
	}
	reached = append(reached, o.sendProbes(
		probe{name: "reads_weekly", typ: "fx_digest", want: blocked},
		probe{name: "left_group", typ: "fx_group", want: sent},
		probe{name: "imitated_group", typ: "fx_group", want: blocked},
	)...)
	o.awaitState("pending", []string{waiting})
	return reached
}

// checkSecretsAreErasedOnTime checks that the expired login code is erased, and the scheduled one is not. The API shows neither.
func (o *opened) checkSecretsAreErasedOnTime() {
	driver, query := "sqlite", `SELECT count(*) FROM delivery WHERE instr(content, $1) > 0`
	if o.postgres {
		driver, query = "pgx", `SELECT count(*) FROM delivery WHERE position($1::bytea IN content) > 0`
	}
	db, err := sql.Open(driver, strings.TrimPrefix(o.ledger, "sqlite:"))
	must(o.T, err)
	defer db.Close()
	isStored := func(code string) bool {
		var rows int
		must(o.T, db.QueryRowContext(o.Context(), query, []byte(code)).Scan(&rows))
		return rows > 0
	}
	testkit.Eventually(o.T, "the expired code is erased", func() bool { return !isStored(expiredCode) })
	if !isStored(scheduledCode) {
		o.Error("the scheduled code was erased")
	}
}

// compareCounts compares each kind of statistics with the recorded one. The server must have stopped.
func (o *opened) compareCounts() {
	l := o.openTallies()
	got := map[string]map[string]int64{"states": {}, "supplementary": {}, "outcomes": {}, "outcomes of all tenants": {}}
	for kind, series := range map[string]tally.Series{
		"supplementary":           tally.Activity(mainTenant),
		"outcomes":                tally.Outcomes(mainTenant),
		"outcomes of all tenants": tally.Outcomes(tally.AllTenants),
	} {
		counts, err := l.Tallies(o.Context(), series, time.Now().Add(-2*time.Hour), quarter)
		must(o.T, err)
		for _, c := range counts {
			sums := got[kind]
			if c.Metric == tally.Deliveries || c.Metric == tally.Replays {
				sums = got["states"]
			}
			if strings.HasPrefix(c.Type, "fx_counted") {
				sums[recordedName(c)] += c.Count
			}
		}
	}
	for _, sums := range got {
		maps.DeleteFunc(sums, func(_ string, count int64) bool { return count == 0 })
	}
	if diff := cmp.Diff(o.Counts, got); diff != "" {
		o.Errorf("statistics (-want +got):\n%s", diff)
	}
}

// recordedName returns a count's key in recording.Counts, which has the form in which 0.22.0 stored it.
func recordedName(c ledger.Tally) string {
	state, reason := c.Metric.String(), string(c.Reason)
	if c.Metric == tally.Deliveries || c.Metric == tally.Corrections || c.Metric == tally.Replays {
		state = string(c.State)
	}
	if c.Metric == tally.TimeToSend {
		reason = tally.Buckets[slices.Index(tally.Buckets[:], c.Above)+1].String()
	}
	return c.Type + "/" + state + "/" + reason
}
