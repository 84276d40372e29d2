// Package admin implements the queries and operator actions behind the API and the dashboard:
// reading and searching notifications, and cancelling, resolving and redriving deliveries.
//
// Every action is idempotent. The ledger validates it in the commit that applies it, and
// records who requested it, when and why.
package admin

import (
	"context"
	"errors"
	"log/slog"
	"maps"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/pause"
	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/engine/stats"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// Service answers queries and performs operator actions. It is safe for concurrent use.
type Service struct {
	ledger   *store.Ledger
	accounts account.Set
	rules    func() *request.Rules
	pauses   *pause.Manager
	caps     CapRefunder
	stats    *stats.Recorder
	log      *slog.Logger
	// usageTurn is held while a page of a usage report is read.
	usageTurn chan struct{}
}

// CapRefunder removes the units of cancelled attempts from the frequency cap counts.
type CapRefunder interface{ RefundUnused([]ledger.Spent) }

// New returns a Service. rules returns the current policies.
func New(l *store.Ledger, accounts account.Set, rules func() *request.Rules, pauses *pause.Manager, caps CapRefunder, rec *stats.Recorder, log *slog.Logger) *Service {
	return &Service{ledger: l, accounts: accounts, rules: rules, pauses: pauses, caps: caps, stats: rec, log: log, usageTurn: make(chan struct{}, 1)}
}

// actionError converts the failure of an action to an API error. For a state conflict, it
// adds the delivery's current state and reason so that the operator can decide what to do.
func (s *Service) actionError(ctx context.Context, id notifier.DeliveryID, err error) error {
	var apiErr *notifier.Error
	if !errors.As(err, &apiErr) {
		return store.WriteError(err)
	}
	if apiErr.Code != notifier.CodeStateConflict {
		return apiErr
	}
	_, d, readErr := s.ledger.LoadDelivery(ctx, id)
	if readErr != nil {
		return apiErr // the details are optional
	}
	detailed := *apiErr
	detailed.Details = map[string]any{}
	maps.Copy(detailed.Details, apiErr.Details)
	detailed.Details["state"], detailed.Details["reason"] = string(d.State), string(d.Reason)
	return &detailed
}
