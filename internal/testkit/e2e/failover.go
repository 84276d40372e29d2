package e2e

import (
	"fmt"
	"net/http"
	"slices"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
)

const (
	PrimaryAccount   = "main"
	BackupAccount    = "backup"
	FailedOverMetric = "notifier_account_failed_over"
)

// ProviderPair is two simulators with separate logs and credentials. Primary serves only the accounts that
// fail over. Backup serves their backups and every other account.
type ProviderPair struct{ Primary, Backup *simulate.Server }

func StartProviderPair(t *testing.T) ProviderPair {
	t.Helper()
	return ProviderPair{StartProviders(t), StartProviders(t)}
}

// AddPrimary turns an installation's email or SMS account, which must use p.Backup, into the backup of a new
// account. settings holds the new account's further fields, including failover.
func (p ProviderPair) AddPrimary(t *testing.T, dir, channel, settings string) {
	t.Helper()
	f := p.Primary.Files()
	account := fmt.Sprintf(`smtp: "smtp://%s:%s@%s", tls: starttls, ca_file: %q, from: "Shop <no-reply@example.com>"`,
		f.SMTPUser, f.SMTPPassword, p.Primary.SMTPAddr(), f.CAFile)
	if channel == "sms" {
		account = fmt.Sprintf("provider: twilio, account_sid: %q, auth_token: %q, from: %q, endpoint: %q",
			f.TwilioAccountSID, f.TwilioAuthToken, f.TwilioFrom, p.Primary.HTTPURL())
	}
	ReplaceInConfig(t, dir, channel+":\n    main: {", fmt.Sprintf("%s:\n    %s: {%s, allow_private: true, %s}\n    %s: {",
		channel, PrimaryAccount, account, settings, BackupAccount))
}

// WriteInstallation writes an installation whose email or SMS account has a backup.
func (p ProviderPair) WriteInstallation(t *testing.T, channel, settings string, policies map[string]string) (dir string) {
	t.Helper()
	dir = WriteInstallation(t, p.Backup, 0, policies)
	if channel == "sms" {
		AddSMS(t, dir, p.Backup)
	}
	p.AddPrimary(t, dir, channel, settings)
	return dir
}

// FailoverPolicy returns a policy for one channel that names no account.
func FailoverPolicy(order notifier.Order, channel string) string {
	return QuickRetries + fmt.Sprintf("order: %s\nlease: 2m\nchannels: [{channel: %s, template: note, send_timeout: 1m}]\n", order, channel)
}

// SMSOutage makes Twilio reject the account's credentials. That proves that nothing was sent, and unlike a refused
// connection, it appears in the provider's log.
func SMSOutage() []simulate.Fault {
	return []simulate.Fault{{Channel: "sms", Kind: simulate.FaultStatus, Status: http.StatusUnauthorized, Reason: "20003"}}
}

// CheckAccounts checks that the ledger names, for each request in the two logs, the account that received it.
func CheckAccounts(primary, backup []simulate.Entry, notes []notifier.Notification) (found []Violation) {
	type attempt struct {
		delivery string
		fence    int64
	}
	named := map[attempt][]string{}
	for i := range notes {
		for _, d := range notes[i].Deliveries {
			for _, a := range d.Attempts {
				key := attempt{d.ID.String(), a.Fence}
				named[key] = append(named[key], a.Account)
			}
		}
	}
	for account, log := range map[string][]simulate.Entry{PrimaryAccount: primary, BackupAccount: backup} {
		for i := range log {
			e := &log[i]
			if e.Channel != "email" && e.Channel != "sms" {
				continue
			}
			if got := named[attempt{e.Delivery, e.Fence}]; !slices.Equal(slices.Compact(got), []string{account}) {
				found = append(found, Violation{"account", e.Delivery, fmt.Sprintf("%s received attempt %d, but the ledger names %q", account, e.Fence, got)})
			}
		}
	}
	return found
}

// CheckBothLogs checks the guarantees against both providers' requests to the given addresses, and kills the server.
// It returns those requests.
func (p ProviderPair) CheckBothLogs(s *Server, addresses map[string]bool, notes []notifier.Notification) (primary, backup []simulate.Entry) {
	s.T.Helper()
	primary, backup = EffectsOf(p.Primary, addresses), EffectsOf(p.Backup, addresses)
	for _, v := range CheckAccounts(primary, backup, notes) {
		s.T.Error(v)
	}
	s.KillAndCheckInvariants(slices.Concat(primary, backup), notes)
	return primary, backup
}

// EmailOutage drops each connection before the message, which proves that nothing was sent.
func EmailOutage() []simulate.Fault {
	return []simulate.Fault{{Channel: "email", Kind: simulate.FaultDropBefore}}
}
