package status

import (
	"fmt"
	"testing"
	"testing/fstest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/account/alarm"
	"github.com/notifier/notifier/policy"
)

func loadPolicies(t *testing.T, settings ...string) *policy.Set {
	t.Helper()
	files := fstest.MapFS{}
	for i, s := range settings {
		files[fmt.Sprintf("p/type%d.yaml", i)] = &fstest.MapFile{Data: []byte("{order: send_first, " + s + "}")}
	}
	set, problems := policy.Load(files, "p")
	for _, p := range problems {
		if !p.Warning {
			t.Fatal(p)
		}
	}
	return set
}

// A batch of reminders is sent through a working account. The limit depends on what could wait behind it.
func TestOfQueue_OverdueLimit(t *testing.T) {
	t.Parallel()
	const normal, high = notifier.PriorityNormal, notifier.PriorityHigh
	now := time.Now()
	for _, c := range []struct {
		name, otherType string
		priority        notifier.Priority
		limit           time.Duration
	}{
		{"long lifetimes", "channels: [sms], expires_after: 72h", normal, 30 * time.Minute},
		{"resets behind the batch", "channels: [sms], expires_after: 30m", normal, 15 * time.Minute},
		{"codes behind the batch", "channels: [sms], expires_after: 5m", normal, 5 * time.Minute},
		{"codes that overtake it", "channels: [sms], expires_after: 5m, priority: high", normal, 30 * time.Minute},
		{"codes on another channel", "channels: [email], expires_after: 5m", normal, 30 * time.Minute},
		{"high priority", "channels: [sms], expires_after: 24h, priority: high", high, 5 * time.Minute},
	} {
		t.Run(c.name, func(t *testing.T) {
			lane := notifier.Lane{Channel: notifier.ChannelSMS, Account: "main", Priority: c.priority}
			f := facts{policies: loadPolicies(t, "channels: [sms], expires_after: 24h", c.otherType), now: now}
			f.Accounts = map[account.Key]alarm.AccountView{account.KeyOf(lane): {BelongsToSite: true}}
			for waited, want := range map[time.Duration]int{c.limit - time.Second: 0, c.limit: 1} {
				f.Lanes = map[notifier.Lane]time.Time{lane: now.Add(-waited)}
				if got := ofQueue(f); len(got) != want {
					t.Errorf("after %s: got %+v, want %d problems", waited, got, want)
				}
			}
		})
	}
}

func TestOfTenantAccounts(t *testing.T) {
	t.Parallel()
	now := time.Now()
	lane := notifier.Lane{Channel: smsMain.Channel, Account: smsMain.Name, Priority: notifier.PriorityHigh}
	for name, tc := range map[string]struct {
		view   alarm.AccountView
		waited time.Duration
		want   []*Kind
	}{
		"working":            {waited: time.Minute},
		"overdue deliveries": {waited: time.Hour, want: []*Kind{LaneOverdue}},
		"overdue receipts":   {view: alarm.AccountView{ReceiptsStopped: true}, want: []*Kind{ReceiptsStopped}},
		"stopped":            {view: alarm.AccountView{Outage: time.Hour}, waited: time.Hour},
		"paused":             {view: alarm.AccountView{ReceiptsStopped: true, Paused: true}, waited: time.Hour},
		"the site's account": {view: alarm.AccountView{ReceiptsStopped: true, BelongsToSite: true}, waited: time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			q := Queue{Lanes: map[notifier.Lane]time.Time{lane: now.Add(-tc.waited)}, Accounts: map[account.Key]alarm.AccountView{smsMain: tc.view}}
			got := ofTenantAccounts(q, nil, now)
			wantKinds(t, got, tc.want...)
			wantKinds(t, Alarms(got))
		})
	}
}
