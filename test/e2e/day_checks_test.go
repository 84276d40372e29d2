package e2e

import (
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
)

// firedAlerts selects every alert that has fired. The range is longer than any run.
const firedAlerts = `count_over_time(ALERTS{alertstate="firing"}[1h])`

func (d *day) awaitAlert(name string) {
	testkit.Eventually(d.t, name+" fires", func() bool {
		time.Sleep(500 * time.Millisecond)
		return slices.ContainsFunc(d.prometheus.query(d.t, firedAlerts), func(s promSample) bool { return s.Metric["alertname"] == name })
	})
}

// checkAlerts checks that the incidents so far were reported, and that nothing else has paged anyone.
func (d *day) checkAlerts(incidents ...string) {
	d.t.Helper()
	fired := map[string]bool{}
	for _, s := range d.prometheus.query(d.t, firedAlerts) {
		name := s.Metric["alertname"]
		fired[name+" "+s.Metric["part"]] = true
		primaryDown := slices.Contains(incidents, "NotifierFailedOver") && s.Metric["channel"] == "email" && s.Metric["account"] == primaryAccount
		// The rules run faster than the nodes, so the restart of the only node counts as several minutes.
		onlyNodeDown := len(d.nodes) == 1 && d.isRestarting() && (name == "NotifierAcceptsNothing" || name == "NotifierOldestDue")
		if s.Metric["severity"] == "page" && !slices.Contains(incidents, name) && !primaryDown && !onlyNodeDown {
			d.t.Errorf("an operator was paged: %v", s.Metric)
		}
	}
	for _, name := range incidents {
		if !fired[name+" "] {
			d.t.Errorf("%s has not fired", name)
		}
	}
	for _, s := range d.prometheus.query(d.t, `max_over_time(notifier_breaker_state{channel!="email"}[1h]) > 0`) {
		d.t.Errorf("bad addresses opened an account's circuit breaker: %v", s.Metric)
	}
	d.t.Logf("alerts so far: %q", slices.Sorted(maps.Keys(fired)))
}

// measureLatency returns, by type, the p99 of the time from request to provider for healthy addresses.
func (d *day) measureLatency() map[string]time.Duration {
	all := map[string][]time.Duration{}
	for _, shift := range d.shifts {
		slowest := make([]time.Duration, shift[1].Sub(shift[0])/time.Second+1)
		for _, m := range d.sent {
			if m.want != mustArrive || m.Type != "login_code" && m.Type != "payment_event" || m.sentAt.Before(shift[0]) || m.sentAt.After(shift[1]) {
				continue
			}
			if d.awaitFinished(m); d.arrivalOf(m) == nil {
				d.t.Fatalf("%s %s did not arrive", m.Type, m.id)
			}
			took, second := d.arrivalOf(m).Time.Sub(m.sentAt), m.sentAt.Sub(shift[0])/time.Second
			all[m.Type], slowest[second] = append(all[m.Type], took), max(slowest[second], took.Round(time.Millisecond))
		}
		d.logProgress(fmt.Sprint("a shift's slowest message in each second: ", slowest))
	}
	if len(all["login_code"]) == 0 || len(all["payment_event"]) == 0 {
		d.t.Fatal("the shifts have no healthy login codes or webhooks to measure")
	}
	byType := map[string]time.Duration{}
	for typ, took := range all {
		byType[typ] = p99(took)
		d.logProgress(fmt.Sprintf("%d of %s: median %s, p99 %s", len(took), typ, medianDuration(took).Round(time.Microsecond), byType[typ].Round(time.Microsecond)))
	}
	return byType
}

func (d *day) checkLatency(baseline *day) {
	livedIn := d.measureLatency()
	for typ, before := range baseline.measureLatency() {
		ratio := float64(livedIn[typ]) / float64(before)
		if d.t.Logf("the p99 of %s is %.2f times that of a new, healthy installation", typ, ratio); ratio > 3 {
			d.t.Errorf("the p99 of %s is too high: want at most 3 times", typ)
		}
	}
}

// checkRecords stops the day, and compares the providers' logs with the expectations, the ledger and the usage report.
func (d *day) checkRecords() {
	d.awaitFinished(slices.DeleteFunc(slices.Clone(d.sent), func(m *dayMessage) bool { return m.want == mayArrive && m.To.Webhook != nil })...)
	// Broken hosts are retried for days, so pause them. A graceful shutdown then records the attempts in flight.
	d.call(dayOperator, http.MethodPost, "/v1/pauses", `{"channel": "webhook"}`)
	d.hosts.release()
	d.eachNode(func(s *server) { s.stop(); s.kill() })
	d.nodes[0].start()
	today, before := d.readUsage(d.created, time.Now()), d.readUsage(d.created.Add(-2*historyLength), d.created)
	d.nodes[0].stop()
	d.checkLogsForSecrets()

	l, closeLedger := d.openLedger(time.Now)
	defer closeLedger()
	for _, wrong := range l.Check(d.t.Context()) {
		d.t.Errorf("check: %s", wrong)
	}
	notifications := d.readNotifications(store.New(l))
	primary, others := d.primary.Effects(), d.sim.Effects()
	log := slices.Concat(primary, others, d.own.Effects(), d.hosts.log)
	requests := map[string][]simulate.Entry{}
	for _, e := range log {
		requests[e.Delivery] = append(requests[e.Delivery], e)
	}
	waiting := map[string]bool{}
	for i, m := range d.sent {
		for j, delivery := range notifications[i].Deliveries {
			waiting[delivery.ID.String()] = m.To.Webhook != nil && d.hosts.isBroken(m.To.Webhook[j].URL)
		}
		if problem := m.checkExpectation(&notifications[i], requests); problem != "" {
			timeline, _ := json.Marshal(notifications[i])
			d.t.Errorf("%s: %s", problem, timeline)
		}
	}
	// The simulator rejects a bad mailbox before the message, and logs no request.
	notifications = slices.DeleteFunc(notifications, func(n notifier.Notification) bool {
		first := &n.Deliveries[0]
		return first.Channel == notifier.ChannelEmail && first.Reason == notifier.ReasonInvalidAddress && requests[first.ID.String()] == nil
	})
	emails := slices.DeleteFunc(slices.Clone(others), func(e simulate.Entry) bool { return e.Channel != "email" })
	for _, v := range append(checkLog(log, notifications), checkAccounts(primary, emails, notifications)...) {
		if v.rule != "rest" || !waiting[v.delivery] {
			d.t.Error(v)
		}
	}
	d.checkUsage(today, before)
	for _, event := range []string{"STOP and START", "unsubscribe", "page view"} {
		if d.counts[event] == 0 {
			d.t.Errorf("there was no %s", event)
		}
	}
	d.logProgress(fmt.Sprintf("%d notifications, %d provider requests, %d emails through the backup, %v", len(d.sent), len(log), countEffects(emails), d.counts))
}

// readNotifications returns the ledger's record of each message in d.sent.
func (d *day) readNotifications(l *store.Ledger) (all []notifier.Notification) {
	found := map[notifier.ID]*notifier.Notification{}
	if l.Batches != nil {
		byTenant := map[string][]notifier.ID{}
		for _, m := range d.sent {
			byTenant[m.tenant] = append(byTenant[m.tenant], m.id)
		}
		for tenant, ids := range byTenant {
			for part := range slices.Chunk(ids, 500) {
				batch, err := l.Batches.Notifications(d.t.Context(), tenant, part)
				d.requireNoError(err)
				maps.Copy(found, batch)
			}
		}
	}
	for _, m := range d.sent {
		n := found[m.id]
		if n == nil {
			var err error
			n, err = l.Notification(d.t.Context(), m.tenant, m.id)
			d.requireNoError(err)
		}
		all = append(all, *n)
	}
	return all
}

// checkExpectation describes how the providers' requests, by delivery, differ from what m's sender or recipient expects.
func (m *dayMessage) checkExpectation(n *notifier.Notification, requests map[string][]simulate.Entry) (problem string) {
	made := requests[n.Deliveries[0].ID.String()]
	switch arrived := countEffects(made); {
	case arrived > 1: // no provider loses a response, so even send_first has no cause for a duplicate
		return "duplicated"
	case m.want == mustNotArrive && len(made) > 0:
		return "sent although the recipient opted out or was erased"
	case m.want == mustArrive && arrived == 0 && (n.State != notifier.StateRejected || len(made) == 0):
		return "lost"
	}
	return ""
}

func (d *day) readUsage(since, until time.Time) usage.Totals {
	totals, query := usage.Totals{}, url.Values{"since": {since.Format(time.RFC3339Nano)}, "until": {until.Format(time.RFC3339Nano)}}
	for {
		var report usage.Report
		d.requireNoError(json.Unmarshal(d.call(dayOperator, http.MethodGet, "/v1/usage?"+query.Encode(), ""), &report))
		for _, row := range report.Usage {
			row.Country = ""
			totals.Add(row)
		}
		if query.Set("cursor", report.NextCursor); report.NextCursor == "" {
			return totals
		}
	}
}

// checkUsage compares today's usage with the providers' logs, and that of the days before with the history.
func (d *day) checkUsage(today, before usage.Totals) {
	byID := map[notifier.ID]*dayMessage{}
	for _, m := range d.sent {
		byID[m.id] = m
	}
	logged := usage.Totals{}
	for _, row := range today.Rows() {
		logged.Add(usage.Row{Group: row.Group})
	}
	for emailAccount, sim := range map[string]*simulate.Server{primaryAccount: d.primary, backupAccount: d.sim, addedTenant: d.own} {
		for _, e := range sim.Effects() {
			id, err := notifier.ParseDeliveryID(e.Delivery)
			d.requireNoError(err)
			m := byID[id.Notification]
			g := usage.Group{Tenant: m.tenant, Type: m.Type, Channel: notifier.Channel(e.Channel), Account: primaryAccount}
			if e.Channel == "email" {
				g.Account = emailAccount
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
	var history int64
	for _, row := range before.Rows() {
		history += row.Accepted
	}
	if history != int64(dayScale.history) {
		d.t.Errorf("usage reports %d messages before today, want %d", history, dayScale.history)
	}
}
