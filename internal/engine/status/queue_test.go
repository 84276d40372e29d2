package status

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/account/alarm"
	"github.com/notifier/notifier/internal/storage/ledger"
)

func TestOfQueue(t *testing.T) {
	t.Parallel()
	const email = notifier.ChannelEmail
	mainKey, backupKey := account.Key{Channel: email, Name: "main"}, account.Key{Channel: email, Name: "backup"}
	now := time.Now()
	working := alarm.AccountView{BelongsToSite: true}
	stopped := alarm.AccountView{BelongsToSite: true, Outage: time.Minute, LastResponse: "421 Try later"}
	failing := alarm.AccountView{BelongsToSite: true, Failing: true}
	revoked := alarm.AccountView{BelongsToSite: true, CredentialsRejected: true, NeedsCredentials: true}
	parked := alarm.AccountView{BelongsToSite: true, Outage: time.Minute, Backup: "backup", HasParked: true}
	rejecting := alarm.AccountView{BelongsToSite: true, State: alarm.AccountRejecting}
	with := func(a alarm.AccountView, change func(*alarm.AccountView)) alarm.AccountView {
		change(&a)
		return a
	}
	hasBackup := func(a *alarm.AccountView) { a.Backup = "backup" }
	forced := with(working, func(a *alarm.AccountView) {
		a.Backup = "backup"
		a.Forced = true
	})
	paused := func(a *alarm.AccountView) { a.Paused = true }
	holding := func(a *alarm.AccountView) { a.HoldsRetries = true }
	// Without a probe interval, one check makes a partial outage last.
	partlyDown := with(working, func(a *alarm.AccountView) {
		a.HoldsRetries = true
		a.PartlyDown = true
	})
	manyFail := "email.main, because many requests to its provider fail; " + PartialOutage.Remedy
	const idle = 20 * time.Hour
	const hasStopped, overdue = "email.main, which has stopped sending", "email.main with normal priority are overdue by 30m"
	for _, c := range []struct {
		name         string
		main, backup alarm.AccountView
		// earlier is the state of main a minute ago.
		earlier alarm.AccountView
		// account and priority are those of the lane, if not main and normal.
		account  string
		priority notifier.Priority
		dueIn    time.Duration
		reason   notifier.Reason
		want     string
	}{
		{name: "a short queue", main: working, dueIn: -4 * time.Minute},
		{name: "overdue", main: working, dueIn: -30 * time.Minute, want: overdue},
		{name: "an overdue campaign", main: working, priority: notifier.PriorityBulk, dueIn: -time.Hour},
		{name: "overdue during a pause", main: with(working, paused), dueIn: -time.Hour},
		{name: "stopped with a due delivery", main: stopped, want: hasStopped + "; last response: 421 Try later"},
		{name: "stopped with a campaign", main: stopped, priority: notifier.PriorityBulk, want: hasStopped},
		{name: "stopped with a retry", main: stopped, dueIn: 5 * time.Minute, reason: notifier.ReasonBackoff, want: hasStopped},
		{name: "stopped with a retry that awaits a live check", main: stopped, dueIn: 5 * time.Minute, reason: notifier.ReasonLiveCheck, want: hasStopped},
		{name: "stopped with a reminder", main: stopped, dueIn: 5 * time.Minute, reason: notifier.ReasonScheduled},
		{name: "stopped beside another account's retry", main: stopped, dueIn: 20 * time.Hour, reason: notifier.ReasonBackoff},
		{name: "stopped briefly", main: alarm.AccountView{BelongsToSite: true, Outage: 10 * time.Second}},
		{name: "one failure", main: failing},
		{name: "an outage that has lapsed", earlier: stopped, main: failing, dueIn: time.Minute, reason: notifier.ReasonBackoff, want: hasStopped},
		{name: "an outage that has ended", earlier: stopped, main: working, dueIn: time.Minute, reason: notifier.ReasonBackoff},
		{name: "just resumed", earlier: with(working, paused), main: working, dueIn: -time.Hour},
		{name: "parked", main: parked, backup: working, dueIn: 2 * time.Hour, reason: notifier.ReasonBreaker, want: hasStopped},
		{name: "no longer parked", main: parked, backup: working, dueIn: time.Minute, reason: notifier.ReasonScheduled},
		{name: "a backup that rejects everything", main: with(stopped, hasBackup), backup: rejecting, dueIn: 2 * time.Hour, reason: notifier.ReasonBreaker, want: hasStopped},
		{name: "rejected credentials", main: with(working, func(a *alarm.AccountView) { a.CredentialsRejected = true }), want: hasStopped},
		{name: "idle with rejected credentials", main: revoked, dueIn: idle, want: "credentials of email.main; fix the credentials"},
		{name: "waiting for rejected credentials", main: revoked, want: hasStopped},
		{name: "paused with rejected credentials", main: with(revoked, paused)},
		{name: "a tenant's rejected credentials", main: with(revoked, func(a *alarm.AccountView) { a.BelongsToSite = false })},
		{name: "rejected credentials and a working backup", main: with(revoked, hasBackup), backup: working},
		{name: "an idle backup's rejected credentials", main: with(working, hasBackup), backup: revoked},
		{name: "a needed backup's rejected credentials", main: with(stopped, hasBackup), backup: revoked, dueIn: idle, want: "credentials of email.backup"},
		{name: "rejected credentials of the site's account that backs up a tenant's", main: alarm.AccountView{Backup: "backup"}, backup: revoked, want: "credentials of email.backup"},
		{name: "a held retry", earlier: stopped, main: with(failing, holding), want: hasStopped + "; once the provider works, send any message"},
		{name: "a held retry without an outage", main: with(working, holding)},
		{name: "partly down", main: partlyDown, want: manyFail},
		{name: "partly down and stopped", main: with(partlyDown, func(a *alarm.AccountView) { a.Outage = time.Minute }), want: hasStopped + "; " + PartialOutage.Remedy},
		{name: "partly down and paused", main: with(partlyDown, paused)},
		{name: "partly down with an unused backup", main: with(partlyDown, hasBackup), backup: working, want: manyFail + ", or set failover.force"},
		{name: "partly down and forced to a working backup", main: with(forced, func(a *alarm.AccountView) { a.PartlyDown = true }), backup: working},
		{name: "stopped, with a paused backup that is partly down", main: with(stopped, hasBackup), backup: with(partlyDown, paused), want: PartialOutage.Remedy},
		{name: "partly down with a stopped backup", main: with(partlyDown, hasBackup), backup: stopped, want: manyFail},
		{name: "forced to a backup that is partly down", main: forced, backup: partlyDown, want: "email.backup, because many requests"},
		{name: "a tenant's account that is partly down", main: with(partlyDown, func(a *alarm.AccountView) { a.BelongsToSite = false })},
		{name: "a tenant's own account", main: with(stopped, func(a *alarm.AccountView) { a.BelongsToSite = false }), dueIn: -time.Hour},
		{name: "a working backup", main: with(stopped, hasBackup), backup: working},
		{name: "a slow backup", main: with(stopped, hasBackup), backup: working, dueIn: -30 * time.Minute, want: overdue},
		{name: "a stopped backup", main: with(stopped, hasBackup), backup: stopped, want: hasStopped},
		{name: "a paused backup", main: with(stopped, hasBackup), backup: with(working, paused), want: hasStopped},
		{name: "an unused, stopped backup", main: with(working, hasBackup), backup: stopped},
		{name: "forced to a working backup", main: forced, backup: working},
		{name: "forced to a stopped backup", main: forced, backup: stopped, want: hasStopped},
		{name: "a removed account", main: working, account: "old", want: "email.old, which is not configured"},
		{name: "a removed account's reminder", main: working, account: "old", dueIn: time.Hour},
	} {
		t.Run(c.name, func(t *testing.T) {
			lane := notifier.Lane{Channel: email, Account: "main", Priority: notifier.PriorityNormal}
			if c.account != "" {
				lane.Account = c.account
			}
			if c.priority != "" {
				lane.Priority = c.priority
			}
			q := Queue{
				Lanes:    map[notifier.Lane]time.Time{lane: now.Add(c.dueIn)},
				Accounts: map[account.Key]alarm.AccountView{mainKey: c.main, backupKey: c.backup},
			}
			histories := accountHistories{}.next(map[account.Key]alarm.AccountView{mainKey: c.earlier}, now.Add(-time.Minute))
			f := facts{Queue: q, histories: histories.next(q.Accounts, now), now: now}
			if f.needsBacklog() {
				f.backlog = []ledger.Backlog{{Channel: email, State: notifier.StatePending, Reason: c.reason, Count: 1}}
			}
			problems := ofQueue(f)
			if got := strings.Join(Lines(problems), "\n"); !strings.Contains(got, c.want) || c.want == "" && got != "" {
				t.Errorf("got %q, want %q", got, c.want)
			}
			if len(problems) > 1 {
				t.Errorf("got several problems: %+v", problems)
			}
			if public := strings.Join(publicLines(problems), "\n"); strings.Contains(public, lane.Account) || strings.ContainsAny(public, "0123456789") {
				t.Errorf("the summary %q has an account or a number", public)
			}
		})
	}
}

// publicLines returns the lines that a caller without an API key sees.
func publicLines(problems []Problem) []string {
	problems = slices.Clone(problems)
	for i := range problems {
		problems[i].Detail = ""
	}
	return Lines(problems)
}

func TestOfQueue_ReportsAnAccountOnceForAllItsLanes(t *testing.T) {
	t.Parallel()
	now := time.Now()
	q := Queue{Lanes: map[notifier.Lane]time.Time{}, Accounts: map[account.Key]alarm.AccountView{smsMain: {BelongsToSite: true, Outage: time.Minute}}}
	for _, name := range []string{"main", "removed"} {
		for _, priority := range []notifier.Priority{notifier.PriorityHigh, notifier.PriorityBulk} {
			q.Lanes[notifier.Lane{Channel: notifier.ChannelSMS, Account: name, Priority: priority}] = now
		}
	}
	got := ofQueue(facts{Queue: q, histories: accountHistories{}.next(q.Accounts, now), now: now})
	wantKinds(t, got, WaitingForStoppedAccount, WaitingForMissingAccount)
}
