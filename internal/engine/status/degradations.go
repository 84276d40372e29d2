package status

import (
	"maps"
	"slices"
	"strings"
)

// Degradation explains a degraded component.
type Degradation struct {
	Problem, Fix string
	// Blocking is true if the problem stops deliveries, or soon will.
	Blocking bool
}

// rewoundFix has the runbook's URL, because packages and images lack the manual.
const rewoundFix = "Before you resume, repeat recent opt-outs, cancellations and requests, and check which messages were sent, as described in " +
	"https://github.com/notifier/notifier/blob/main/docs/operations/restore.md (from step 2). " +
	"If a copy of the ledger, such as staging, shares production's Redis, first give the copy its own Redis."

// degradations explains the values of "degraded" in /readyz, for the dashboard and for docs/reference/alerts.md.
// A key that ends with a colon is followed by an account.
var degradations = map[string]Degradation{
	"ledger_rewound":       {"The ledger lost recent commits, so all claim_first types and earlier send_first messages are paused", rewoundFix, true},
	"ledger_failing":       {"Ledger operations keep failing, so deliveries are delayed or requests fail", "/readyz lists them, and the log has the errors.", true},
	"ledger_disk":          {"The ledger's disk is nearly full", "Free some space or enlarge the disk, until 5% or 1 GB is free. Never delete the ledger's -wal file.", true},
	"job_failing":          {"A background job, such as retention, keeps failing", "/readyz names it, and the log has the error.", false},
	"ledger_grants":        {"The Postgres role lacks privileges, so unsubscribes, receipts or sends may fail", "Run deploy/roles.sql as the database owner.", true},
	"redis":                {"Redis is unavailable, and some types are waiting for it", "Restore Redis.", true},
	"redis_refuses":        {"Redis rejects a command, and some types are waiting for it", "Reapply the ACL line from deploy/redis.conf. The log shows the command.", true},
	"caps_rebuilding":      {"Frequency caps are being rebuilt, and types with caps are waiting", "If this persists, check the log.", false},
	"redis_config":         {"The Redis configuration does not meet the requirements", "Fix the faults listed in /readyz and the log.", false},
	"ledger_config":        {"The ledger configuration or clock risks lost, duplicate or delayed messages", "Fix the faults listed in /readyz and the log.", false},
	"redis_data_lost":      {"Redis has lost its data", "Find the cause. Until this clears, a ledger restore or failover can duplicate messages sent before the loss. Later sends are not affected.", false},
	"reload_failed":        {"The last reload failed, so some or all of its changes are not active on this node", "Fix the errors in the log and reload again.", false},
	"restart_required":     {"Some configuration changes are not active until this node restarts", "Restart it, or revert the fields that the log lists and reload.", false},
	"log_failing":          {"This node cannot write its log, so audit records may be lost", "Check the program that reads the log, or its disk.", false},
	"certificate_expiring": {"This node's TLS certificate expires within 14 days", "Renew tls.cert_file. /readyz shows the date.", false},
	"certificate_expired":  {"This node's TLS certificate has expired, so clients and providers' receipts cannot connect", "Renew tls.cert_file. If you have, search the log for \"TLS reload failed\".", true},
	"paused":               {"A pause is active", "An operator can resume it.", false},
	"account:":             {"deliveries need this account, which is not configured on this node", "Add the account to notifier.yaml and reload.", true},
	"invalidation:":        {"automatic suppression stopped after too many invalid addresses", "Check the account's app, key and environment, and the provider's status.", false},
}

// Components returns the values of "degraded" in /readyz, sorted. A value that ends with a colon is followed by an account.
func Components() []string { return slices.Sorted(maps.Keys(degradations)) }

// Explain describes a value of "degraded" in /readyz.
func Explain(component string) Degradation {
	if known, ok := degradations[component]; ok {
		return known
	}
	kind, account, _ := strings.Cut(component, ":")
	if known, ok := degradations[kind+":"]; ok {
		known.Problem = account + ": " + known.Problem
		return known
	}
	return Degradation{Problem: component + " is degraded", Fix: "Check the server log."}
}

// NotReady describes a node that cannot accept notifications for the given cause.
func NotReady(cause string) Degradation {
	return Degradation{"Not accepting notifications: " + cause, "Check the server log.", true}
}
