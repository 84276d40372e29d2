package features

import (
	"encoding/csv"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/storage/usage"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// After kills, a failover, duplicates and erasures, each provider's log lies between the accepted attempts and their sum
// with the unknown ones.
func TestUsage_AgreesWithTheProviders(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	onBothLedgers(t, func(t *testing.T, place func(string) string) {
		providers, policies, began := e2e.StartProviderPair(t), map[string]string{}, time.Now()
		// After a kill, Postgres waits for send_timeout. It must still allow a burst of TLS handshakes on a busy machine.
		for _, order := range e2e.BothOrders {
			policies[string(order)] = e2e.QuickRetries + fmt.Sprintf("order: %s\nlease: 2s\nchannels: [{channel: sms, template: note, send_timeout: 20s}, {channel: email, template: note, send_timeout: 20s}]\n", order)
		}
		// A tenth of the responses are lost throughout, so the default retry budget would never be lifted, and the
		// retries after each kill would take minutes.
		const budget = "retry_budget: 1, "
		dir := providers.WriteInstallation(t, "sms", budget+"failover: {to: backup}", policies)
		for _, account := range []string{e2e.BackupAccount + ": {", "email:\n    main: {"} {
			e2e.ReplaceInConfig(t, dir, account, account+budget)
		}
		s := e2e.NewServer(t, testkit.Binary(t), place(dir))
		s.Start()
		lossy := []simulate.Fault{{Kind: simulate.FaultDropReply, Times: 1}, {Kind: simulate.FaultDropReply, Probability: 0.1}, {Kind: simulate.FaultDelay, Delay: 20 * time.Millisecond}}
		providers.Primary.SetFaults(lossy)
		providers.Backup.SetFaults(lossy)
		const messages = 1000
		var ids []string
		segments, countries := map[string]int64{}, map[string]string{}
		for i := range messages {
			m := e2e.MessageTo(providers.Backup, string(e2e.BothOrders[i%2]), "sms", i)
			number, country := fmt.Sprintf("+1202555%04d", i), "US"
			if i%5 == 0 {
				number, country = fmt.Sprintf("+4915112%06d", i), "DE"
			}
			m.To = map[string][]map[string]string{"sms": {{"number": number}}, "email": e2e.AddressesFor(providers.Backup, "email", i)["email"]}
			m.Data["text"], segments[number], countries[number] = strings.Repeat("a", 150*(1+i%3)), int64(1+i%3), country
			ids = append(ids, s.MustSend(m, false), s.MustSend(m, false))
			if i == messages/2 {
				s.AwaitFinished(ids[:2])
				providers.Primary.SetFaults(e2e.SMSOutage())
			}
			if i%(messages/4) == messages/8 {
				s.Kill()
				s.Start()
			}
		}
		s.AwaitFinished(ids)
		for i := range 3 {
			s.WantCommand(t, 0, "", "forget", "-recipient", fmt.Sprint("u_", i), "-yes")
		}

		logged := usage.Totals{}
		for account, sim := range map[string]*simulate.Server{e2e.PrimaryAccount: providers.Primary, e2e.BackupAccount: providers.Backup} {
			for _, e := range sim.Effects() {
				g := usage.Group{Channel: notifier.Channel(e.Channel), Account: account, Country: countries[e.Address]}
				if e.Channel == "email" {
					g.Account = "main"
				}
				if e.TookEffect {
					logged.Add(usage.Row{Group: g, Accepted: 1, AcceptedSegments: segments[e.Address]})
				}
			}
		}
		reported := usage.Totals{}
		for month := range map[string]bool{began.UTC().Format("2006-01"): true, time.Now().UTC().Format("2006-01"): true} {
			var report usage.Report
			if err := json.Unmarshal([]byte(s.WantCommand(t, 0, "", "usage", "-month", month, "-json")), &report); err != nil {
				t.Fatal(err)
			}
			for _, r := range report.Usage {
				r.Tenant, r.Type = "", ""
				reported.Add(r)
				logged.Add(usage.Row{Group: r.Group})
			}
			rows, err := csv.NewReader(strings.NewReader(s.WantCommand(t, 0, "", "usage", "-month", month, "-csv"))).ReadAll()
			if err != nil || len(rows) != len(report.Usage)+1 {
				t.Errorf("-csv: got %q, %v; want a header and %d rows", rows, err, len(report.Usage))
			}
		}
		var unknown, viaBackup int64
		for _, log := range logged.Rows() {
			r := reported[log.Group]
			t.Logf("%v: the provider has %d messages and %d segments; usage has %d+%d and %d+%d", log.Group, log.Accepted, log.AcceptedSegments, r.Accepted, r.Unknown, r.AcceptedSegments, r.UnknownSegments)
			if log.Accepted < r.Accepted || log.Accepted > r.Accepted+r.Unknown || r.Unmeasured > 0 ||
				log.AcceptedSegments < r.AcceptedSegments || log.AcceptedSegments > r.AcceptedSegments+r.UnknownSegments {
				t.Errorf("%v: usage disagrees with the provider's log", log.Group)
			}
			if unknown += r.Unknown; log.Account == e2e.BackupAccount {
				viaBackup += r.Accepted
			}
		}
		if unknown == 0 || viaBackup == 0 {
			t.Errorf("got %d unknown attempts and %d on the backup, want some of each", unknown, viaBackup)
		}
	})
}

func TestUsage_WarnsAboutRetention(t *testing.T) {
	t.Parallel()
	dir := e2e.WriteInstallation(t, e2e.StartProviders(t), 0, map[string]string{"note": e2e.FailoverPolicy(notifier.OrderClaimFirst, "email")})
	e2e.ReplaceInConfig(t, dir, "channels:\n", "retention: {records: 2160h}\nchannels:\n")
	s := e2e.NewServer(t, testkit.Binary(t), dir)
	s.Start()
	s.WantCommand(t, 0, "the totals may be too low", "usage", "-month", "2020-01")
	if _, stderr, code := s.Command(t, "usage"); code != 0 || stderr != "" {
		t.Errorf("the current month: got exit code %d and %q, want no warning", code, stderr)
	}
	s.WantCommand(t, 2, "must not be empty", "usage", "-tenant", "")
	s.WantCommand(t, 2, "invalid -month", "usage", "-month", "November")
}
