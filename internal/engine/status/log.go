package status

import (
	"log/slog"
	"time"

	"github.com/notifier/notifier/internal/engine/account"
)

// Log logs the start and the end of problems. It is not safe for concurrent use.
type Log struct {
	Logger *slog.Logger
	// LastSentAt returns when an account last sent a message. An account's problem also lapses while the account is idle,
	// which is no evidence of a recovery, so its end is logged only after a send.
	LastSentAt func(account.Key) time.Time

	// seenAt holds when each problem was last listed, until its end is logged.
	seenAt map[identity]time.Time
}

// Update logs how the problems at the time now differ from the earlier ones.
func (l *Log) Update(problems []Problem, now time.Time) {
	seenAt := map[identity]time.Time{}
	for _, p := range problems {
		if p.Kind.logStart == "" {
			continue
		}
		id := identity{p.Kind, p.Subject}
		if _, known := l.seenAt[id]; !known {
			l.logStart(p)
		}
		seenAt[id] = now
		delete(l.seenAt, id)
	}
	for id, at := range l.seenAt {
		if id.kind != TypeFailing && l.LastSentAt(id.subject.Account).Before(at) {
			seenAt[id] = at
			continue
		}
		l.loggerFor(id.subject).Info(id.kind.logEnd)
	}
	l.seenAt = seenAt
}

func (l *Log) logStart(p Problem) {
	evidence := []any{"answer", p.LastResponse}
	if p.Kind == TypeFailing {
		evidence = []any{"reason", string(p.Failure.Reason), "count", p.Failure.Failed}
	}
	l.loggerFor(p.Subject).Error(p.Kind.logStart, evidence...)
}

func (l *Log) loggerFor(s Subject) *slog.Logger {
	if s.Type.Type != "" {
		return l.Logger.With("type", s.Type.Type, "channel", string(s.Type.Channel))
	}
	return l.Logger.With("channel", string(s.Account.Channel), "account", s.Account.Name)
}
