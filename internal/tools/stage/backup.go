package stage

import (
	"bytes"
	"fmt"
	"path/filepath"
	"time"

	"github.com/notifier/notifier/channels/simulate"
)

const (
	// BackupAccount is the email account that takes over while the main account is down.
	BackupAccount = "backup"
	// ProbeInterval is how often the main email account is tested while it is down.
	ProbeInterval = time.Second
)

// OpenBackup starts a second email provider, to which the main account fails over. Call it between Open and
// Configure. SetFaults does not affect it.
func (s *Stage) OpenBackup() (err error) {
	if s.backup, err = simulate.Start(simulate.Config{Dir: filepath.Join(s.Dir, BackupAccount)}); err != nil {
		return fmt.Errorf("start the backup provider: %w", err)
	}
	return nil
}

// addBackup adds the backup account to a configuration. It takes two failures to fail over, so that a single lost
// response leaves the traffic with the main provider.
func (s *Stage) addBackup(config []byte) []byte {
	f := s.backup.Files()
	return bytes.Replace(config, []byte("  email:\n    main:\n"), fmt.Appendf(nil, `  email:
    %[1]s: {smtp: "smtp://%[2]s:%[3]s@%[4]s", tls: starttls, ca_file: %[5]q, from: "Shop <no-reply@example.com>", allow_private: true}
    main:
      failover: {to: %[1]s}
      breaker: {after: 2, probe: %[6]s}
`, BackupAccount, f.SMTPUser, f.SMTPPassword, s.backup.SMTPAddr(), f.CAFile, ProbeInterval), 1)
}

// backupLog returns the backup provider's requests, with Account set to BackupAccount.
func (s *Stage) backupLog() ([]simulate.Entry, error) {
	entries, err := simulate.ReadLog(filepath.Join(s.Dir, BackupAccount, simulate.LogName))
	for i := range entries {
		entries[i].Account = BackupAccount
	}
	return entries, err
}
