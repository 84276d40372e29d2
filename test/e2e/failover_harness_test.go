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
	primaryAccount   = "main"
	backupAccount    = "backup"
	failedOverMetric = "notifier_account_failed_over"
)

// providerPair is two simulators with separate logs and credentials. primary serves only the accounts that
// fail over. backup serves their backups and every other account.
type providerPair struct{ primary, backup *simulate.Server }

func startProviderPair(t *testing.T) providerPair {
	t.Helper()
	return providerPair{startProviders(t), startProviders(t)}
}

// addPrimary turns an installation's email or SMS account, which must use p.backup, into the backup of a new
// account. settings holds the new account's further fields, including failover.
func (p providerPair) addPrimary(t *testing.T, dir, channel, settings string) {
	t.Helper()
	f := p.primary.Files()
	account := fmt.Sprintf(`smtp: "smtp://%s:%s@%s", tls: starttls, ca_file: %q, from: "Shop <no-reply@example.com>"`,
		f.SMTPUser, f.SMTPPassword, p.primary.SMTPAddr(), f.CAFile)
	if channel == "sms" {
		account = fmt.Sprintf("provider: twilio, account_sid: %q, auth_token: %q, from: %q, endpoint: %q",
			f.TwilioAccountSID, f.TwilioAuthToken, f.TwilioFrom, p.primary.HTTPURL())
	}
	replaceInConfig(t, dir, channel+":\n    main: {", fmt.Sprintf("%s:\n    %s: {%s, allow_private: true, %s}\n    %s: {",
		channel, primaryAccount, account, settings, backupAccount))
}

// writeInstallation writes an installation whose email or SMS account has a backup.
func (p providerPair) writeInstallation(t *testing.T, channel, settings string, policies map[string]string) (dir string) {
	t.Helper()
	dir = writeInstallation(t, p.backup, 0, policies)
	if channel == "sms" {
		addSMS(t, dir, p.backup)
	}
	p.addPrimary(t, dir, channel, settings)
	return dir
}

// failoverPolicy returns a policy for one channel that names no account.
func failoverPolicy(order notifier.Order, channel string) string {
	return quickRetries + fmt.Sprintf("order: %s\nlease: 2m\nchannels: [{channel: %s, template: note, send_timeout: 1m}]\n", order, channel)
}

// smsOutage makes Twilio reject the account's credentials. That proves that nothing was sent, and unlike a refused
// connection, it appears in the provider's log.
func smsOutage() []simulate.Fault {
	return []simulate.Fault{{Channel: "sms", Kind: simulate.FaultStatus, Status: http.StatusUnauthorized, Reason: "20003"}}
}

// checkAccounts checks that the ledger names, for each request in the two logs, the account that received it.
func checkAccounts(primary, backup []simulate.Entry, notes []notifier.Notification) (found []violation) {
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
	for account, log := range map[string][]simulate.Entry{primaryAccount: primary, backupAccount: backup} {
		for i := range log {
			e := &log[i]
			if e.Channel != "email" && e.Channel != "sms" {
				continue
			}
			if got := named[attempt{e.Delivery, e.Fence}]; !slices.Equal(slices.Compact(got), []string{account}) {
				found = append(found, violation{"account", e.Delivery, fmt.Sprintf("%s received attempt %d, but the ledger names %q", account, e.Fence, got)})
			}
		}
	}
	return found
}

// checkBothLogs checks the guarantees against both providers' requests to the given addresses, and kills the server.
// It returns those requests.
func (p providerPair) checkBothLogs(s *server, addresses map[string]bool, notes []notifier.Notification) (primary, backup []simulate.Entry) {
	s.t.Helper()
	primary, backup = effectsOf(p.primary, addresses), effectsOf(p.backup, addresses)
	for _, v := range checkAccounts(primary, backup, notes) {
		s.t.Error(v)
	}
	s.killAndCheckInvariants(slices.Concat(primary, backup), notes)
	return primary, backup
}
