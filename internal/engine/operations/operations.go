// Package operations collects what the server does with an engine besides accepting and sending: queries, operator
// actions, receipts and unsubscribe links. Its Service implements calls.Backend.
//
// Most methods are promoted from the component that does the work, so search for a method's name to find it:
//
//   - admin reads, searches, cancels, resolves, redrives and erases notifications.
//   - pause creates, lists and resumes pauses.
//   - suppression manages the suppression list and unsubscribe links.
//   - evidence stores the receipts of providers.
//   - delivery implements [Node].
package operations

import (
	"context"
	"net/http"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/admin"
	"github.com/notifier/notifier/internal/engine/coord"
	"github.com/notifier/notifier/internal/engine/fanouts"
	"github.com/notifier/notifier/internal/engine/names"
	"github.com/notifier/notifier/internal/engine/pause"
	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/engine/status"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/engine/suppression"
	"github.com/notifier/notifier/internal/storage/job"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/text/unsubscribepage"
	"github.com/notifier/notifier/policy"
)

// Service performs the server's operations on one engine. It is safe for concurrent use.
type Service struct {
	Node
	Receiver
	*Admin
	*PauseManager
	*SuppressionManager

	Fanouts *fanouts.Service
	Ledger  *store.Ledger
	Caps    *coord.Client
	Names   *names.Registry
}

// These aliases give the embedded components distinct field names.
type (
	Admin              = admin.Service
	PauseManager       = pause.Manager
	SuppressionManager = suppression.Manager
)

// Node has the operations that need the state of the running engine.
type Node interface {
	// DryRun validates and renders a request, but stores and sends nothing. It returns the notification, whose ID is
	// zero, and the content of each delivery. It applies the allowlist, but does not check for replays, caps,
	// suppressions, pauses or newer entity versions.
	DryRun(ctx context.Context, req notifier.Request) (*notifier.Notification, []notifier.Content, error)
	// Replay accepts a request whose idempotency key is already stored. For a new key, it stores nothing and returns
	// ifNew. A tenant's former home region uses it to recognize retries.
	Replay(req notifier.Request, ifNew error) (notifier.Accepted, error)
	// Resend stores a copy of an email or SMS as a new notification. It is idempotent per key. A dry run returns the
	// zero Accepted if the resend is allowed.
	Resend(ctx context.Context, r request.Resend) (notifier.Accepted, error)
	// RecordRejection adds a send that an API refused to the metrics, statistics and log. apiKey is the name of the
	// caller's key. It, tenant and typ are empty if unknown.
	RecordRejection(tenant, apiKey, typ string, err *notifier.Error)
	// IsCopyRunning reports whether another copy of a paused ledger is running with the same Redis. It can take three
	// seconds.
	IsCopyRunning(ctx context.Context) (bool, error)
	// PrepareResume must precede Resume. If id is an active ledger_rewound pause, it replays the journal once more. It
	// returns a state_conflict error if IsCopyRunning is true, unless force is.
	PrepareResume(ctx context.Context, id string, force bool) error

	// CheckReady returns a *notifier.Error if the engine is draining or cannot accept notifications.
	CheckReady() error
	// KeepsChoices reports whether no node has the ledger, and this one can keep recipients' opt-outs in the journal.
	KeepsChoices() bool
	// Problems returns the problems of Redis, the ledger, the pauses and the accounts. It makes no query.
	Problems() []status.Problem
	// Owner returns the random ID under which this process holds leases. The API shows it as the worker of each attempt.
	Owner() ledger.Owner
	// Unwritten returns the number of outcomes whose ledger write failed and is being retried.
	Unwritten() int64
	// RejectUntilReady makes Engine.Accept return CodeOverloaded during startup instead of waiting, so that clients can
	// turn to another node.
	RejectUntilReady()
	// RunJobs runs periodic jobs until ctx is done, and includes their failures in the engine's health.
	RunJobs(ctx context.Context, jobs ...job.Job)
}

// Receiver is the part of evidence.Receipts that serves providers' callbacks.
type Receiver interface {
	Receive(ctx context.Context, account, url string, header http.Header, body []byte) error
}

// Policies returns the policies that currently apply to new requests.
func (s *Service) Policies() *policy.Set { return s.Rules().Policies }

// PossibleRenames returns, by type, the removed types that it may have replaced without declaring it.
func (s *Service) PossibleRenames(ctx context.Context) (map[string][]string, error) {
	return store.Query(ctx, func(ctx context.Context) (map[string][]string, error) {
		err := s.Names.Refresh(ctx, "")
		return s.Names.PossibleRenames(), err
	})
}

// LedgerTime returns the current time on the ledger's clock, which all timestamps of a notification refer to.
func (s *Service) LedgerTime() time.Time { return s.Ledger.Clock.Now() }

// HasTenant reports whether the ledger holds notifications of a tenant.
func (s *Service) HasTenant(ctx context.Context, tenant string) (bool, error) {
	return s.Ledger.HasTenant(ctx, tenant)
}

// CapUsage returns the current count of each frequency cap that matches q.
func (s *Service) CapUsage(ctx context.Context, q notifier.CapQuery) ([]notifier.CapUsage, error) {
	return s.Caps.CapUsage(ctx, s.Rules(), q)
}

// DescribeUnknownAccount returns a warning if a filter names an account that the tenant does not have, or "".
func (s *Service) DescribeUnknownAccount(tenant string, channel notifier.Channel, name string) string {
	return s.Rules().DescribeUnknownAccount(tenant, channel, name)
}

// DescribeInvalidAddress returns a warning if a filter has an address that a search would reject, or "".
func (s *Service) DescribeInvalidAddress(channel notifier.Channel, address string) string {
	if address == "" {
		return ""
	}
	if err := suppression.CheckAddress(s.Rules(), channel, address); err != nil {
		return "filter." + err.Error()
	}
	return ""
}

// UnsubscribePage returns the wording of an unsubscribe link's page from the active templates.
func (s *Service) UnsubscribePage(acceptLanguage string) unsubscribepage.Page {
	return s.Rules().Templates.UnsubscribePage(acceptLanguage)
}
