package features

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/engine/names"
	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/engine/suppression"
	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/storage/sqlite"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/ledgertest"
)

const (
	// retentionBacklog is the period whose expired content and records the nodes have yet to remove.
	retentionBacklog = 10 * 24 * time.Hour
	historyLength    = recordsKept + retentionBacklog
	// historyRounds is the number of batches in which the history is written.
	historyRounds = 150
	// firstReminderRound leaves the oldest day without reminders, so that Postgres can drop it whole.
	firstReminderRound = 2
	historyOwner       = "history"
	// merchants is the number of recipients, the first ones, who get half of all webhooks.
	merchants = 10
)

// pastPeople returns the number of recipients in the history.
func pastPeople() int { return dayScale.history / 3 }

// dayPast describes the history of an installation. It is empty for a new one.
type dayPast struct {
	rounds []*pastRound
	// invalid holds the addresses that a provider has reported as invalid.
	invalid map[tenantAddress]bool
	// dueReminders holds the stored reminders that fall due today.
	dueReminders []*dayMessage
}

type tenantAddress struct{ tenant, address string }

// pastRound describes one batch of the history.
type pastRound struct {
	at time.Time
	// sent is the number of messages that the providers accepted, and sample is one such email of largestTenant.
	sent   int64
	sample notifier.ID
}

func (p *dayPast) isInvalid(m *dayMessage) bool {
	_, address := m.address()
	return p.invalid[tenantAddress{m.tenant, *address}]
}

// dayLedger is the ledger of a day, opened while no node runs.
type dayLedger interface {
	store.Database
	ExpireContent(ctx context.Context, keep time.Duration) (more bool, err error)
	Check(context.Context) []string
}

func (d *day) openLedger(now func() time.Time) (_ dayLedger, closeLedger func()) {
	if d.Database != "" {
		l, err := postgres.Open(d.t.Context(), d.Database, postgres.WithClock(now))
		d.RequireNoError(err)
		return l, l.Close
	}
	l, err := sqlite.Open(d.t.Context(), d.Nodes[0].LedgerPath(), sqlite.WithClock(now))
	d.RequireNoError(err)
	return l, func() { d.RequireNoError(l.Close()) }
}

// writeHistory writes to the ledger as nodes would have during historyLength. Person n, below pastPeople(), got about
// three notifications from tenantOfPerson(n). The dayScale.suppressions people from dayScale.history on are suppressed
// by their tenant.
func (d *day) writeHistory() {
	var clock atomic.Int64
	now := func() time.Time { return time.UnixMicro(clock.Load()) }
	clock.Store(d.created.Add(-historyLength).UnixMicro())
	l, closeLedger := d.openLedger(now)
	defer closeLedger()
	rules := d.loadRules()
	ctx := d.t.Context()
	r := d.newRand()
	d.past.invalid = map[tenantAddress]bool{}
	for i := range historyRounds {
		round := &pastRound{at: now()}
		sample := d.newMessage(largestTenant, "order_shipped", d.newPerson())
		messages := slices.Concat([]*dayMessage{sample}, d.newPastMessages(r, i), d.newReminders(r, i, round.at))
		for batch := range slices.Chunk(messages, 250) {
			leased := d.writeAccepted(l, rules, batch, round.at)
			round.sample = sample.id
			d.writeOutcomes(l, r, leased, round)
		}
		d.past.rounds = append(d.past.rounds, round)

		// Housekeeping creates partitions, deletes expired keys and extends the search index.
		clock.Add((historyLength / historyRounds).Microseconds())
		err := ledgertest.RunJobs(ctx, l.Housekeeping())
		for more := d.created.Sub(now()) > retentionBacklog; more && err == nil; {
			more, err = l.ExpireContent(ctx, contentKept)
		}
		d.RequireNoError(err)
	}
	d.writeSuppressions(store.New(l), rules)
	if d.Database != "" {
		conn, err := pgx.Connect(ctx, d.Database)
		d.RequireNoError(err)
		defer conn.Close(ctx)
		for _, statement := range []string{"VACUUM (ANALYZE)", "CHECKPOINT"} { // as Postgres would have by now
			_, err = conn.Exec(ctx, statement)
			d.RequireNoError(err)
		}
	}
	d.logProgress("the history is written")
}

// newPastMessages returns a round's share of the history.
func (d *day) newPastMessages(r *rand.Rand, round int) (all []*dayMessage) {
	types := []string{"appointment", "order_shipped", "login_code", "payment_event", "price_drop"}
	for n := round; n < dayScale.history; n += historyRounds {
		typ := types[r.IntN(len(types))]
		person := n % pastPeople()
		if typ == "payment_event" && r.IntN(2) == 0 {
			person = r.IntN(merchants)
		}
		m := d.newMessage(d.tenantOfPerson(person), typ, person)
		if d.past.isInvalid(m) {
			m = d.newMessage(m.tenant, "appointment", person)
		}
		all = append(all, m)
	}
	return all
}

// newReminders returns a round's share of the reminders. Most are due within 400 days of now, but after the test.
func (d *day) newReminders(r *rand.Rand, round int, now time.Time) (all []*dayMessage) {
	const rounds = historyRounds - firstReminderRound
	if round < firstReminderRound {
		return nil
	}
	earliest := d.created.Add(time.Hour)
	span := now.Add(400 * 24 * time.Hour).Sub(earliest)
	for n := round - firstReminderRound; n < dayScale.reminders; n += rounds {
		m := d.newMessage(d.tenantOfPerson(n), "appointment", n)
		m.SendAt = earliest.Add(time.Duration(r.Int64N(int64(span))))
		all = append(all, m)
	}
	for n := round - firstReminderRound; n < dayScale.dueReminders; n += rounds {
		person := d.returningPerson()
		m := d.newMessage(d.tenantOfPerson(person), "appointment", person)
		m.SendAt = d.created.Add(time.Duration(n) * time.Second)
		all = append(all, m)
		d.past.dueReminders = append(d.past.dueReminders, m)
	}
	return all
}

// writeAccepted stores messages and sets their IDs. It returns the deliveries that are due.
func (d *day) writeAccepted(l dayLedger, rules *request.Rules, messages []*dayMessage, now time.Time) (due []ledger.Leased) {
	var intents []ledger.Intent
	for _, m := range messages {
		in, _, err := rules.Intent(m.request(), now, now)
		d.RequireNoError(err)
		if m.SendAt.IsZero() {
			in.Lease = ledger.FirstLease{Owner: historyOwner, Count: len(in.Deliveries)}
		}
		intents = append(intents, in)
	}
	stored, err := l.Accept(d.t.Context(), intents)
	d.RequireNoError(err)
	for i, s := range stored {
		messages[i].id = s.ID
		due = append(due, s.Leased...)
	}
	return due
}

// pastOutcome returns how a delivery of the history ended. draw is its percentile: the highest 5% have failed.
func pastOutcome(l *ledger.Leased, draw int, now time.Time) ledger.Completion {
	called := func(state notifier.State, reason notifier.Reason, outcome notifier.Outcome, status string) ledger.Completion {
		attempt := ledger.Attempt{StartedAt: now, Outcome: outcome, Reason: reason, ProviderStatus: status}
		return ledger.Completion{LeaseID: l.LeaseID(), State: state, Reason: reason, Called: true, Attempt: attempt}
	}
	// Recipients share the webhook hosts, and fallbacks need working numbers.
	mustStayValid := l.Lane.Channel == notifier.ChannelWebhook || l.Lane.Channel == notifier.ChannelSMS
	switch {
	case draw < 95:
		return called(notifier.StateSent, notifier.ReasonNone, notifier.OutcomeSent, "200")
	case draw < 96:
		return ledger.Completion{LeaseID: l.LeaseID(), State: notifier.StateExpired, Reason: notifier.ReasonTooLate}
	case draw < 97:
		return called(notifier.StateUnknown, notifier.ReasonProviderError, notifier.OutcomeUnknown, "500")
	case draw < 98 || mustStayValid:
		return called(notifier.StateRejected, notifier.ReasonRefused, notifier.OutcomeRejected, "400")
	}
	end := called(notifier.StateRejected, notifier.ReasonInvalidAddress, notifier.OutcomeInvalidAddress, "410")
	end.Suppress = &notifier.Suppression{
		Tenant: l.Tenant, Address: l.Address, Channel: l.Lane.Channel,
		Cause: notifier.CauseInvalidAddress, By: notifier.ByProvider, Since: now,
	}
	return end
}

// writeOutcomes ends deliveries of a round, and adds them to the dashboard's totals.
func (d *day) writeOutcomes(l dayLedger, r *rand.Rand, due []ledger.Leased, round *pastRound) {
	var permits []ledger.Permit
	var ends []ledger.Completion
	counts := map[ledger.TenantTally]int64{}
	for _, delivery := range due {
		draw := r.IntN(100)
		if delivery.ID.Notification == round.sample {
			draw = 0
		}
		end := pastOutcome(&delivery, draw, round.at)
		ends = append(ends, end)
		if end.Called && delivery.Order == notifier.OrderClaimFirst {
			permits = append(permits, ledger.Permit{LeaseID: delivery.LeaseID(), For: time.Minute})
		}
		if end.State == notifier.StateSent {
			round.sent++
		}
		if end.Suppress != nil {
			d.past.invalid[tenantAddress{delivery.Tenant, delivery.Address.Value}] = true
		}
		for _, state := range []notifier.State{notifier.StatePending, end.State} {
			tally := ledger.Tally{From: round.at.UTC().Truncate(time.Minute), Type: delivery.Type, Channel: delivery.Lane.Channel, State: state}
			counts[ledger.TenantTally{Tenant: delivery.Tenant, Tally: tally}]++
		}
	}
	ctx := d.t.Context()
	_, err := l.Permit(ctx, historyOwner, permits)
	d.RequireNoError(err)
	_, err = l.Complete(ctx, historyOwner, ends)
	d.RequireNoError(err)
	var tallies []ledger.TenantTally
	for tally, n := range counts {
		tally.Count = n
		tallies = append(tallies, tally)
	}
	d.RequireNoError(l.AddTallies(ctx, historyOwner, d.keys.Add(1), tallies))
}

// writeSuppressions suppresses the email addresses of even people, and the numbers of the others. A quarter of the
// numbers have also replied STOP.
func (d *day) writeSuppressions(l *store.Ledger, rules *request.Rules) {
	ctx := d.t.Context()
	registry := names.New(l, func() *request.Rules { return rules }, slog.New(slog.DiscardHandler))
	manager, err := suppression.New(l, nil, registry, []byte(daySecret + daySecret + daySecret + daySecret)[:32], slog.New(slog.DiscardHandler))
	d.RequireNoError(err)
	_, err = manager.RecordOptOut(ctx, &notifier.Receipt{Channel: notifier.ChannelSMS, Account: e2e.PrimaryAccount, Address: "+12025550100", OptOut: true})
	d.RequireNoError(err)
	records, err := l.Consents(ctx, notifier.ChannelSMS, "+12025550100")
	d.RequireNoError(err)
	stop := records[0]
	var all []notifier.Suppression
	var replies []ledger.Consent
	for n := dayScale.history; n < dayScale.history+dayScale.suppressions; n++ {
		s := notifier.Suppression{Tenant: d.tenantOfPerson(n), Address: notifier.Address{Value: mailboxOf(n)}, Channel: notifier.ChannelEmail, Cause: notifier.CauseUnsubscribe, By: "import"}
		if n%2 == 1 {
			s.Address.Value, s.Channel, s.Cause = numberOf(n), notifier.ChannelSMS, notifier.CauseStop
		}
		if all = append(all, s); n%8 == 1 {
			stop.Address = s.Address.Value
			replies = append(replies, stop)
		}
	}
	for batch := range slices.Chunk(all, 1000) {
		d.RequireNoError(l.SuppressMany(ctx, batch))
	}
	for batch := range slices.Chunk(replies, 1000) {
		d.RequireNoError(l.AddConsents(ctx, batch))
	}
}

// loadRules returns the rules by which the nodes turn requests into deliveries.
func (d *day) loadRules() *request.Rules {
	project, err := config.Load(config.Sources{File: filepath.Join(d.Nodes[0].Dir, e2e.ConfigName)}, func(string) string { return e2e.AnyPort })
	d.RequireNoError(err)
	d.RequireNoError(project.Unusable())
	rules := project.Rules()
	rules.Accounts, rules.Access = map[notifier.Channel]map[string]channels.Channel{}, map[notifier.Channel]request.AccountAccess{}
	for _, of := range project.Channels.All() {
		if len(of.Accounts) == 0 { // the day has no Expo traffic
			continue
		}
		account, err := of.Accounts[e2e.PrimaryAccount].Open()
		d.RequireNoError(err)
		d.t.Cleanup(func() { d.RequireNoError(account.Close()) })
		rules.Accounts[of.Kind.Channel()] = map[string]channels.Channel{e2e.PrimaryAccount: account}
		rules.Access[of.Kind.Channel()] = request.NewAccountAccess(map[string]request.AccountUse{e2e.PrimaryAccount: {}})
	}
	return rules
}

func mailboxOf(person int) string { return fmt.Sprintf("person%d@example.com", person) }
func numberOf(person int) string  { return fmt.Sprintf("+1415%07d", 2_000_000+person) }
