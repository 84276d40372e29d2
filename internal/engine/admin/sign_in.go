package admin

import (
	"context"
	"slices"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/storage/action"
	"github.com/notifier/notifier/internal/storage/reach"
)

func expiredSignInError(shortLived bool) error {
	message := request.ExpiredSignIn + "; to send it anyway, name its type in the filter and set a new expiry"
	if shortLived {
		message = request.ErasedSignIn
	}
	return &notifier.Error{Code: notifier.CodeStateConflict, Message: message}
}

// refuseExpiredSignIns counts the expired sign-in messages among targets as refused, and returns the other targets. It
// reads their timelines, because a search omits the expiry.
func (s *Service) refuseExpiredSignIns(ctx context.Context, res *bulkResult, sel *notifier.Selection, targets []target) ([]target, error) {
	if sel.Type != "" {
		return targets, nil // the filter selects them on purpose
	}
	policies := s.rules().Policies
	signIns := slices.DeleteFunc(slices.Clone(targets), func(t target) bool { return !request.IsSignIn(policies.Policy(t.typ)) })
	timelines, err := s.loadTimelines(ctx, sel.Tenant, signIns)
	if err != nil {
		return nil, err
	}
	now := s.ledger.Clock.Now()
	var kept []target
	for _, t := range targets {
		n := timelines[t.id.Notification]
		hasExpired := n != nil && !n.ExpiresAt.IsZero() && !n.ExpiresAt.After(now)
		if !hasExpired || reach.Has(&n.Deliveries[t.id.Ordinal], notifier.ActRedrive) {
			kept = append(kept, t)
		} else if err := res.addConflict(t.id, expiredSignInError(policies.Policy(t.typ).ShortLived())); err != nil {
			return nil, err
		}
	}
	return kept, nil
}

// explainExpiredSignIns applies request.ExplainExpiredSignIn to the results of redriving targets.
func (s *Service) explainExpiredSignIns(targets []target, results []action.Result) {
	for i := range results {
		if results[i].Err != nil {
			results[i].Err = request.ExplainExpiredSignIn(s.rules().Policies.Policy(targets[i].typ), results[i].Err)
		}
	}
}
