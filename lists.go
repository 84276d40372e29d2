package notifier

// AllChannels returns the channels in documentation order.
func AllChannels() []Channel {
	return []Channel{ChannelAPNs, ChannelFCM, ChannelWebPush, ChannelEmail, ChannelSMS, ChannelWebhook}
}

// AllPriorities returns the priorities, highest first.
func AllPriorities() []Priority { return []Priority{PriorityHigh, PriorityNormal, PriorityBulk} }

// AllStates returns the states in lifecycle order.
func AllStates() []State {
	return []State{StatePending, StateSending, StateSent, StateDelivered, StateRejected, StateUnknown,
		StateSuppressed, StateExpired, StateDead, StateCancelled}
}

// AllWaitReasons returns the reasons of pending deliveries.
func AllWaitReasons() []Reason {
	return []Reason{ReasonDue, ReasonScheduled, ReasonBackoff, ReasonThrottled, ReasonBreaker, ReasonBadCredentials, ReasonCap,
		ReasonQuietHours, ReasonPaused, ReasonRedisDown, ReasonEntityBusy, ReasonNextChannel}
}

// AllEndReasons returns the reasons of finished deliveries.
func AllEndReasons() []Reason {
	return []Reason{ReasonReplyLost, ReasonWorkerLost, ReasonTimeOut, ReasonProviderError, ReasonUnknownsUsed, ReasonInvalidAddress,
		ReasonForbiddenAddress, ReasonBadContent, ReasonRefused, ReasonCapped, ReasonStale, ReasonSuppression, ReasonGaveUp, ReasonNotAllowed,
		ReasonTooLate, ReasonAttemptsUsed, ReasonCaller, ReasonOperator, ReasonForgotten}
}

// AllAttemptReasons returns the reasons that apply only to attempts.
func AllAttemptReasons() []Reason {
	return []Reason{ReasonUnreachable, ReasonGate, ReasonLeaseLapsed, ReasonDrain, ReasonClaimHeld, ReasonLedgerRewound}
}

// AllPauseCauses returns the causes of a pause.
func AllPauseCauses() []PauseCause { return []PauseCause{PauseOperator, PauseRewound} }

// AllSuppressionCauses returns the causes of a suppression.
func AllSuppressionCauses() []SuppressionCause {
	return []SuppressionCause{CauseUnsubscribe, CauseStop, CauseInvalidAddress, CauseComplaint, CauseOperator}
}
