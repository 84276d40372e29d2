// Package account holds this process's state for one provider account. The engine consults an [Account] before each lease
// and provider call, and reports each result to it. An Account never calls the provider or writes to the ledger.
//
// Most rules are in a package below this one, with their own state and lock. This package connects them:
//
//   - dispatch.go decides whether to lease deliveries.
//   - call_result.go passes a result to each part, in an order that matters.
//   - probe.go and step_back.go hold the conditions that read several parts.
//   - live_check.go, last_retries.go, probe_spacing.go and probe_turns.go hold the state for the rules of package risk.
//   - blanket_refusals.go holds the evidence that a mail server refuses every recipient.
//   - view.go assembles the status for operators.
//
// # Why a delivery waits
//
//   - pace divides the concurrency limit and the rate limit between the priorities.
//   - breaker stops calls after consecutive failures, except for probes.
//   - health records throttling and stalls.
//   - retrybudget defers retries while too many of them fail.
//   - receivers gives each webhook or Web Push host its own limit and breaker.
//   - failover moves deliveries to the backup account.
//
// Packages rejections and alarm never delay a delivery. A delivery that has not been leased since its account became
// blocked is still stored as due, and readers replace that reason with [Account.WaitReason].
//
// Types share their account's breaker and retry budgets, so one failing type can hold back the others. High priority has
// separate budgets.
//
// # Probes
//
// Four kinds of circuit breaker test for a recovery with real messages. Each must limit the loss of the messages that
// one unknown outcome ends (risk.EndedBy), so when you change one kind, check the others:
//
//   - An account's breaker holds all deliveries. risk.CompareProbes picks the probe, and risk.ProbeSpacing spreads out the
//     risky ones. A live check can stop a probe, but never closes the breaker.
//   - With a working backup, one failure opens the breaker, which holds only what the backup cannot send. Each lost probe
//     doubles the number of messages before the next risky one.
//   - A host's breaker holds that host's deliveries, except for early probes to URLs that have not failed. The interval
//     between its probes doubles.
//   - A URL's breaker holds only the URL's single-attempt messages. Any healthy response from the URL closes it.
//
// # Alarms
//
// Packages health, breaker, receivers and rejections record facts, and their thresholds also change sending or
// suppression. Package alarm derives the account's state from those facts, and package status decides what /statusz
// reports. A change in those two affects only what operators see.
//
// # Locking
//
// An Account has no overall lock. Each part, including those in this package, guards its own state. A part may call
// Health and the circuit breaker while it holds its own lock, so those two must never call the remaining parts. It may also
// call Failover.Forced, which takes no lock. No other locks of different parts are held together.
package account
