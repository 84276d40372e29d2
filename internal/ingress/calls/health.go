package calls

import (
	"cmp"
	"context"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/status"
	"github.com/notifier/notifier/internal/text/phrase"
)

// Health reports the state of the node. No method may query the ledger, because they serve callers without an API key.
type Health interface {
	// CheckReady returns an error if the node cannot accept notifications. Clients see the message of a
	// *notifier.Error; other errors are only logged.
	CheckReady() error
	// Problems returns the node's problems in a new slice, without status.NotReady.
	Problems() []status.Problem
	// AwaitCheck waits until the first status check has ended, or ctx is done.
	AwaitCheck(ctx context.Context)
	// AllowsAccount reports whether a tenant may use an account, and therefore see its state.
	AllowsAccount(tenant string, channel notifier.Channel, account string) bool
}

// CheckReady returns an error with a retryable code if the server cannot accept notifications.
func (svc *Service) CheckReady() error {
	select {
	case <-svc.Draining:
		return &notifier.Error{Code: notifier.CodeOverloaded, Message: "the server is shutting down"}
	default:
	}
	err := svc.Health.CheckReady()
	e := asError(err)
	switch {
	case err == nil:
		return nil
	case e == nil || e.Code == notifier.CodeInternal:
		return &notifier.Error{Code: notifier.CodeLedgerUnavailable, Message: "the server cannot accept notifications right now", Err: err}
	case !IsServerError(e.Code):
		return &notifier.Error{Code: notifier.CodeLedgerUnavailable, Message: e.Message, Err: err}
	}
	return err
}

// CheckRoutable is like CheckReady, for a load balancer. A node without a ledger passes if no other node has one, and it
// can keep opt-outs in the journal. Mailbox and SMS providers do not repeat those.
func (svc *Service) CheckRoutable() error {
	err := svc.CheckReady()
	if e := asError(err); e == nil || e.Code != notifier.CodeLedgerUnavailable {
		return err
	}
	if status.NewIndex(svc.Health.Problems()).Has(status.LedgerUnavailable, status.Subject{}) {
		return nil
	}
	return err
}

// HiddenAccount replaces the name of another tenant's account in the subject of a problem.
const HiddenAccount = "*"

// Problems returns all of the node's problems. who is nil without a valid API key. Unless the caller may read the
// metrics, the problems have no Detail and only the codes of a provider's response, and other tenants' accounts are hidden.
func (svc *Service) Problems(who *Caller) []status.Problem {
	problems := svc.Health.Problems()
	if err := svc.CheckReady(); err != nil {
		notReady := status.New(status.NotReady, status.Subject{})
		notReady.Summary += ": " + PublicError(err).Message
		notReady.Err = err
		problems = append(problems, notReady)
	}
	who = cmp.Or(who, &Caller{})
	if who.May(ReadMetrics) {
		return problems
	}
	for i := range problems {
		p := &problems[i]
		key := p.Subject.Account
		p.Detail = ""
		p.LastResponse = phrase.WithoutText(key.Channel, p.LastResponse)
		if key != (account.Key{}) && !svc.Health.AllowsAccount(who.Tenant, key.Channel, key.Name) {
			p.Subject.Account.Name = HiddenAccount
			p.LastResponse = ""
		}
	}
	return problems
}

// firstCheckTimeout limits the wait for a node's first status check.
const firstCheckTimeout = 5 * time.Second

// AwaitProblems is like Problems, but first waits briefly if a node that is ready has not finished a status check.
func (svc *Service) AwaitProblems(ctx context.Context, who *Caller) []status.Problem {
	if svc.CheckReady() == nil {
		ctx, cancel := context.WithTimeout(ctx, firstCheckTimeout)
		defer cancel()
		svc.Health.AwaitCheck(ctx)
	}
	return svc.Problems(who)
}
