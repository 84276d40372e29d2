package features

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// primaryOutage is a server whose primary SMS account is down.
type primaryOutage struct {
	*e2e.Server
	providers e2e.ProviderPair
	addresses map[string]bool
	notes     []notifier.Notification
}

// startPrimaryOutage starts the server. Its retry delays and route deadlines outlast the test, so a message that
// waited for one would never finish.
func startPrimaryOutage(t *testing.T, probe time.Duration) *primaryOutage {
	t.Helper()
	o := &primaryOutage{providers: e2e.StartProviderPair(t), addresses: map[string]bool{}}
	o.providers.Primary.SetFaults(e2e.SMSOutage())
	policies := map[string]string{}
	for _, order := range e2e.BothOrders {
		policies[string(order)] = fmt.Sprintf("order: %s\ndata: {text: {required: true}}\nexpires_after: 4h\nretry: {initial: 1h, max: 1h}\nlease: 2m\nroute: first\n"+
			"channels: [{channel: sms, template: note, give_up_after: 2h, send_timeout: 1m}, {channel: email, template: note}]\n", order)
	}
	dir := o.providers.WriteInstallation(t, "sms", fmt.Sprintf("failover: {to: backup}, breaker: {probe: %s}", probe), policies)
	o.Server = e2e.NewServer(t, testkit.Binary(t, "faultpoint"), dir)
	o.Start()
	return o
}

// deliver sends a message, alternating between the orders, and returns its SMS attempts once it is sent.
func (o *primaryOutage) deliver() []notifier.AttemptView {
	o.T.Helper()
	i := len(o.notes)
	m := e2e.MessageTo(o.providers.Backup, string(e2e.BothOrders[i%2]), "sms", i)
	maps.Copy(m.To, e2e.AddressesFor(o.providers.Backup, "email", i))
	maps.Copy(o.addresses, m.Addresses())
	o.notes = append(o.notes, o.AwaitFinished([]string{o.MustSend(m, false)})...)
	sms := o.notes[i].Deliveries[0]
	if sms.State != notifier.StateSent {
		o.T.Fatalf("got %+v, want the SMS sent", sms)
	}
	return sms.Attempts
}

func TestFailover_OpenBreakerSkipsThePrimary(t *testing.T) {
	t.Parallel()
	o := startPrimaryOutage(t, time.Hour)
	o.deliver() // opens the breaker
	for range 10 {
		if attempts := o.deliver(); len(attempts) != 1 || attempts[0].Account != e2e.BackupAccount {
			t.Errorf("got the attempts %+v, want one on the backup", attempts)
		}
	}
	if got := o.Metric(e2e.FailedOverMetric); got != 1 {
		t.Errorf("%s is %v, want 1", e2e.FailedOverMetric, got)
	}
	if primary, backup := o.providers.CheckBothLogs(o.Server, o.addresses, o.notes); len(primary) != 1 || len(backup) != len(o.notes) {
		t.Errorf("the primary got %d requests and the backup %d, want 1 and %d", len(primary), len(backup), len(o.notes))
	}
}

// A failed probe does not delay its message, and a successful one brings the traffic back.
func TestFailover_ProbesUntilThePrimaryRecovers(t *testing.T) {
	t.Parallel()
	const probe = 300 * time.Millisecond
	o := startPrimaryOutage(t, probe)
	testkit.Eventually(t, "two probes have failed", func() bool {
		o.deliver()
		return len(o.providers.Primary.Effects()) >= 3
	})
	failed := o.providers.Primary.Effects()
	for i := 1; i < len(failed); i++ {
		if gap := failed[i].Time.Sub(failed[i-1].Time); gap < probe {
			t.Errorf("request %d reached the primary %s after the last one, so it is not a probe", i, gap)
		}
	}
	o.providers.Primary.SetFaults(nil)
	testkit.Eventually(t, "a probe succeeds", func() bool {
		o.deliver()
		return e2e.CountEffects(o.providers.Primary.Effects()) > 0 && o.Metric(e2e.FailedOverMetric) == 0
	})
	for range e2e.BothOrders {
		if attempts := o.deliver(); len(attempts) != 1 || attempts[0].Account != e2e.PrimaryAccount {
			t.Errorf("after the recovery, got the attempts %+v, want one on the primary", attempts)
		}
	}
	if primary, backup := o.providers.CheckBothLogs(o.Server, o.addresses, o.notes); e2e.CountEffects(primary)+e2e.CountEffects(backup) != len(o.notes) {
		t.Errorf("%d and %d messages arrived, want %d in total", e2e.CountEffects(primary), e2e.CountEffects(backup), len(o.notes))
	}
}
