package status

// Kind is a type of problem, with its usual level and wording. Kinds are compared by address, and must not be modified.
// degradations.go declares those that /readyz reports.
type Kind struct {
	// Component is the kind's value of "degraded" in /readyz, or "". If it ends with a colon, an account follows it.
	Component string
	Level     Level
	// Summary may contain {channel}, and detail may contain {account}.
	Summary, detail, Remedy string
	// AfterSend is true if the affected deliveries are in the state sent, so none of them waits.
	AfterSend bool
	// logStart and logEnd are the messages of a Log, or "". The components log their own errors.
	logStart, logEnd string
}

// These kinds are about the whole node. CheckFailed means that the list may be incomplete.
var (
	NotReady    = &Kind{Level: Critical, Summary: "Not accepting notifications", Remedy: "Check the server log."}
	CheckFailed = &Kind{Level: Critical, Summary: "The status check did not finish; see the server log"}
)

// These kinds are about the outbox that the server forwards. The node's other work continues.
var (
	OutboxFailing   = &Kind{Level: Critical, Summary: "The outbox is not being forwarded; see the server log"}
	OutboxRejected  = &Kind{Level: Critical, Summary: "Every new row of the outbox is invalid or rejected; see the server log"}
	OutboxHeld      = &Kind{Level: Critical, Summary: "The outbox is stopped, because another copy of this ledger is running"}
	OutboxOfRestore = &Kind{Level: Critical, Summary: "The outbox is stopped, because this restored ledger has an allowlist; if it is a copy, remove the outbox setting before you resume"}
)

// These kinds are the symptoms of an account, which have a gauge or a log message.
var (
	PartlyFailing   = &Kind{logStart: "account is partly failing: the provider keeps refusing some deliveries", logEnd: "account is no longer partly failing"}
	Rejecting       = &Kind{logStart: "account is rejecting: the provider rejects nearly all messages", logEnd: "account is no longer rejecting"}
	Stalled         = &Kind{logStart: "account stalled: the provider has neither sent nor rejected a message", logEnd: "account is no longer stalled"}
	RetriesDeferred = &Kind{}
	ReceiptsOverdue = &Kind{}
)

// A Monitor finds these kinds.
var (
	WaitingForMissingAccount = &Kind{
		Level:   Critical,
		Summary: "Deliveries on {channel} are waiting for an account that is not configured on this node",
		detail:  "Deliveries are waiting for {account}, which is not configured on this node",
	}
	WaitingForStoppedAccount = &Kind{
		Level:   Critical,
		Summary: "Deliveries on {channel} are waiting for an account that has stopped sending",
		detail:  "Deliveries are waiting for {account}, which has stopped sending",
	}
	CredentialsRejected = &Kind{
		Level:   Critical,
		Summary: "A provider rejects the credentials of an account on {channel}",
		detail:  "The provider rejects the credentials of {account}",
		Remedy:  "fix the credentials, then reload or send a message",
	}
	PartialOutage = &Kind{
		Level:   Critical,
		Summary: "Retries on {channel} are waiting, because many requests to a provider fail",
		detail:  "Retries are waiting for {account}, because many requests to its provider fail",
		Remedy:  "held retries are sent automatically after the provider recovers; until then, pause the claim_first types that can wait",
	}
	PushesRejected = &Kind{Level: Critical, Summary: "An account on {channel} rejects nearly all messages", detail: "{account} rejects nearly all messages"}
	PollsFailing   = &Kind{
		Level: Critical, AfterSend: true,
		Summary: "Receipts cannot be fetched on {channel}, so failed pushes go unnoticed",
		detail:  "Receipts cannot be fetched for {account}, so failed pushes go unnoticed",
		Remedy:  "see the server log",
	}
	ReceiptsStopped = &Kind{
		Level: Critical, AfterSend: true,
		Summary: "Pushes on {channel} have had no receipt for 30 minutes, so they may not be arriving",
		detail:  "Pushes through {account} have had no receipt for 30 minutes, so they may not be arriving",
		Remedy:  "check the provider's status page",
	}
	CallbacksRefused = &Kind{
		Level: Critical, AfterSend: true,
		Summary: "Receipts on {channel} are being rejected, so failures and opt-outs go unnoticed",
		detail:  "Receipts for {account} are being rejected, so failures and opt-outs go unnoticed",
		Remedy:  `search the server log for "receipt rejected"`,
	}
	LaneOverdue = &Kind{Level: Critical, Summary: "Deliveries on {channel} are overdue"}
	TypeFailing = &Kind{
		Level: Critical, Summary: "A message type is failing on {channel}",
		logStart: "message type is failing", logEnd: "message type is no longer reported as failing",
	}
	PausedByCap    = &Kind{Level: Critical, Summary: "A frequency cap has paused a message type"}
	PossibleRename = &Kind{
		Level:   Critical,
		Summary: "Messages are waiting because their type may have been renamed",
		Remedy:  "set renamed_from in the new type's policy, to [] if it replaces nothing",
	}
)
