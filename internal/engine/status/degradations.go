package status

// These pages are named by their URLs, because packages and images lack the manual.
const (
	restorePage = "https://github.com/notifier/notifier/blob/main/docs/operations/restore.md"
	// LostJournalPage has the manual steps of a restore.
	LostJournalPage = "https://github.com/notifier/notifier/blob/main/docs/operations/lost-journal.md"
)

const rewoundFix = "Follow the report of \"notifier pauses\", as described in " + restorePage + " (from step 2). " +
	"If a copy of the ledger, such as staging, shares production's Redis, give the copy its own Redis before you resume it."

// These kinds are the values of "degraded" in /readyz.
var (
	LedgerRewound        = newDegradation("ledger_rewound", Critical, "The ledger lost recent commits, so all claim_first types and earlier send_first messages are paused", rewoundFix)
	LedgerFailing        = newDegradation("ledger_failing", Critical, "Ledger operations keep failing, so deliveries are delayed or requests fail", "/readyz lists them, and the log has the errors.")
	LedgerDisk           = newDegradation("ledger_disk", Critical, "The ledger's disk is nearly full", "Free some space or enlarge the disk, until 5% or 1 GB is free. Never delete the ledger's -wal file.")
	LedgerUnavailable    = newDegradation("ledger_unavailable", Warning, "No node can reach the ledger, so sends fail, and opt-outs wait in the journal", "Restore the ledger. The log has the error.")
	JournalFailing       = newDegradation("journal", Critical, "The journal cannot be written, so a restore would forget recent sends and opt-outs", "With Redis, reapply the ACL line from deploy/redis.conf. With SQLite, make journal.dir writable. /readyz has the error.")
	JobFailing           = newDegradation("job_failing", Warning, "A background job, such as retention, keeps failing", "/readyz names it, and the log has the error.")
	LedgerGrants         = newDegradation("ledger_grants", Critical, "The Postgres role lacks privileges, so unsubscribes, receipts or sends may fail", "Run \"notifier migrate\" with NOTIFIER_OWNER_URL. If you created the database yourself, run deploy/roles.sql as its owner.")
	RedisDown            = newDegradation("redis", Critical, "Redis is unavailable, and some types are waiting for it", "Restore Redis.")
	RedisRefuses         = newDegradation("redis_refuses", Critical, "Redis rejects a command, and some types are waiting for it", "Reapply the ACL line from deploy/redis.conf. The log shows the command.")
	CapsRebuilding       = newDegradation("caps_rebuilding", Warning, "Frequency caps are being rebuilt, and types with caps are waiting", "If this persists, check the log.")
	RedisConfig          = newDegradation("redis_config", Warning, "The Redis configuration does not meet the requirements", "Fix the faults listed in /readyz and the log.")
	LedgerConfig         = newDegradation("ledger_config", Warning, "The ledger configuration or clock risks lost, duplicate or delayed messages", "Fix the faults listed in /readyz and the log.")
	RedisDataLost        = newDegradation("redis_data_lost", Warning, "Redis has lost its data", "Find the cause. Until this clears, a ledger restore or failover can duplicate messages sent before the loss. Later sends are not affected.")
	ReloadFailed         = newDegradation("reload_failed", Warning, "The last reload failed, so some or all of its changes are not active on this node", "Fix the errors in the log and reload again.")
	RestartRequired      = newDegradation("restart_required", Warning, "Some configuration changes are not active until this node restarts", "Restart it, or revert the fields that the log lists and reload.")
	LogFailing           = newDegradation("log_failing", Warning, "This node cannot write its log, so audit records may be lost", "Check the program that reads the log, or its disk.")
	CertificateExpiring  = newDegradation("certificate_expiring", Warning, "This node's TLS certificate expires within 14 days", "Renew tls.cert_file. /readyz shows the date.")
	CertificateExpired   = newDegradation("certificate_expired", Critical, "This node's TLS certificate has expired, so clients and providers' receipts cannot connect", "Renew tls.cert_file. If you have, search the log for \"TLS reload failed\".")
	Paused               = newDegradation("paused", Warning, "A pause is active", "An operator can resume it.")
	AccountMissing       = newDegradation("account:", Blocking, "deliveries need this account, which is not configured on this node", "Add the account to notifier.yaml and reload.")
	SuppressionSuspended = newDegradation("invalidation:", Warning, "automatic suppression stopped after too many invalid addresses", "Check the account's app, key and environment, and the provider's status.")
	// AccountDegraded has no wording, because the account's view explains it.
	AccountDegraded = &Kind{Component: "account:"}
)

func newDegradation(component string, level Level, summary, remedy string) *Kind {
	kind := &Kind{Component: component, Level: level, Summary: summary, Remedy: remedy}
	if level == Critical {
		kind.detail = summary + " (" + component + ")"
	}
	return kind
}

// ListDegradations returns the kinds that docs/reference/alerts.md explains, sorted by component.
func ListDegradations() []*Kind {
	return []*Kind{
		AccountMissing, CapsRebuilding, CertificateExpired, CertificateExpiring, SuppressionSuspended, JobFailing, JournalFailing,
		LedgerConfig, LedgerDisk, LedgerFailing, LedgerGrants, LedgerRewound, LedgerUnavailable, LogFailing, Paused,
		RedisDown, RedisConfig, RedisDataLost, RedisRefuses, ReloadFailed, RestartRequired,
	}
}

// Component returns the problem's value of "degraded" in /readyz, such as "account:sms.main", or "" if it has none.
func (p Problem) Component() string {
	if p.Kind.Component == "" || p.IsNodeWide() {
		return p.Kind.Component
	}
	return p.Kind.Component + p.Subject.Account.String()
}

// FormatReadiness returns the values of "degraded" and "faults" in /readyz.
func FormatReadiness(problems []Problem) (degraded, faults []string) {
	listed := map[identity]bool{} // hidden accounts have the same name
	for _, p := range problems {
		component, id := p.Component(), identity{p.Kind, p.Subject}
		if component == "" || listed[id] {
			continue
		}
		listed[id] = true
		degraded = append(degraded, component)
		for _, fault := range p.Faults {
			faults = append(faults, component+": "+fault)
		}
		if p.LastResponse != "" {
			faults = append(faults, component+": last response: "+p.LastResponse)
		}
	}
	return degraded, faults
}
