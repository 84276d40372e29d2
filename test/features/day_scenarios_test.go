package features

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

func (d *day) sendCampaign(tenant string) { d.campaignTook = d.timeCampaign(tenant, "weekly_digest") }

func (d *day) timeCampaign(tenant, typ string) time.Duration {
	began := time.Now()
	d.awaitFinished(d.sendFanout(tenant, typ, dayScale.campaign, false)...)
	return time.Since(began)
}

// stopAndStart has a person reply STOP and then START. Half of these people have been sent an SMS before.
func (d *day) stopAndStart(r *rand.Rand) {
	person, tenant := d.newPerson(), d.pickTenant(r)
	reply := func(text string) {
		const path = "/v1/receipts/sms.main"
		f := d.sim.Files()
		form := url.Values{"SmsStatus": {"received"}, "MessageSid": {fmt.Sprint("SM", d.keys.Add(1))}, "From": {numberOf(person)}, "To": {f.TwilioFrom}, "Body": {text}}
		d.postForm(path, http.Header{"X-Twilio-Signature": {simulate.TwilioSignature(f.TwilioAuthToken, d.publicURL+path, form)}}, form.Encode())
	}
	if r.IntN(2) == 0 {
		d.sendAndAwait(tenant, "appointment", person, mustArrive)
	}
	reply("STOP")
	d.sendAndAwait(tenant, "appointment", person, mustNotArrive)
	d.sendAndAwait(d.pickOtherTenant(r, tenant), "appointment", person, mustNotArrive)
	reply("START")
	d.sendAndAwait(tenant, "appointment", person, mustArrive)
	d.count("STOP and START")
}

// unsubscribe has a person click the link in a digest, which must not affect other tenants or types.
func (d *day) unsubscribe(r *rand.Rand) {
	person := d.newPerson()
	tenant := d.pickOtherTenant(r, largestTenant, numberedTenant(1)) // their campaigns nearly use up their caps
	first := d.arrivalOf(d.sendAndAwait(tenant, "weekly_digest", person, mustArrive))
	if first == nil {
		return // checkRecords decides whether it may be lost
	}
	d.postForm(strings.TrimPrefix(first.Unsubscribe, d.publicURL), http.Header{}, "List-Unsubscribe=One-Click")
	d.sendAndAwait(tenant, "weekly_digest", person, mustNotArrive)
	d.sendAndAwait(tenant, "order_shipped", person, mustArrive)
	d.count("unsubscribe")
}

// runAway sends a mailing that exceeds its tenant's cap. The operator is paged, and cancels the rest.
func (d *day) runAway() {
	all := d.sendFanout(runawayTenant, "weekly_digest", runawayLimit()*11/10, true)
	for _, m := range all {
		m.want = mayArrive
	}
	d.awaitAlert("NotifierCapPaused")
	var list struct{ Pauses []struct{ ID string } }
	d.RequireNoError(json.Unmarshal(d.call(runawayTenant, http.MethodGet, "/v1/pauses", ""), &list))
	d.call(runawayTenant, http.MethodPost, "/v1/cancellations", `{"filter": {"type": "weekly_digest"}, "everyone": true, "why": "wrong query"}`)
	d.awaitFinished(all...)
	for _, pause := range list.Pauses {
		d.call(runawayTenant, http.MethodDelete, "/v1/pauses/"+pause.ID, "")
	}
	d.t.Cleanup(func() {
		if n := d.countArrivals(all); n > runawayLimit() || n < runawayLimit()*9/10 {
			d.t.Errorf("%d emails of the runaway arrived, want about the cap of %d and no more", n, runawayLimit())
		}
	})
}

// floodOneRecipient imitates a client that requests login codes in a loop.
func (d *day) floodOneRecipient() {
	const limit = 10 // in examples/policies/login_code.yaml
	person := d.newPerson()
	var all []*dayMessage
	for range 3 * limit {
		m := d.newMessage(largestTenant, "login_code", person)
		m.want = mayArrive
		all = append(all, d.send(m))
	}
	if d.awaitFinished(all...); d.countArrivals(all) != limit {
		d.t.Errorf("%d login codes reached one recipient, want the cap of %d", d.countArrivals(all), limit)
	}
}

func (d *day) countArrivals(messages []*dayMessage) (n int) {
	for _, m := range messages {
		if d.arrivalOf(m) != nil {
			n++
		}
	}
	return n
}

// erase forgets a person with a history and a reminder that would be due today.
func (d *day) erase(person int) {
	reminder := d.newMessage(d.tenantOfPerson(person), "appointment", person)
	reminder.SendAt, reminder.want = time.Now().Add(dayShifts*dayScale.shift), mustNotArrive
	d.send(reminder)
	var result struct {
		NextCursor string `json:"next_cursor"`
	}
	for more := true; more; more = result.NextCursor != "" {
		body := fmt.Sprintf(`{"recipient": %q, "cursor": %q}`, reminder.Recipient, result.NextCursor)
		d.RequireNoError(json.Unmarshal(d.call(reminder.tenant, http.MethodPost, "/v1/erasures", body), &result))
	}
	query := url.Values{"recipient": {reminder.Recipient}, "since": {d.created.Add(-2 * historyLength).Format(time.RFC3339)}}
	if found := d.call(reminder.tenant, http.MethodGet, "/v1/notifications?"+query.Encode(), ""); strings.Contains(string(found), reminder.Recipient) {
		d.t.Errorf("after an erasure, the search found %s", found)
	}
}

// resend sends an email again, and retries that request.
func (d *day) resend() {
	original := d.sendAndAwait(largestTenant, "order_shipped", d.newPerson(), mustArrive)
	d.awaitRecorded(original)
	var first, retry notifier.Notification
	for _, response := range []*notifier.Notification{&first, &retry} {
		path := "/v1/deliveries/" + notifier.DeliveryID{Notification: original.id}.String() + "/resend"
		d.RequireNoError(json.Unmarshal(d.call(largestTenant, http.MethodPost, path, `{"key": "ticket-4711"}`), response))
	}
	if first.ID != retry.ID {
		d.t.Errorf("a retried resend created %s and %s", first.ID, retry.ID)
	}
	resent := *original
	d.record(&resent, first.ID)
}

// addTenant adds an API key and an email account by a reload.
func (d *day) addTenant(tenant string) {
	for _, s := range d.Nodes {
		s.ReplaceInFile(d.t, e2e.ConfigName, "api_keys:\n", "api_keys:\n"+dayKeyEntry(tenant))
		s.ReplaceInFile(d.t, e2e.ConfigName, "  email:\n", "  email:\n"+smtpAccountEntry(tenant, d.own, ", tenants: ["+tenant+"]"))
		if log := s.Reload(d.t); !strings.Contains(log, "account added") {
			d.t.Fatalf("the reload added no account:\n%s", log)
		}
	}
	m := d.sendAndAwait(tenant, "order_shipped", d.newPerson(), mustArrive)
	d.t.Cleanup(func() {
		log := d.own.Effects()
		isOwn := func(e simulate.Entry) bool { return e.Address == m.To.Email[0].Address }
		if len(log) != dayShifts || !slices.ContainsFunc(log, isOwn) {
			d.t.Errorf("the added tenants' provider got %+v, want only one email of each", log)
		}
	})
}

// backUp follows the manual: it streams Postgres as if to another host, and copies SQLite to the same disk.
func (d *day) backUp() {
	if d.postgres != nil {
		d.RequireNoError(d.postgres.BaseBackupWith(os.DevNull, "--max-rate", "32M"))
		return
	}
	config := filepath.Join(d.Nodes[0].Dir, e2e.ConfigName)
	file := filepath.Join(d.t.TempDir(), "backup")
	e2e.NewCLI(d.t, map[string]string{e2e.ListenVariable: e2e.AnyPort}).MustRun("backup", "-config", config, file)
}

// failOver takes the primary email provider down during another campaign. Its errors quote largestTenant's receipts.
func (d *day) failOver() {
	// The quote is garbled, so that redaction misses it and only permissions keep it from other tenants.
	outage := simulate.Fault{Channel: "email", Type: "receipt", Kind: simulate.FaultReply, Stage: simulate.StageDot, Status: 421, Reason: "4.3.0 Cannot queue '" + dayMarker + "3D'"}
	d.primary.SetFaults(slices.Insert(d.backgroundFaults(), 0, outage))
	d.checkQuotedResponse()
	d.primary.SetFaults(e2e.EmailOutage())
	d.awaitAlert("NotifierFailedOver")
	took := d.timeCampaign(largestTenant, "order_shipped")
	d.t.Logf("a campaign took %s through the primary, and %s through the backup", d.campaignTook.Round(time.Millisecond), took.Round(time.Millisecond))
	if e2e.Measured && took > 3*d.campaignTook {
		d.t.Errorf("a campaign took %.1f times as long through the backup, want at most 3", float64(took)/float64(d.campaignTook))
	}
	d.primary.SetFaults(d.backgroundFaults())
	testkit.Eventually(d.t, "email has returned to the primary", func() bool { return len(d.prometheus.Query(d.t, e2e.FailedOverMetric+" > 0")) == 0 })
	d.logProgress("the failover has ended")
}

// restartEachNode restarts one node at a time, after taking it out of the load balancer.
func (d *day) restartEachNode() {
	d.mu.Lock()
	d.restartedAt = time.Now()
	d.mu.Unlock()
	for _, s := range d.Nodes {
		s.MarkDown()
		s.Stop()
		s.Start()
		e2e.WriteTargets(d.t, d.targets, d.Nodes)
	}
	d.logProgress("the nodes have restarted")
}

func (d *day) isRestarting() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return !d.restartedAt.IsZero()
}
