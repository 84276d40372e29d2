package features

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/usage"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// firedAlerts selects every alert that has fired. The range is longer than any run.
const firedAlerts = `count_over_time(ALERTS{alertstate="firing"}[1h])`

func (d *day) awaitAlert(name string) {
	testkit.Eventually(d.t, name+" fires", func() bool {
		time.Sleep(500 * time.Millisecond)
		return slices.ContainsFunc(d.prometheus.Query(d.t, firedAlerts), func(s e2e.PromSample) bool { return s.Metric["alertname"] == name })
	})
}

// checkAlerts checks that the incidents so far were reported, and that nothing else has paged anyone.
func (d *day) checkAlerts(incidents ...string) {
	d.t.Helper()
	fired := map[string]bool{}
	for _, s := range d.prometheus.Query(d.t, firedAlerts) {
		name := s.Metric["alertname"]
		fired[name+" "+s.Metric["part"]] = true
		primaryDown := slices.Contains(incidents, "NotifierFailedOver") && s.Metric["channel"] == "email" && s.Metric["account"] == e2e.PrimaryAccount
		// The rules run faster than the nodes, so the restart of the only node counts as several minutes.
		onlyNodeDown := len(d.Nodes) == 1 && d.isRestarting() && (name == "NotifierAcceptsNothing" || name == "NotifierOldestDue")
		if s.Metric["severity"] == "page" && !slices.Contains(incidents, name) && !primaryDown && !onlyNodeDown {
			d.t.Errorf("an operator was paged: %v", s.Metric)
		}
		if name == "NotifierTypeFailing" {
			d.t.Errorf("a healthy type was reported: %v", s.Metric)
		}
	}
	for _, name := range incidents {
		if !fired[name+" "] {
			d.t.Errorf("%s has not fired", name)
		}
	}
	for _, s := range d.prometheus.Query(d.t, `max_over_time(notifier_breaker_state{channel!="email"}[1h]) > 0`) {
		d.t.Errorf("bad addresses opened an account's circuit breaker: %v", s.Metric)
	}
	d.t.Logf("alerts so far: %q", slices.Sorted(maps.Keys(fired)))
}

// finish lets the day's messages and receipts finish, and stops the nodes.
func (d *day) finish() {
	var notDue []*dayMessage
	for _, m := range d.past.dueReminders {
		if m.SendAt.Before(time.Now()) {
			d.record(m, m.id)
		} else {
			notDue = append(notDue, m)
		}
	}
	toBrokenHost := func(m *dayMessage) bool { return m.want == mayArrive && m.To.Webhook != nil }
	d.awaitFinished(slices.DeleteFunc(slices.Clone(d.sent), toBrokenHost)...)
	d.receipts.stop()
	for _, m := range d.sent {
		if m.hasFallback() {
			d.awaitRecorded(m)
		}
	}
	// Broken hosts are retried for days, and reminders keep falling due, so pause both. A graceful shutdown then records
	// the attempts in flight.
	d.call(dayOperator, http.MethodPost, "/v1/pauses", `{"channel": "webhook"}`)
	d.call(dayOperator, http.MethodPost, "/v1/pauses", `{"channel": "sms"}`)
	d.hosts.release()
	d.EachNode(func(s *e2e.Server) { s.Stop(); s.Kill() })
	for _, m := range notDue {
		if d.arrivalOf(m) != nil {
			d.record(m, m.id)
		}
	}
}

// checkRecords compares the providers' logs with the expectations, the ledger, the events and the usage report.
// The nodes must have stopped.
func (d *day) checkRecords() {
	notifications := d.readNotifications()
	d.checkProviderLogs(slices.Clone(notifications))

	d.Nodes[0].Start()
	d.feeds.check(notifications)
	d.checkRetention()
	d.checkUsage()
	d.checkPastUsage()
	d.Nodes[0].Stop()
	d.checkLogsForSecrets()

	l, closeLedger := d.openLedger(time.Now)
	defer closeLedger()
	for _, wrong := range l.Check(d.t.Context()) {
		d.t.Errorf("check: %s", wrong)
	}
	for _, name := range []string{
		"STOP and START", "unsubscribe", "page view", "stored reminder", "fallback of login_code", "fallback of routed_email",
		"email delivered by receipt", "email rejected by receipt", "sms delivered by receipt",
	} {
		if d.counts[name] == 0 {
			d.t.Errorf("there was no %s", name)
		}
	}
	d.logProgress(fmt.Sprint("the checks have ended: ", d.counts))
}

func (d *day) checkProviderLogs(notifications []notifier.Notification) {
	primary, others := d.primary.Effects(), d.sim.Effects()
	log := slices.Concat(primary, others, d.own.Effects(), d.hosts.log)
	requests := map[string][]simulate.Entry{}
	for _, e := range log {
		requests[e.Delivery] = append(requests[e.Delivery], e)
	}
	d.checkOutcomes(notifications, providerRecords{requests, d.receipts.acknowledged})

	waiting := map[string]bool{}
	for i, m := range d.sent {
		for j, delivery := range notifications[i].Deliveries {
			waiting[delivery.ID.String()] = m.To.Webhook != nil && d.hosts.isBroken(m.To.Webhook[j].URL)
		}
	}
	// The simulator rejects a bad mailbox before the message, and logs no request.
	notifications = slices.DeleteFunc(notifications, func(n notifier.Notification) bool {
		first := &n.Deliveries[0]
		return first.Channel == notifier.ChannelEmail && first.Reason == notifier.ReasonInvalidAddress && requests[first.ID.String()] == nil
	})
	emails := slices.DeleteFunc(slices.Clone(others), func(e simulate.Entry) bool { return e.Channel != "email" })
	for _, v := range append(e2e.CheckLog(log, notifications), e2e.CheckAccounts(primary, emails, notifications)...) {
		if v.Rule != "rest" || !waiting[v.Delivery] {
			d.t.Error(v)
		}
	}
	d.logProgress(fmt.Sprintf("%d notifications, %d provider requests, %d emails through the backup", len(d.sent), len(log), e2e.CountEffects(emails)))
}

// readNotifications returns the ledger's record of each message in d.sent.
func (d *day) readNotifications() (all []notifier.Notification) {
	opened, closeLedger := d.openLedger(time.Now)
	defer closeLedger()
	l := store.New(opened)
	found := map[notifier.ID]*notifier.Notification{}
	byTenant := map[string][]notifier.ID{}
	for _, m := range d.sent {
		byTenant[m.tenant] = append(byTenant[m.tenant], m.id)
	}
	for tenant, ids := range byTenant {
		for part := range slices.Chunk(ids, 500) {
			batch, err := l.Notifications(d.t.Context(), tenant, part)
			d.RequireNoError(err)
			maps.Copy(found, batch)
		}
	}
	for _, m := range d.sent {
		n := found[m.id]
		if n == nil {
			d.t.Fatalf("the ledger lacks notification %s of tenant %s", m.id, m.tenant)
		}
		all = append(all, *n)
	}
	return all
}

func (d *day) readUsage(since, until time.Time) usage.Totals {
	totals, query := usage.Totals{}, url.Values{"since": {since.Format(time.RFC3339Nano)}, "until": {until.Format(time.RFC3339Nano)}}
	for {
		var report usage.Report
		d.RequireNoError(json.Unmarshal(d.call(dayOperator, http.MethodGet, "/v1/usage?"+query.Encode(), ""), &report))
		for _, row := range report.Usage {
			row.Country = ""
			totals.Add(row)
		}
		if query.Set("cursor", report.NextCursor); report.NextCursor == "" {
			return totals
		}
	}
}

// checkUsage compares today's usage with the providers' logs.
func (d *day) checkUsage() {
	today := d.readUsage(d.created, time.Now())
	byID := d.messagesByID()
	logged := usage.Totals{}
	for _, row := range today.Rows() {
		logged.Add(usage.Row{Group: row.Group})
	}
	for emailAccount, sim := range map[string]*simulate.Server{e2e.PrimaryAccount: d.primary, e2e.BackupAccount: d.sim, "": d.own} {
		for _, e := range sim.Effects() {
			id, err := notifier.ParseDeliveryID(e.Delivery)
			d.RequireNoError(err)
			m := byID[id.Notification]
			g := usage.Group{Tenant: m.tenant, Type: m.Type, Channel: notifier.Channel(e.Channel), Account: e2e.PrimaryAccount}
			if e.Channel == "email" {
				g.Account = cmp.Or(emailAccount, m.tenant) // an added tenant's account has its name
			}
			if e.TookEffect {
				logged.Add(usage.Row{Group: g, Accepted: 1})
			}
		}
	}
	for _, want := range logged.Rows() {
		got := today[want.Group]
		if got.Accepted != want.Accepted || want.Channel == notifier.ChannelSMS && got.AcceptedSegments != want.Accepted {
			d.t.Errorf("usage reports %+v, but the provider accepted %d", got, want.Accepted)
		}
	}
}

// checkPastUsage compares the usage within the retention period with the history.
func (d *day) checkPastUsage() {
	since := d.created.Add(24*time.Hour - recordsKept)
	var got, want int64
	for _, row := range d.readUsage(since, d.created).Rows() {
		got += row.Accepted
	}
	for _, round := range d.past.rounds {
		if round.at.After(since) {
			want += round.sent
		}
	}
	if got != want {
		d.t.Errorf("usage reports %d messages before today, want %d", got, want)
	}
}
