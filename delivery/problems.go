package delivery

import (
	"context"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/status"
)

// Ready returns a *notifier.Error if the engine is draining or cannot accept notifications. Otherwise it
// returns the names of the degraded components, if any.
func (e *Engine) Ready(context.Context) ([]string, error) {
	if err := (node{e}).CheckReady(); err != nil {
		return nil, err
	}
	degraded, _ := status.FormatReadiness(node{e}.Problems())
	return degraded, nil
}

// CheckReady implements operations.Node.
func (e node) CheckReady() error {
	switch {
	case e.draining.Load():
		return &notifier.Error{Code: notifier.CodeOverloaded, Message: "the server is shutting down"}
	case !e.started.Load():
		return &notifier.Error{Code: notifier.CodeOverloaded, Message: "the server is starting"}
	case !e.health.Writable():
		return &notifier.Error{Code: notifier.CodeLedgerUnavailable, Message: "the ledger is not writable"}
	}
	return nil
}

// KeepsChoices implements operations.Node.
func (e node) KeepsChoices() bool { return !e.health.Writable() && e.repair.KeepsChoices() }

// Problems implements operations.Node.
func (e node) Problems() (problems []status.Problem) {
	for _, c := range e.checkComponents() {
		if c.degraded || len(c.faults) > 0 {
			p := status.New(c.kind, status.Subject{})
			p.Faults = c.faults
			problems = append(problems, p)
		}
	}
	return slices.Concat(problems, status.OfAccounts(e.admin.Accounts()), e.missingAccounts.problems())
}

// component is a possible problem of Redis, the ledger or the pauses. It exists if degraded is true or it has faults.
type component struct {
	kind     *status.Kind
	degraded bool
	faults   []string
}

func (e *Engine) checkComponents() []component {
	redis := e.monitor.Status()
	return []component{
		{kind: status.RedisDown, degraded: redis.Down},
		{kind: status.RedisRefuses, degraded: redis.Rejecting},
		{kind: status.RedisConfig, faults: redis.Faults},
		{kind: status.RedisDataLost, degraded: redis.DataLost},
		{kind: status.CapsRebuilding, degraded: redis.Rebuilding},
		{kind: status.LedgerUnavailable, degraded: node{e}.KeepsChoices()},
		{kind: status.LedgerConfig, faults: e.auditor.Faults()},
		{kind: status.LedgerFailing, faults: e.health.Failures.Faults()},
		{kind: status.JobFailing, faults: e.health.Failures.BackgroundFaults()},
		{kind: status.JournalFailing, faults: e.repair.Faults()},
		{kind: status.LedgerGrants, faults: e.grants.Faults()},
		{kind: status.Paused, degraded: len(e.pauses.Active()) > 0},
		{kind: status.LedgerRewound, degraded: e.pauses.PausedForRewind()},
	}
}

// newProblemLogger returns a function that logs the problems that have started or ended since its last call.
func (e *Engine) newProblemLogger() func() {
	log := status.Log{Logger: e.log, LastSentAt: func(key account.Key) time.Time { return e.accounts()[key].Health.LastSentAt() }}
	return func() {
		now := time.Now()
		log.Update(node{e}.Problems(), now)
	}
}
