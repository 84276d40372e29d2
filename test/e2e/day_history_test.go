package e2e

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/engine/suppression"
	"github.com/notifier/notifier/internal/request"
	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/ledger"
	"github.com/notifier/notifier/ledger/postgres"
	"github.com/notifier/notifier/ledger/sqlite"
)

const (
	historyLength = 30 * 24 * time.Hour
	// historyRounds is the number of batches in which the history is written.
	historyRounds = 150
	historyOwner  = "history"
	// contentKept is the retention.content that "notifier init" writes.
	contentKept = 7 * 24 * time.Hour
)

// dayLedger is the ledger of a day, opened while no node runs.
type dayLedger interface {
	ledger.Ledger
	ledger.Tallier
	ExpireContent(ctx context.Context, keep time.Duration) (more bool, err error)
	Check(context.Context) []string
}

func (d *day) openLedger(now func() time.Time) (_ dayLedger, closeLedger func()) {
	if d.database != "" {
		l, err := postgres.Open(d.t.Context(), d.database, postgres.WithClock(now))
		d.requireNoError(err)
		return l, l.Close
	}
	l, err := sqlite.Open(d.t.Context(), d.nodes[0].ledgerPath(), sqlite.WithClock(now))
	d.requireNoError(err)
	return l, func() { d.requireNoError(l.Close()) }
}

// writeHistory writes to the ledger as nodes would have in the last 30 days. Person n, below dayScale.history, got one
// notification from tenantOfPerson(n). The next dayScale.suppressions people are suppressed by their tenant.
func (d *day) writeHistory() {
	var clock atomic.Int64
	now := func() time.Time { return time.UnixMicro(clock.Load()) }
	first := time.Now().Add(-historyLength)
	clock.Store(first.UnixMicro())
	l, closeLedger := d.openLedger(now)
	defer closeLedger()
	rules, ctx, r := d.loadRules(), d.t.Context(), d.newRand()
	for round := range historyRounds {
		var intents []notifier.Intent
		add := func(m *dayMessage) {
			in, _, err := rules.Intent(m.request(), now(), now())
			d.requireNoError(err)
			if m.SendAt.IsZero() {
				in.Lease = notifier.FirstLease{Owner: historyOwner, Count: len(in.Deliveries)}
			}
			intents = append(intents, in)
		}
		for n := round; n < dayScale.history; n += historyRounds {
			add(d.newMessage(d.tenantOfPerson(n), []string{"appointment", "order_shipped", "login_code", "payment_event", "price_drop"}[n/historyRounds%5], n))
		}
		for n := round; n < dayScale.reminders; n += historyRounds {
			m := d.newMessage(d.tenantOfPerson(n), "appointment", n)
			m.SendAt = first.Add(historyLength + time.Hour)
			m.SendAt = m.SendAt.Add(time.Duration(r.Int64N(int64(now().Add(400 * 24 * time.Hour).Sub(m.SendAt)))))
			add(m)
		}
		for batch := range slices.Chunk(intents, 250) {
			d.writeSent(l, batch, now())
		}
		// The sweep creates partitions, deletes expired keys and extends the search index.
		clock.Add((historyLength / historyRounds).Microseconds())
		_, err := l.Sweep(ctx, 100, false)
		for more := true; more && err == nil; {
			more, err = l.ExpireContent(ctx, contentKept)
		}
		d.requireNoError(err)
	}
	d.writeSuppressions(store.New(l), rules)
	if d.database != "" {
		conn, err := pgx.Connect(ctx, d.database)
		d.requireNoError(err)
		defer conn.Close(ctx)
		for _, statement := range []string{"VACUUM (ANALYZE)", "CHECKPOINT"} { // as Postgres would have by now
			_, err = conn.Exec(ctx, statement)
			d.requireNoError(err)
		}
	}
	d.logProgress("the history is written")
}

// writeSent accepts notifications, and records those that are due as sent.
func (d *day) writeSent(l dayLedger, intents []notifier.Intent, now time.Time) {
	ctx := d.t.Context()
	stored, err := l.Accept(ctx, intents)
	d.requireNoError(err)
	var permits []notifier.Permit
	var ends []notifier.Completion
	counts := map[ledger.TenantTally]int64{}
	for _, s := range stored {
		for _, sent := range s.Leased {
			if sent.Order == notifier.OrderClaimFirst {
				permits = append(permits, notifier.Permit{Hold: sent.Hold(), For: time.Minute})
			}
			ends = append(ends, notifier.Completion{Hold: sent.Hold(), State: notifier.StateSent, Called: true,
				Attempt: notifier.Attempt{StartedAt: now, Outcome: notifier.OutcomeSent, ProviderStatus: "200"}})
			for _, state := range []notifier.State{notifier.StatePending, notifier.StateSent} {
				counts[ledger.TenantTally{Tenant: sent.Tenant, Tally: notifier.Tally{From: now.UTC().Truncate(time.Minute), Type: sent.Type, Channel: sent.Lane.Channel, State: state}}]++
			}
		}
	}
	_, err = l.Permit(ctx, historyOwner, permits)
	d.requireNoError(err)
	_, err = l.Complete(ctx, historyOwner, ends)
	d.requireNoError(err)
	var tallies []ledger.TenantTally
	for tally, n := range counts {
		tally.Count = n
		tallies = append(tallies, tally)
	}
	d.requireNoError(l.AddTallies(ctx, historyOwner, d.keys.Add(1), tallies))
}

// writeSuppressions suppresses the email addresses of even people, and the numbers of the others. A quarter of the
// numbers have also replied STOP.
func (d *day) writeSuppressions(l *store.Ledger, rules *request.Rules) {
	ctx := d.t.Context()
	manager, err := suppression.New(l, nil, func() *request.Rules { return rules }, []byte(daySecret + daySecret + daySecret + daySecret)[:32], slog.New(slog.DiscardHandler))
	d.requireNoError(err)
	_, err = manager.RecordOptOut(ctx, &notifier.Receipt{Channel: notifier.ChannelSMS, Account: primaryAccount, Address: "+12025550100", OptOut: true})
	d.requireNoError(err)
	records, err := l.Suppressions(ctx, notifier.SuppressionFilter{Address: "+12025550100", Limit: 1})
	d.requireNoError(err)
	stop := records[0]
	var all []notifier.Suppression
	for n := dayScale.history; n < dayScale.history+dayScale.suppressions; n++ {
		s := notifier.Suppression{Tenant: d.tenantOfPerson(n), Address: notifier.Address{Value: mailboxOf(n)}, Channel: notifier.ChannelEmail, Cause: notifier.CauseUnsubscribe, By: "import"}
		if n%2 == 1 {
			s.Address.Value, s.Channel, s.Cause = numberOf(n), notifier.ChannelSMS, notifier.CauseStop
		}
		if all = append(all, s); n%8 == 1 {
			stop.ID, stop.Address = "", s.Address
			all = append(all, stop)
		}
	}
	for batch := range slices.Chunk(all, 1000) {
		d.requireNoError(l.SuppressMany(ctx, batch))
	}
}

// loadRules returns the rules by which the nodes turn requests into deliveries.
func (d *day) loadRules() *request.Rules {
	project, err := config.Load(config.Sources{File: filepath.Join(d.nodes[0].dir, configName)}, func(string) string { return anyPort })
	d.requireNoError(err)
	d.requireNoError(project.Unusable())
	rules := project.Rules()
	rules.Accounts, rules.Access = map[notifier.Channel]map[string]channels.Channel{}, map[notifier.Channel]request.AccountAccess{}
	for _, of := range project.Channels.All() {
		account, err := of.Accounts[primaryAccount].Open()
		d.requireNoError(err)
		d.t.Cleanup(func() { d.requireNoError(account.Close()) })
		rules.Accounts[of.Kind.Channel()] = map[string]channels.Channel{primaryAccount: account}
		rules.Access[of.Kind.Channel()] = request.NewAccountAccess(map[string]request.AccountUse{primaryAccount: {}})
	}
	return rules
}

func mailboxOf(person int) string { return fmt.Sprintf("person%d@example.com", person) }
func numberOf(person int) string  { return fmt.Sprintf("+1415%07d", 2_000_000+person) }
