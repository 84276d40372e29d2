package notifier

// These arrays cannot gain members, because their length is part of their type.
//
// Deprecated: Use the functions with the prefix All, such as [AllChannels].
var (
	Channels   = [...]Channel{ChannelAPNs, ChannelFCM, ChannelWebPush, ChannelEmail, ChannelSMS, ChannelWebhook}
	Priorities = [...]Priority{PriorityHigh, PriorityNormal, PriorityBulk}
	States     = [...]State{StatePending, StateSending, StateSent, StateDelivered, StateRejected, StateUnknown,
		StateSuppressed, StateExpired, StateDead, StateCancelled}
	WaitReasons = [...]Reason{ReasonDue, ReasonScheduled, ReasonBackoff, ReasonThrottled, ReasonBreaker, ReasonBadCredentials, ReasonCap,
		ReasonQuietHours, ReasonPaused, ReasonRedisDown, ReasonEntityBusy, ReasonNextChannel}
	EndReasons = [...]Reason{ReasonReplyLost, ReasonWorkerLost, ReasonTimeOut, ReasonProviderError, ReasonUnknownsUsed, ReasonInvalidAddress,
		ReasonForbiddenAddress, ReasonBadContent, ReasonRefused, ReasonCapped, ReasonStale, ReasonSuppression, ReasonGaveUp, ReasonNotAllowed,
		ReasonTooLate, ReasonAttemptsUsed, ReasonCaller, ReasonOperator, ReasonForgotten}
	AttemptReasons    = [...]Reason{ReasonUnreachable, ReasonGate, ReasonLeaseLapsed, ReasonDrain, ReasonClaimHeld, ReasonLedgerRewound}
	PauseCauses       = [...]PauseCause{PauseOperator, PauseRewound}
	SuppressionCauses = [...]SuppressionCause{CauseUnsubscribe, CauseStop, CauseInvalidAddress, CauseComplaint, CauseOperator}
)
