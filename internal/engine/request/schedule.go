package request

import (
	"fmt"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/policy"
)

const (
	day = 24 * time.Hour
	// maxAhead is how far ahead send_at may be, unless half of the type's dedupe_window is longer. It allows for a yearly
	// reminder. Idempotency keys are kept from send_at, so the limit does not affect replays.
	maxAhead = 400 * day
)

// setSchedule validates the request's times against the policy and sets in.SendAt and in.ExpiresAt. If the request's
// expiry is later than the policy allows, the policy's applies and shortened is true.
func setSchedule(in *ledger.Intent, p *policy.Policy, req *notifier.Request, now time.Time) (shortened bool, err error) {
	if ahead := max(maxAhead, p.DedupeWindow/2); req.SendAt.After(now.Add(ahead)) {
		// Keep this wording: the relay matches it.
		return false, &notifier.Error{Code: notifier.CodeInvalid, Field: "send_at",
			Message: fmt.Sprintf("send_at must be at most %d days in the future", ahead/day),
			Details: map[string]any{"not_before": formatTime(req.SendAt.Add(-ahead).Add(time.Second - 1))}} // rounded up
	}
	due := now
	if req.SendAt.After(now) {
		in.SendAt, due = req.SendAt, req.SendAt
	}
	if !req.ExpiresAt.IsZero() && !req.ExpiresAt.After(due) {
		return false, invalidField("expires_at", "expires_at must be in the future and later than send_at")
	}
	latest := lifetimeStart(req, now).Add(p.ExpiresAfter)
	if !latest.After(now) {
		// Keep the first three words: the relay matches them, so that an expired backlog raises no alarm.
		return false, &notifier.Error{Code: notifier.CodeInvalid, Field: "created_at",
			Message: fmt.Sprintf("the message expired at %s, because its type expires %s after created_at or a later send_at", formatTime(latest), p.ExpiresAfter),
			Details: map[string]any{"expired_at": formatTime(latest)}}
	}
	shortened = req.ExpiresAt.After(latest)
	if in.ExpiresAt = req.ExpiresAt; in.ExpiresAt.IsZero() || shortened {
		in.ExpiresAt = latest
	}
	return shortened, nil
}

// lifetimeStart returns the time from which expires_after counts. A created_at in the future is
// read as now, so a fast client clock cannot extend the lifetime.
func lifetimeStart(req *notifier.Request, now time.Time) time.Time {
	start := now
	if !req.CreatedAt.IsZero() && req.CreatedAt.Before(now) {
		start = req.CreatedAt
	}
	if req.SendAt.After(start) {
		return req.SendAt
	}
	return start
}

func formatTime(t time.Time) string { return t.UTC().Format(time.RFC3339) }
