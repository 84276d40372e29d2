package status

import (
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account/alarm"
	"github.com/notifier/notifier/internal/storage/ledger"
)

func TestOfQueue(t *testing.T) {
	t.Parallel()
	const email = notifier.ChannelEmail
	now := time.Now()
	working := Account{BelongsToSite: true}
	stopped := Account{BelongsToSite: true, Outage: time.Minute, View: alarm.AccountView{LastResponse: "421 Try later"}}
	failing := Account{BelongsToSite: true, Failing: true}
	revoked := Account{BelongsToSite: true, CredentialsRejected: true, NeedsCredentials: true}
	parked := Account{BelongsToSite: true, Outage: time.Minute, Backup: "backup", HasParked: true}
	rejecting := Account{BelongsToSite: true, View: alarm.AccountView{State: alarm.AccountRejecting}}
	with := func(a Account, change func(*Account)) Account {
		change(&a)
		return a
	}
	hasBackup := func(a *Account) { a.Backup = "backup" }
	forced := with(working, func(a *Account) {
		a.Backup = "backup"
		a.View.Forced = true
	})
	paused := func(a *Account) { a.Paused = true }
	holding := func(a *Account) { a.HoldsRetries = true }
	// Without a probe interval, one check makes a partial outage last.
	partlyDown := with(working, func(a *Account) {
		a.HoldsRetries = true
		a.PartlyDown = true
	})
	const manyFail = "email.main, because many requests to its provider fail; " + partialOutageRemedy
	const idle = 20 * time.Hour
	const hasStopped, overdue = "email.main, which has stopped sending", "email.main with normal priority are overdue by 30m"
	for _, c := range []struct {
		name         string
		main, backup Account
		// earlier is the state of main a minute ago.
		earlier Account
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
		{name: "stopped with a reminder", main: stopped, dueIn: 5 * time.Minute, reason: notifier.ReasonScheduled},
		{name: "stopped beside another account's retry", main: stopped, dueIn: 20 * time.Hour, reason: notifier.ReasonBackoff},
		{name: "stopped briefly", main: Account{BelongsToSite: true, Outage: 10 * time.Second}},
		{name: "one failure", main: failing},
		{name: "an outage that has lapsed", earlier: stopped, main: failing, dueIn: time.Minute, reason: notifier.ReasonBackoff, want: hasStopped},
		{name: "an outage that has ended", earlier: stopped, main: working, dueIn: time.Minute, reason: notifier.ReasonBackoff},
		{name: "just resumed", earlier: with(working, paused), main: working, dueIn: -time.Hour},
		{name: "parked", main: parked, backup: working, dueIn: 2 * time.Hour, reason: notifier.ReasonBreaker, want: hasStopped},
		{name: "no longer parked", main: parked, backup: working, dueIn: time.Minute, reason: notifier.ReasonScheduled},
		{name: "a backup that rejects everything", main: with(stopped, hasBackup), backup: rejecting, dueIn: 2 * time.Hour, reason: notifier.ReasonBreaker, want: hasStopped},
		{name: "rejected credentials", main: with(working, func(a *Account) { a.CredentialsRejected = true }), want: hasStopped},
		{name: "idle with rejected credentials", main: revoked, dueIn: idle, want: "credentials of email.main; fix the credentials"},
		{name: "waiting for rejected credentials", main: revoked, want: hasStopped},
		{name: "paused with rejected credentials", main: with(revoked, paused)},
		{name: "a tenant's rejected credentials", main: with(revoked, func(a *Account) { a.BelongsToSite = false })},
		{name: "rejected credentials and a working backup", main: with(revoked, hasBackup), backup: working},
		{name: "an idle backup's rejected credentials", main: with(working, hasBackup), backup: revoked},
		{name: "a needed backup's rejected credentials", main: with(stopped, hasBackup), backup: revoked, dueIn: idle, want: "credentials of email.backup"},
		{name: "rejected credentials of the site's account that backs up a tenant's", main: Account{Backup: "backup"}, backup: revoked, want: "credentials of email.backup"},
		{name: "a held retry", earlier: stopped, main: with(failing, holding), want: hasStopped + "; once the provider works, send any message"},
		{name: "a held retry without an outage", main: with(working, holding)},
		{name: "partly down", main: partlyDown, want: manyFail},
		{name: "partly down and stopped", main: with(partlyDown, func(a *Account) { a.Outage = time.Minute }), want: hasStopped + "; " + partialOutageRemedy},
		{name: "partly down and paused", main: with(partlyDown, paused)},
		{name: "partly down with an unused backup", main: with(partlyDown, hasBackup), backup: working, want: manyFail + ", or set failover.force"},
		{name: "partly down and forced to a working backup", main: with(forced, func(a *Account) { a.PartlyDown = true }), backup: working},
		{name: "stopped, with a paused backup that is partly down", main: with(stopped, hasBackup), backup: with(partlyDown, paused), want: partialOutageRemedy},
		{name: "partly down with a stopped backup", main: with(partlyDown, hasBackup), backup: stopped, want: manyFail},
		{name: "forced to a backup that is partly down", main: forced, backup: partlyDown, want: "email.backup, because many requests"},
		{name: "a tenant's account that is partly down", main: with(partlyDown, func(a *Account) { a.BelongsToSite = false })},
		{name: "a tenant's own account", main: with(stopped, func(a *Account) { a.BelongsToSite = false }), dueIn: -time.Hour},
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
				Accounts: map[AccountID]Account{{email, "main"}: c.main, {email, "backup"}: c.backup},
			}
			histories := accountHistories{}.next(map[AccountID]Account{{email, "main"}: c.earlier}, now.Add(-time.Minute))
			f := facts{Queue: q, histories: histories.next(q.Accounts, now), now: now}
			if f.needsBacklog() {
				f.backlog = []ledger.Backlog{{Channel: email, State: notifier.StatePending, Reason: c.reason, Count: 1}}
			}
			problems := ofQueue(f)
			if got := strings.Join(Lines(problems, true), "\n"); !strings.Contains(got, c.want) || c.want == "" && got != "" {
				t.Errorf("got %q, want %q", got, c.want)
			}
			if len(problems) > 1 {
				t.Errorf("got several problems: %+v", problems)
			}
			if public := strings.Join(Lines(problems, false), "\n"); strings.Contains(public, lane.Account) || strings.ContainsAny(public, "0123456789") {
				t.Errorf("the summary %q has an account or a number", public)
			}
		})
	}
}
