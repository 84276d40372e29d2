package delivery

import (
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/engine/account/call"
	"github.com/notifier/notifier/internal/engine/risk"
	"github.com/notifier/notifier/internal/engine/stats"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/reach"
)

// callResult is the result of an attempt's provider call. Its methods, here and in retry.go and rejection.go, decide how
// the attempt ends.
type callResult struct {
	channels.Result
	at *attempt
	// record is the call's entry in the delivery's timeline.
	record ledger.Attempt
	// suppression, if not nil, is stored with the outcome because the provider reported
	// an invalid address or an opt-out.
	suppression *notifier.Suppression
	// countsTowardStall is true if the call failed in a way that stalls the account if it continues.
	countsTowardStall bool
}

// finish ends the delivery with the result of the call.
func (res *callResult) finish(s notifier.State, r notifier.Reason) *stop {
	c := ledger.Completion{State: s, Reason: r, Called: true, Attempt: res.record, Suppress: res.suppression}
	if res.Outcome == notifier.OutcomeInvalidAddress && res.Cause == notifier.CauseStop {
		c.Cause = notifier.CauseStop
	}
	return finish(c)
}

// updateAccount feeds a call's result to the account's circuit breakers and throttle, and
// logs state changes. The account clears res.Again if an immediate retry is not allowed.
func (at *attempt) updateAccount(res *channels.Result) (countsTowardStall bool) {
	c := call.Call{
		Delivery: at.lease.ID, Lane: at.lease.Lane.Priority, Began: at.call.start, First: at.lease.Tries == 0, Probe: at.probe.granted,
		FailedBefore: at.failedOnBackup || at.primary == nil && at.lease.Fails > 0,
		Transmitted:  at.call.gatePass.Load() != nil || at.call.guard.Answer() != nil,
		Webhook:      at.lease.Lane.Channel == notifier.ChannelWebhook, Risk: at.risk,
	}
	if res.Outcome != notifier.OutcomeSent {
		c.Additional = risk.IsAdditionalRetry(&at.lease.Delivery, at.history())
		c.Last = at.endedBy() != risk.NoLimit && !c.Additional
		c.SentSinceDue = at.sentSinceDue()
		c.Cooldown = risk.HasCooldown(&at.lease.Delivery)
		c.Address = reach.CanonicalAddress(at.lease.Address.Value)
		c.Response = stats.RedactLater(res.ProviderStatus, &at.lease.Delivery)
	}
	at.spaceRiskyProbes(res)
	v := at.account.RecordResult(c, res, &at.visit)
	at.probe.conclusive = !v.Inconclusive
	log := at.account.log
	response := func() string { return stats.RedactResponse(res.ProviderStatus, &at.lease.Delivery) }
	if v.Throttled > 0 {
		log.Warn("account throttled by provider", "for", v.Throttled.Round(time.Millisecond), "answer", response())
	}
	switch {
	case v.Opened != notifier.ReasonNone:
		log.Warn("circuit breaker opened", "reason", string(v.Opened), "answer", response())
	case v.Closed:
		log.Info("circuit breaker closed")
	}
	switch {
	case v.Receiver.OriginOpened != notifier.ReasonNone:
		log.Warn("circuit breaker for a receiver opened", "receiver", at.visit.Origin, "reason", string(v.Receiver.OriginOpened), "last_failure", string(res.Reason), "answer", response())
	case v.Receiver.URLOpened: // the delivery identifies the URL, which can contain a secret
		log.Warn("circuit breaker for a URL opened", "receiver", at.visit.Origin, "delivery", at.lease.ID.String(), "answer", response())
	case v.Receiver.OriginClosed:
		log.Info("circuit breaker for a receiver closed", "receiver", at.visit.Origin)
	}
	return v.CountsTowardStall
}

// spaceRiskyProbes updates the primary's count of deliveries between probes that can lose their message.
func (at *attempt) spaceRiskyProbes(res *channels.Result) {
	switch {
	case at.mayResend() || res.Outcome == notifier.OutcomeNotSent:
	case at.primary != nil:
		at.primary.Failover.RecordSparedProbe()
	case at.probe.granted && (res.Outcome == notifier.OutcomeUnknown || res.NotFinal):
		at.account.Failover.RecordLostProbe()
	}
}
